using System.Runtime.CompilerServices;
using RaftActors.Coordination.Holder;
using RaftActors.Coordination.Table;
using RaftActors.TestKit;

namespace RaftActors.Coordination.Tests.Simulation;

/// <summary>
/// Holders whose clocks differ in origin and by up to 5 % in rate, and who pause, crash and lose their connection. Requests, answers and
/// wake-ups are lost, delayed and duplicated. Voters crash, pause, take snapshots and are partitioned, and all of them propose expiries.
/// Version 1 becomes effective during the run, and some holders send only what release 0.3.0 sends.
/// </summary>
internal sealed class LockSimulation : IDisposable
{
    private static readonly LeaseTimings Timings = new(TimeSpan.FromSeconds(5), TimeSpan.FromMilliseconds(500));
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(20);
    private static readonly string[] Names = ["a", "b", "c"];
    private static readonly string[] Scopes = ["", "", "x/", "y/", "x/y/"];

    private readonly LocalCluster _cluster;
    private readonly Random _random;
    private readonly Node[] _nodes;
    private readonly List<(TimeSpan At, LockCommand.Renew Request, Node From)> _requests = [];
    private readonly List<(TimeSpan NotBefore, LockCommand.Renew Request, Node From, ClusterCall<ProposalAnswer> Call)> _calls = [];
    private readonly List<(TimeSpan At, WakeUp WakeUp)> _wakeUps = [];
    private readonly Dictionary<(string Name, string Scope), (Node Node, Claim Claim, bool WasReleased)> _last = [];
    private readonly long _raisedAt;
    private bool _hasFaults;
    private NodeId? _pausedVoter;
    private int _steps;

    public LockSimulation()
    {
        _cluster = new LocalCluster(3, () => (IStateMachine)new Voter(new(() => _cluster?.Now ?? TimeSpan.Zero, Wake), this));
        _random = new Random((int)Seed);
        _raisedAt = _random.Next(100);
        _nodes = [.. Enumerable.Range(0, 3).Select(_ => NewNode())];
    }

    public ulong Seed => _cluster.Seed;

    public int Grants { get; private set; }

    public int Takeovers { get; private set; }

    private TimeSpan Now => _cluster.Now;

    public void Dispose() => _cluster.Dispose();

    public void RunWithFaults(TimeSpan duration)
    {
        _hasFaults = true;
        while (Now < duration || (Takeovers == 0 && Now < duration * 10))
        {
            if (Chance(0.005))
            {
                BreakVoters();
            }

            if (Chance(0.01))
            {
                BreakHolder(_random.Next(_nodes.Length));
            }

            foreach (Node node in _nodes.Where(n => Now >= n.PausedUntil))
            {
                Work(node);
            }

            Advance();
        }
    }

    /// <summary>
    /// A lock or a place that a session keeps without its node knowing would block others here, because each node goes on renewing. A
    /// waiter that has lost its place without knowing would wait forever.
    /// </summary>
    public void HealAndAssertNoLockIsStuck()
    {
        _hasFaults = false;
        HealVoters();
        foreach (Node node in _nodes)
        {
            (node.PausedUntil, node.CutUntil, node.IsOld) = (default, default, false);
            Acquire(node, new Claim($"own-{Array.IndexOf(_nodes, node)}", wait: null, timeout: null));
        }

        ServeAllWaiters();

        Claim[] all = [.. Names.Select(name => new Claim(name, wait: null, timeout: null))];
        Array.ForEach(all, claim => Acquire(_nodes[0], claim));
        for (TimeSpan limit = Now + TimeSpan.FromMinutes(1); !all.All(claim => claim.Outcome.Task.IsCompletedSuccessfully); Advance())
        {
            Assert.True(Now < limit, "A lock stays taken although nobody holds it.");
        }

        _cluster.AssertAllAppliedEqual();
    }

    /// <summary>After <see cref="HealAndAssertNoLockIsStuck"/>, which leaves the first node with all locks.</summary>
    public void AssertWaitersAreServedInOrder()
    {
        // The last requests that were delayed arrive, and the version is raised at the latest.
        AdvanceUntil(() => _requests.Count == 0 && _calls.Count == 0 && _cluster.Leader is { } leader
            && Voter.Of(_cluster, leader)?.Applied > _raisedAt);
        Claim[] waiters = [.. Enumerable.Range(0, 10).Select(_ => new Claim(Names[0], wait: null, timeout: null))];
        foreach (Claim waiter in waiters)
        {
            Acquire(_nodes[_random.Next(_nodes.Length)], waiter);
            AdvanceUntil(() => waiter.IsQueued);
        }

        ServeAllWaiters();
        Assert.Equal(waiters, waiters.OrderBy(waiter => waiter.Token));
    }

