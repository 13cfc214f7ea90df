using RaftActors.Protocol.Tests.Simulation.Features;

namespace RaftActors.Protocol.Tests.Simulation;

/// <summary>
/// A whole stream in one thread: cores, a network, disks and clients, driven by virtual time and one seed. Faults are
/// method calls. Everything that members do is shown to the invariants.
/// </summary>
internal sealed class CoreCluster : ClusterImage
{
    private ulong _value;
    private long _ticket;

    /// <summary>Creates a cluster whose members are still down.</summary>
    /// <param name="profile">Its size and its faults.</param>
    /// <param name="seed">The seed of all random choices.</param>
    /// <param name="trace">Records what happens, when given.</param>
    public CoreCluster(SimulationProfile profile, ulong seed, SimulationTrace? trace = null)
    {
        Profile = profile;
        Random = new SimulationRandom(seed);
        Recorder = trace;
        trace?.Follow(Time);
        Network = new SimulatedNetwork(Time, Random.Fork(5), profile, trace);
        Features = profile.Features ? new FeatureWorld(this) : null;
        Invariants.AddRange(AllInvariants.Create(this));
        StreamMembership membership = profile.Membership();
        InitialMembership = membership;
        Members =
        [
            .. membership.Members.Select(m => new SimulatedMember(this, m.Id, membership)),
            .. profile.SpareMembers().Select(id => new SimulatedMember(this, id, StreamMembership.Empty)),
        ];
        if (profile.OldJournals != OldJournals.None)
        {
            foreach (Member founder in membership.Members)
            {
                OldJournal.Write(this[founder.Id.Value], membership, profile.OldJournals);
            }
        }
    }

    /// <summary>The current fault profile.</summary>
    public SimulationProfile Profile { get; private set; }

    /// <summary>The cluster's source of randomness; members and links have their own.</summary>
    public SimulationRandom Random { get; }

    /// <summary>The time.</summary>
    public VirtualTime Time { get; } = new();

    /// <summary>The network.</summary>
    public SimulatedNetwork Network { get; }

    /// <summary>Everybody there is, up or down, by id; also those that are not (yet, or any more) of the stream.</summary>
    public IReadOnlyList<SimulatedMember> Members { get; }

    /// <summary>The members that the stream begins with.</summary>
    public StreamMembership InitialMembership { get; }

    /// <summary>Those that belong to the stream as its leader has it.</summary>
    public IEnumerable<SimulatedMember> Participants => Leader is { Core: { } core } ? Members.Where(m => core.Membership.Find(m.Id) is not null) : [];

    /// <summary>Everything that clients wrote.</summary>
    public List<ClientWrite> Writes { get; } = [];

    /// <summary>Everything that clients asked to read.</summary>
    public List<ClientRead> Reads { get; } = [];

    /// <summary>An operator replaces a member that lost its journal; the others leave the membership alone meanwhile, or they could make it one that cannot do without that member.</summary>
    public bool IsRepairing { get; set; }

    /// <summary>What operators asked for.</summary>
    public List<OperatorRequest> Requests { get; } = [];

    /// <summary>Where events are recorded; null when nobody wants to know.</summary>
    public SimulationTrace? Recorder { get; }

    /// <summary>Takes a line into the trace; null when nobody wants to know.</summary>
    public Action<string>? Trace => Recorder is null ? null : line => Recorder.Add(TraceKind.Note, NodeId.None, NodeId.None, line);

    /// <summary>The member that does something now; null between steps.</summary>
    public SimulatedMember? Acting { get; private set; }

    /// <summary>The leader of the newest term among those that run; null when there is none.</summary>
    public SimulatedMember? Leader
    {
        get
        {
            SimulatedMember? newest = null;
            foreach (SimulatedMember member in Members)
            {
                if (member.IsLeader && (newest is null || (member.Core!.Generation, member.Core.Term).CompareTo((newest.Core!.Generation, newest.Core.Term)) > 0))
                {
                    newest = member;
                }
            }

            return newest;
        }
    }

    /// <summary>A member by its id.</summary>
    public override SimulatedMember this[uint id] => Members[(int)id - 1];

    /// <summary>Starts everybody who is down.</summary>
    public void StartAll()
    {
        foreach (SimulatedMember member in Members.Where(m => !m.IsUp))
        {
            member.Start();
        }
    }

    /// <summary>Advances time.</summary>
    public void RunFor(TimeSpan duration) => Time.RunUntil(Time.Now + duration, static () => false);

