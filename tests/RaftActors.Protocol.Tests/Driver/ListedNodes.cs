using System.Text;

namespace RaftActors.Protocol.Tests.Driver;

/// <summary>Cores with a member list each, in virtual time. Unlike the simulator it allows several histories side by side.</summary>
internal sealed class ListedNodes
{
    private readonly Dictionary<uint, RaftCore> _cores = [];
    private readonly PriorityQueue<Action, (TimeSpan At, long Order)> _due = new();
    private long _order;
    private ulong _starts;

    public TimeSpan Now { get; private set; }

    public Dictionary<uint, List<RaftEvent>> Disks { get; } = [];

    public List<(uint Node, Effect Effect)> Effects { get; } = [];

    /// <summary>Changes the options of later starts.</summary>
    public Func<RaftOptions, RaftOptions> Options { get; set; } = options => options;

    /// <summary>Whether messages from the first node to the second are lost.</summary>
    public Func<uint, uint, bool> Cut { get; set; } = (_, _) => false;

    public RaftCore this[uint id] => _cores[id];

    public void Start(uint[] list, params uint[] ids) => Start(CoreDriver.Voters(list), ids);

    public void Start(StreamMembership list, params uint[] ids)
    {
        foreach (uint id in ids)
        {
            Disks.TryAdd(id, []);
            RaftOptions options = CoreDriver.Options(list, id) with { Incarnation = ++_starts, RandomSeed = _starts * 1000 };
            _cores[id] = new RaftCore(Options(options), [.. Disks[id]]);
            Step(id, new RaftInput.Start());
        }
    }

    public void Stop(params uint[] ids) => Array.ForEach(ids, id => _cores.Remove(id));

    public void Wipe(params uint[] ids)
    {
        Stop(ids);
        Array.ForEach(ids, id => Disks.Remove(id));
    }

    public void Run(double seconds = 20, Func<bool>? until = null)
    {
        TimeSpan end = Now + TimeSpan.FromSeconds(seconds);
        while (until?.Invoke() != true && _due.TryPeek(out _, out var next) && next.At <= end)
        {
            Now = next.At;
            _due.Dequeue()();
        }
    }

    public uint Leader(params uint[] among) => among.Single(id => this[id].Role == Role.Leader);

    /// <summary>Lets the nodes elect, then writes at their leader.</summary>
    public void Write(string value, params uint[] among)
    {
        Run();
        Step(Leader(among), new RaftInput.Propose(1, [new ProposedEntry(EntryKind.Normal, Encoding.UTF8.GetBytes(value))]));
        Run(1);
    }

    public void Change(MembershipChange change, params uint[] among)
    {
        Step(Leader(among), new RaftInput.ChangeMembership(1, change));
        Run();
    }

    public void Add(uint id, params uint[] among) => Change(new MembershipChange.Add(CoreDriver.Voters(id).Members[0]), among);

    /// <summary>Every value that was ever written to a node's disk, in order.</summary>
    public string Values(uint id) => string.Join(' ', Disks[id].OfType<EntriesAppended>().Select(e => e.Batch[e.Batch.FirstIndex])
        .Where(e => e.Kind == EntryKind.Normal).Select(e => Encoding.UTF8.GetString(e.Data.Span)));

    public void Step(uint id, RaftInput input)
    {
        if (!_cores.TryGetValue(id, out RaftCore? core))
        {
            return;
        }

        foreach (Effect effect in core.Step(Now, input))
        {
            Effects.Add((id, effect));
            switch (effect)
            {
                case Effect.Persist persist:
                    Later(core, () => Disks[id].Add(persist.Event));
                    Later(core, () => Step(id, new RaftInput.Durable(persist.Mark)));
                    break;
                case Effect.Commit commit:
                    Later(core, () => Step(id, new RaftInput.Applied(commit.Last)));
                    break;
                case Effect.StartTimer timer:
                    Later(core, () => Step(id, new RaftInput.TimerElapsed(timer.Timer, timer.Generation)), timer.After);
                    break;
                case Effect.Send send:
                    Send(core, send.To, send.Message);
                    break;
                case Effect.BeginVoteRound round:
                    round.Peers.ToList().ForEach(peer => Send(core, peer, round.Request));
                    break;
            }
        }
    }

    private void Send(RaftCore from, NodeId to, PeerMessage message)
    {
        RaftInput.Received received = new(from.Options.Self, message)
        {
            Identity = from.Identity,
            Incarnation = from.Incarnation,
            Generation = from.Generation,
        };
        if (!Cut(from.Options.Self.Value, to.Value))
        {
            Later(from, () => Step(to.Value, received));
        }
    }

    private void Later(RaftCore core, Action action, TimeSpan? after = null) => _due.Enqueue(
        () =>
        {
            if (_cores.ContainsValue(core))
            {
                action();
            }
        },
        (Now + (after ?? TimeSpan.FromMilliseconds(1)), _order++));
}