    private void ServeAllWaiters() => AdvanceUntil(() =>
    {
        foreach (Node node in _nodes)
        {
            node.Claims.FindAll(claim => claim.State == ClaimState.Held && Names.Contains(claim.Name)).ForEach(c => Release(node, c));
        }

        return _nodes.All(node => node.Claims.TrueForAll(claim => claim.State != ClaimState.Waiting));
    });

    private void AdvanceUntil(Func<bool> condition, [CallerArgumentExpression(nameof(condition))] string what = "")
    {
        for (TimeSpan limit = Now + TimeSpan.FromMinutes(2); !condition(); Advance())
        {
            Assert.True(Now < limit, $"Never true: {what}");
        }
    }

    private void Wake(WakeUp wakeUp, string owner)
    {
        if (!Fault(0.5))
        {
            _wakeUps.Add((Now + Delay(), wakeUp));
        }
    }

    private void Advance()
    {
        foreach (Node node in _nodes.Where(n => Now >= n.PausedUntil))
        {
            if (node.Session.NextRequest(node.Clock(Now)) is { } request && Now >= node.CutUntil)
            {
                for (int copies = Fault(0.03) ? 0 : Fault(0.05) ? 2 : 1; copies > 0; copies--)
                {
                    _requests.Add((Now + Delay(), request, node));
                }
            }

            node.Session.TakeLosses();
        }

        foreach ((_, LockCommand.Renew request, Node from) in Take(_requests, r => r.At <= Now))
        {
            byte[] command = LockFormat.Encode(from.IsOld ? request with { Trailer = null } : request);
            _calls.Add((Now + Delay(), request, from, _cluster.BeginPropose(AnyVoter(), command.AsMemory())));
        }

        foreach ((_, WakeUp wakeUp) in Take(_wakeUps, w => w.At <= Now))
        {
            Array.ForEach([.. _nodes.Where(n => Now >= n.PausedUntil && Now >= n.CutUntil)], n => n.Session.Wake(wakeUp, n.Clock(Now)));
        }

        foreach (NodeId voter in ++_steps % 10 == 0 ? _cluster.Running : [])
        {
            foreach ((LockCommand overdue, _) in Voter.Of(_cluster, voter)?.Machine.Overdue() ?? [])
            {
                _cluster.BeginPropose(voter, LockFormat.Encode(overdue).AsMemory());
            }
        }

        _cluster.Advance(Step);
        foreach (var answer in Take(_calls, c => c.Call.IsCompleted && Now >= c.NotBefore && Now >= c.From.PausedUntil))
        {
            if (_nodes.Contains(answer.From) && Now >= answer.From.CutUntil)
            {
                Answer(answer.From, answer.Request, answer.Call.Answer!);
            }
        }
    }

    private void Answer(Node node, LockCommand.Renew request, ProposalAnswer answer)
    {
        if (answer is not ProposalCommitted committed)
        {
            node.Session.Failed(request, answer.ToString(), node.Clock(Now));
            return;
        }

        Claim[] waiting = [.. node.Claims.Where(c => c.State == ClaimState.Waiting)];
        node.Session.Answered(request, LockFormat.DecodeResult(committed.Result.ToArray()), node.Clock(Now));
        foreach (Claim claim in waiting.Where(c => c.State == ClaimState.Held))
        {
            Granted(node, claim);
        }
    }

    private void Granted(Node node, Claim claim)
    {
        foreach (var last in _last.Values.Where(earlier => Overlap(earlier.Claim, claim)))
        {
            // A paused or crashed node is asked too: it might continue at this very moment.
            Assert.NotEqual(ClaimState.Held, last.Node.Session.StateOf(last.Claim, last.Node.Clock(Now)));
            Assert.True(claim.Token > last.Claim.Token, $"Token {claim.Token} of {claim.Name} follows {last.Claim.Token}.");
            Takeovers += last.WasReleased || last.Claim.Scope != claim.Scope ? 0 : 1;
        }

        _last[(claim.Name, claim.Scope)] = (node, claim, false);
        Grants++;
    }

    private static bool Overlap(Claim a, Claim b) => a.Name == b.Name
        && (a.Scope.StartsWith(b.Scope, StringComparison.Ordinal) || b.Scope.StartsWith(a.Scope, StringComparison.Ordinal));