    /// <summary>Advances time until something is so.</summary>
    /// <returns>False when it was not so within the limit.</returns>
    public bool RunUntil(Func<bool> enough, TimeSpan limit) => Time.RunUntil(Time.Now + limit, enough);

    /// <summary>A member loses power.</summary>
    public void Crash(SimulatedMember member) => member.Crash();

    /// <summary>A member starts again from its disk.</summary>
    public void Restart(SimulatedMember member) => member.Start();

    /// <summary>Nobody in <paramref name="side"/> and nobody outside hear each other.</summary>
    public void Partition(IReadOnlyCollection<SimulatedMember> side)
    {
        Record($"partition {string.Join(',', side.Select(m => m.Id))} | the others");
        foreach (SimulatedMember a in side)
        {
            foreach (SimulatedMember b in Members.Except(side))
            {
                Network.Cut(a.Id, b.Id);
                Network.Cut(b.Id, a.Id);
            }
        }
    }

    /// <summary>Nothing gets through from one to the other; the other direction keeps working.</summary>
    public void Cut(SimulatedMember from, SimulatedMember to)
    {
        Record($"link {from.Id} > {to.Id} is cut");
        Network.Cut(from.Id, to.Id);
    }

    /// <summary>A member can send, but receives nothing.</summary>
    public void Deafen(SimulatedMember member)
    {
        Record($"{member.Id} hears nobody");
        foreach (SimulatedMember other in Members.Where(m => m != member))
        {
            Network.Cut(other.Id, member.Id);
        }
    }

    /// <summary>A member can receive, but nothing that it sends arrives.</summary>
    public void Mute(SimulatedMember member)
    {
        Record($"{member.Id} is heard by nobody");
        foreach (SimulatedMember other in Members.Where(m => m != member))
        {
            Network.Cut(member.Id, other.Id);
        }
    }

    /// <summary>Messages from one to the other take longer.</summary>
    public void Slow(SimulatedMember from, SimulatedMember to, TimeSpan by)
    {
        Record($"link {from.Id} > {to.Id} takes {by.TotalMilliseconds:F0} ms longer");
        Network.Slow(from.Id, to.Id, by);
    }

    /// <summary>All links work again.</summary>
    public void HealLinks()
    {
        Record("links heal");
        Network.Heal();
    }

    /// <summary>All links work, all disks are as fast as usual, everybody runs; nothing is lost from now on. Clocks stay as they are.</summary>
    public void HealEverything()
    {
        Record("everything heals");
        Network.Heal();
        Profile = Profile with
        {
            Loss = 0,
            Duplication = 0,
            Stragglers = 0,
            ReadFailures = 0,
            FaultEvery = TimeSpan.Zero,
            FlowFaultEvery = TimeSpan.Zero,
            Faults = FaultKinds.None,
            MaxDelay = TimeSpan.FromMilliseconds(5),
            MaxDisk = TimeSpan.FromMilliseconds(5),
        };
        Network.Profile = Profile;
        foreach (SimulatedMember member in Members)
        {
            member.Heal();
        }

        StartAll();
    }

    /// <summary>A client writes.</summary>
    public ClientWrite Write(SimulatedMember at, int entries = 1)
    {
        ClientWrite write = new(++_ticket, _value + 1, entries);
        _value += (ulong)entries;
        Writes.Add(write);
        at.Submit(write);
        return write;
    }

    /// <summary>A value that nobody else writes.</summary>
    public ulong NextValue() => ++_value;

    /// <summary>A client proposes a command of its session.</summary>
    public ClientWrite WriteInSession(SimulatedMember at, ulong session, ulong serial, ulong value)
    {
        ClientWrite write = new(++_ticket, value, 1) { Session = session, Serial = serial };
        at.SubmitOfSession(write);
        return write;
    }

    /// <summary>A client opens, keeps or closes a session.</summary>
    public ClientWrite ControlSession(SimulatedMember at, SessionControl control)
    {
        ClientWrite write = new(++_ticket, 0, 1) { Control = control };
        at.SubmitOfSession(write);
        return write;
    }

    /// <summary>A leader writes down the time.</summary>
    internal void TellTime(SimulatedMember leader) => ControlSession(leader, SessionControl.Clock(TimeSpan.Zero));

    /// <summary>A client reads.</summary>
    public ClientRead Read(SimulatedMember at)
    {
        ClientRead read = new(++_ticket, at, History.HighestIndex);
        Reads.Add(read);
        at.Submit(read);
        return read;
    }

