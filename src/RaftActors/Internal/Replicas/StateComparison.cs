using Akka.Actor;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.NodeParts;
using RaftActors.Internal.StateMachine;
using RaftActors.Internal.Wire;

namespace RaftActors.Internal.Replicas;

/// <summary>On the leader: collects the members' state hashes at one index, and tells each member the verdict.</summary>
/// <remarks>
/// The index is the end of the leader's log, and the poll travels ahead of any later entry, so no member has passed it. This needs no log
/// entry and does not wake a quiesced stream.
/// </remarks>
internal sealed class StateComparison(INode node, ReplicaPeers peers, MachineTraits machine, IActorRef stateMachine)
{
    // Hashing may take one part in this many of a state machine's time.
    private const int CostFactor = 200;

    // Without new entries a state changes only by mistake, for example in a query, so it is compared less often.
    private const int IdleFactor = 30;
    private const int MaxAttempts = 3;

    private readonly List<Round> _rounds = [];
    private readonly HashSet<NodeId> _suspects = [];
    private TimeSpan _lastAt = node.Now;
    private TimeSpan _cost;
    private int _attemptsLeft;
    private bool _hasLoggedBuilds;

    private TimeSpan Interval => node.Link.Settings.StateCheckInterval;

    private bool IsOn => node.Core.Role == Role.Leader && machine.IsComparable && Interval > TimeSpan.Zero;

    public void OnRoleChanged()
    {
        _rounds.Clear();
        if (IsOn)
        {
            // Counted from the previous leader's comparison, so that frequent elections do not put it off for ever.
            ReplicaTimer.Comparison.Start(node, Max(_lastAt + Interval - node.Now, node.Link.Settings.ElectionTimeoutMin));
        }
    }

    /// <summary>A member that has restarted may have loaded another state than it had.</summary>
    public void OnPeerSeen(NodeId peer)
    {
        _attemptsLeft = MaxAttempts;
        if (_suspects.Remove(peer) && IsOn)
        {
            Begin();
        }
    }

    /// <summary>Followers keep the schedule too, for when they lead.</summary>
    public void OnOwnHash(HashReport report)
    {
        if (node.Core.Role != Role.Leader)
        {
            (_lastAt, _cost) = (node.Now, report.Cost);
        }
    }

    public void OnTimer()
    {
        if (!IsOn)
        {
            return;
        }

        ReplicaTimer.Comparison.Start(node, Interval);
        Round? last = _rounds.LastOrDefault();
        if (last is not null)
        {
            Judge(last, isFinal: true);
        }

        if (last?.Index != node.Core.LastEntry.Index)
        {
            _attemptsLeft = MaxAttempts;
        }

        TimeSpan since = node.Now - _lastAt;
        if (since >= _cost * CostFactor && (_attemptsLeft > 0 || since >= Interval * IdleFactor))
        {
            Begin();
        }
    }

    public void OnReport(NodeId from, HashReport report)
    {
        if (_rounds.Find(r => r.Index == report.Index) is { } round && round.Asked.Contains(from))
        {
            _cost = round.Reports.Count == 0 ? report.Cost : Max(_cost, report.Cost);
            round.Reports[from] = report;
            Judge(round, isFinal: round.Reports.Count == round.Asked.Length);
        }
    }

    private static TimeSpan Max(TimeSpan a, TimeSpan b) => a > b ? a : b;

    private void Begin()
    {
        Round round = new(node.Core.LastEntry.Index, [.. peers.WithState.Where(peers.IsCurrent)]);
        if (round.Asked.Length < 2)
        {
            return;
        }

        _lastAt = node.Now;
        _attemptsLeft = Math.Max(0, _attemptsLeft - 1);
        _rounds.RemoveAll(r => r.Index == round.Index);
        _rounds.Add(round);
        if (_rounds.Count > HashPoll.MaxOpenRounds)
        {
            _rounds.RemoveAt(0);
        }

        HashPoll poll = new(round.Index);
        stateMachine.Tell(poll);
        foreach (NodeId member in round.Asked.Where(id => id != node.Link.Self))
        {
            peers.Send(member, poll);
        }
    }

    private void Judge(Round round, bool isFinal)
    {
        NodeId[] voters = [.. peers.WithState.Where(node.Core.Membership.IsVoter)];
        foreach ((NodeId member, HashReport report) in round.Reports)
        {
            if (HashJudge.Judge(member, round.Reports, voters, isFinal) is { } health && round.Told.Add((member, health)))
            {
                bool agrees = health == StreamHealth.Healthy;
                _ = agrees ? _suspects.Remove(member) : _suspects.Add(member);
                peers.Send(member, new HashVerdict(round.Index, report.Hash, health, agrees ? string.Empty : round.Hashes));
            }
        }

        if (round.IsComplete || round.Reports.Count < round.Asked.Length)
        {
            return;
        }

        round.IsComplete = true;
        if (!round.Reports.Values.DistinctBy(r => r.Hash).Skip(1).Any())
        {
            (_attemptsLeft, _hasLoggedBuilds) = (0, false);
        }
        else if (round.Told.Count < round.Asked.Length && !_hasLoggedBuilds)
        {
            _hasLoggedBuilds = true;
            ReplicaLogLines.BuildsDiffer(node.Log, node.Link.Id, node.Link.Self, round.Index, round.Hashes);
        }
    }

    private sealed record Round(LogIndex Index, NodeId[] Asked)
    {
        public SortedDictionary<NodeId, HashReport> Reports { get; } = [];

        public HashSet<(NodeId, StreamHealth)> Told { get; } = [];

        public bool IsComplete { get; set; }

        public string Hashes => string.Join(", ", Reports.Select(r => $"member {r.Key} has {r.Value.Hash:x16}"));
    }
}