    private void Work(Node node)
    {
        node.Claims.RemoveAll(claim => claim.State == ClaimState.Ended);
        if (node.Claims.Count < 5 && Chance(0.1))
        {
            string name = Names[_random.Next(Names.Length)];
            string scope = Scopes[_random.Next(Scopes.Length)];
            Acquire(node, Chance(0.5) ? new(name, null, null) : new(name, TimeSpan.Zero, TimeSpan.FromSeconds(2)) { Scope = scope });
        }

        if (node.Claims.Count > 0 && Chance(0.06))
        {
            Release(node, node.Claims[_random.Next(node.Claims.Count)]);
        }
    }

    private void Acquire(Node node, Claim claim)
    {
        node.Claims.Add(claim);
        node.Session.Acquire(claim, node.Clock(Now));
    }

    private void Release(Node node, Claim claim)
    {
        if (node.Session.StateOf(claim, node.Clock(Now)) == ClaimState.Held)
        {
            _last[(claim.Name, claim.Scope)] = (node, claim, true);
        }

        node.Session.Release(claim, node.Clock(Now));
    }

    private void BreakHolder(int index)
    {
        TimeSpan until = Now + (Timings.Timeout * 2 * _random.NextDouble());
        switch (_random.Next(3))
        {
            case 0:
                _nodes[index].PausedUntil = until;
                break;
            case 1:
                _nodes[index].CutUntil = until;
                break;
            default:
                _nodes[index] = NewNode();
                break;
        }
    }

    private void BreakVoters()
    {
        HealVoters();
        NodeId voter = Chance(0.5) && _cluster.Leader is { } leader ? leader : _cluster.Members[_random.Next(3)];
        switch (_random.Next(6))
        {
            case 0:
                _cluster.Crash(voter, loseUnconfirmed: true);
                break;
            case 1:
                _cluster.Isolate(voter);
                break;
            case 2:
                _cluster.Pause(voter);
                _pausedVoter = voter;
                break;
            case 3:
                _cluster.BeginTakeSnapshot(voter);
                break;
        }
    }

    private void HealVoters()
    {
        if (_pausedVoter is { } paused)
        {
            _cluster.Resume(paused);
            _pausedVoter = null;
        }

        _cluster.HealNetwork();
        _cluster.Members.Except(_cluster.Running).ToList().ForEach(_cluster.Restart);
    }

    private NodeId AnyVoter() =>
        !Fault(0.2) && _cluster.Leader is { } leader ? leader : _cluster.Running[_random.Next(_cluster.Running.Count)];

    private TimeSpan Delay() => Fault(0.05) ? Timings.Timeout * 3 * _random.NextDouble() * _random.NextDouble() : TimeSpan.Zero;

    private bool Fault(double probability) => _hasFaults && Chance(probability);

    private bool Chance(double probability) => _random.NextDouble() < probability;

    private Node NewNode() => new(TimeSpan.FromHours(_random.Next(100)), 0.95 + (0.1 * _random.NextDouble())) { IsOld = Chance(0.2) };

    private static List<T> Take<T>(List<T> items, Predicate<T> isDue)
    {
        List<T> due = items.FindAll(isDue);
        items.RemoveAll(isDue);
        return due;
    }

    private sealed class Node(TimeSpan origin, double rate)
    {
        public HolderSession Session { get; } = new("node", Timings);

        public List<Claim> Claims { get; } = [];

        public bool IsOld { get; set; }

        public TimeSpan PausedUntil { get; set; }

        public TimeSpan CutUntil { get; set; }

        public TimeSpan Clock(TimeSpan now) => origin + (now * rate);
    }

    /// <summary>The state machine without the typed envelope, so that results can be read while time passes.</summary>
    private sealed class Voter(LockStateMachine machine, LockSimulation simulation) : IStateMachine
    {
        public LockStateMachine Machine => machine;

        public long Applied { get; private set; }

        public bool SupportsSnapshots => true;

        /// <summary>Null while the member is starting.</summary>
        public static Voter? Of(LocalCluster cluster, NodeId member)
        {
            try
            {
                return cluster.StateMachine<Voter>(member);
            }
            catch (LocalClusterException)
            {
                return null;
            }
        }

        public void Apply(CommittedEntries entries)
        {
            foreach (CommittedEntry entry in entries)
            {
                Applied = entry.Index.Value;
                int version = Applied >= simulation._raisedAt ? 1 : 0;
                entry.Reply(machine.Apply(entry.Data.ToArray(), new EntryId(entry.Term, entry.Index), version));
            }
        }

        public ulong StateHash() => machine.StateHash();

        public Task SaveSnapshotAsync(Stream destination, CancellationToken token) => machine.SaveSnapshotAsync(destination, token);

        public Task LoadSnapshotAsync(Stream source, CancellationToken token) => machine.LoadSnapshotAsync(source, token);
    }
}