    /// <summary>An operator asks for a membership change.</summary>
    public OperatorRequest Change(SimulatedMember at, MembershipChange change) =>
        Ask(at, ticket => new RaftInput.ChangeMembership(ticket, change));

    /// <summary>An operator asks for another leader.</summary>
    public OperatorRequest Transfer(SimulatedMember at, NodeId target) =>
        Ask(at, ticket => new RaftInput.TransferLeadership(ticket, target, SimulationProfile.ElectionTimeoutMax));

    /// <summary>The balancer asks for another leader.</summary>
    internal void Balance(SimulatedMember at, NodeId target) =>
        Ask(at, ticket => new RaftInput.TransferLeadership(ticket, target, SimulationProfile.ElectionTimeoutMin) { IsOptional = true });

    /// <summary>An operator forces a recovery on a survivor, and has asked all of them for their log positions.</summary>
    public OperatorRequest ForceRecovery(SimulatedMember at, IReadOnlyCollection<SimulatedMember> survivors) =>
        ForceRecovery(at, survivors, beginsEpoch: true);

    /// <summary>The same; without a new epoch it is a recovery among survivors of release 0.3.0.</summary>
    internal OperatorRequest ForceRecovery(SimulatedMember at, IReadOnlyCollection<SimulatedMember> survivors, bool beginsEpoch)
    {
        RaftInput.ForceRecovery input = new(
            0, [.. survivors.Select(m => m.Id)], [.. survivors.Where(m => m != at && m.IsUp).Select(m => m.Report())]);
        return Ask(at, ticket => input with { Ticket = ticket, Date = beginsEpoch ? Date : null });
    }

    /// <summary>Null unless the members run the replicated features.</summary>
    internal FeatureWorld? Features { get; }

    /// <summary>See <see cref="RaftOptions.FoundsInEpoch"/>.</summary>
    internal bool FoundsInEpoch { get; set; }

    /// <summary>The date, late enough for epochs to follow it.</summary>
    internal DateTimeOffset Date => new DateTimeOffset(2040, 1, 1, 0, 0, 0, TimeSpan.Zero) + Time.Now;

    /// <summary>How often a member that was fenced had to be replaced.</summary>
    public int Replaced { get; private set; }

    /// <summary>Those that were fenced get empty disks and come back to join again.</summary>
    public void ReplaceFenced()
    {
        foreach (SimulatedMember member in Members.Where(m => m.IsFenced))
        {
            Replaced++;
            member.Wipe();
            member.Start();
        }
    }

    /// <summary>An operator wants a peer of the leader to get no entries for a while.</summary>
    public OperatorRequest PauseReplication(SimulatedMember at, NodeId peer, TimeSpan duration) =>
        Ask(at, ticket => new RaftInput.PauseReplication(ticket, peer, duration));

    /// <summary>Tells the invariants that the run has ended.</summary>
    public void End()
    {
        NobodyActs();
        Tell(this, static (invariant, _) => (invariant as IRunInvariant)?.OnEnd());
    }

    internal void Deliver(NodeId from, NodeId to, PeerMessage message)
    {
        // Anyone who is no node of this cluster is of another one, and its answers do not matter here.
        if (to.Value <= Members.Count)
        {
            RaftCore? core = this[from.Value].Core;
            RaftInput.Received received = new(from, message) { Generation = core?.Generation ?? default, Incarnation = core?.Incarnation ?? 0, Identity = core?.Identity ?? default };
            Network.Send(from, to, message, sent => this[to.Value].Take(received, sent));
        }
    }

    internal void TellAcknowledged(SimulatedMember member, ClientWrite write)
    {
        if (Counts(member))
        {
            Tell((member, write), static (invariant, what) => (invariant as IRunInvariant)?.OnAcknowledged(what.member, what.write));
        }
    }

    internal void BeginToAct(SimulatedMember member) => Acting = member;

    internal void NobodyActs() => Acting = null;

    private OperatorRequest Ask(SimulatedMember at, Func<long, RaftInput> inputWithTicket)
    {
        OperatorRequest request = new(++_ticket);
        Requests.Add(request);
        at.Submit(request, inputWithTicket(request.Ticket));
        return request;
    }

    private void Record(string what) => Recorder?.Add(TraceKind.Fault, NodeId.None, NodeId.None, what);
}
