using System.Text;
using Xunit;

namespace RaftActors.Protocol.Tests.Driver;

/// <summary>
/// One core stepped by hand: the test plays the peers, the disk, the timers and the clients. Nothing reaches the disk before
/// <see cref="Confirm"/>.
/// </summary>
/// <remarks>
/// The member has founded its stream, and each peer introduces itself before it speaks. Introductions and the stream's identity are left
/// out of the effects, unless the test has asked for them with <see cref="Introducing"/>.
/// </remarks>
internal sealed class CoreDriver
{
    private static readonly StreamIdentity OfHistory = new(0xC0FFEE);

    private readonly bool _showsIdentities;
    private readonly Dictionary<NodeId, (ulong Incarnation, StreamIdentity Identity)> _introduced = [];
    private readonly Dictionary<RaftTimer, (long Generation, TimeSpan Deadline)> _timers = [];
    private readonly Dictionary<uint, ulong> _lastTokens = [];
    private JournalMark _written;
    private JournalMark _confirmed;
    private StreamIdentity _inLog;
    private Fitness _peersFitness;
    private long _ticket;

    private CoreDriver(RaftOptions options, IEnumerable<RaftEvent> journal, bool showsIdentities)
    {
        _showsIdentities = showsIdentities;
        Core = new RaftCore(options, journal);
        Step(new RaftInput.Start());
    }

    public RaftCore Core { get; }

    public TimeSpan Now { get; private set; } = TimeSpan.FromSeconds(10);

    /// <summary>The effects of the latest step.</summary>
    public IReadOnlyList<Effect> Effects { get; private set; } = [];

    /// <summary>Everything that was ever asked to be written, in order.</summary>
    public List<RaftEvent> Journal { get; } = [];

    public static NodeId Node(uint id) => new(id);

    public static StreamMembership Voters(params uint[] ids) =>
        new([.. ids.Select(id => new Member(Node(id), MemberKind.Voter, $"host:{id}"))]);

    public static StreamMembership Members(params (uint Id, MemberKind Kind)[] members) =>
        new([.. members.Select(m => new Member(Node(m.Id), m.Kind, $"host:{m.Id}"))]);

    public static RaftOptions Options(StreamMembership membership, uint self = 1) => new()
    {
        Self = Node(self),
        Membership = membership,
        ElectionTimeoutMin = TimeSpan.FromMilliseconds(1000),
        ElectionTimeoutMax = TimeSpan.FromMilliseconds(2000),
        HeartbeatInterval = TimeSpan.FromMilliseconds(100),
        RandomSeed = 7,
        Incarnation = 1,
    };

    /// <summary>Member 1 of voters 1 to <paramref name="voters"/>, started.</summary>
    public static CoreDriver Start(int voters = 3, params RaftEvent[] journal) =>
        Start(Options(Voters([.. Enumerable.Range(1, voters).Select(i => (uint)i)])), journal);

    public static CoreDriver Start(RaftOptions options, params RaftEvent[] journal)
    {
        // A log without an identity would get one by a further entry.
        bool hasLog = journal.Any(e => e is EntriesAppended or EntriesOnDisk or LogCompacted or RecoveryForced);
        IEnumerable<RaftEvent> identified = journal.Select(e => hasLog ? WithIdentity(e, OfHistory) : e);
        return new CoreDriver(options, [.. identified, .. Acquaintance.Settled(options)], showsIdentities: false);
    }

    /// <summary>Starts on exactly this journal, and shows all effects.</summary>
    public static CoreDriver Introducing(RaftOptions options, params RaftEvent[] journal) => new(options, journal, showsIdentities: true);

    /// <summary>A member that follows member 2 in <paramref name="term"/> already, everything on disk.</summary>
    public static CoreDriver Following(long term = 1, int voters = 3, params RaftEvent[] journal)
    {
        CoreDriver driver = Start(voters, journal);
        driver.Receive(2, Heartbeat(term, EntryId.Zero));
        driver.Confirm();
        return driver;
    }

    /// <summary>A leader whose election and no-op are on its disk.</summary>
    public static CoreDriver Leading(int voters = 3, params RaftEvent[] journal) =>
        Leading(Options(Voters([.. Enumerable.Range(1, voters).Select(i => (uint)i)])), journal);

    public static CoreDriver Leading(RaftOptions options, params RaftEvent[] journal)
    {
        CoreDriver driver = Start(options, journal);
        driver.BecomeLeader();
        driver.Confirm();
        return driver;
    }

    /// <summary>A leader whose whole log, its no-op included, is on everybody's disk, and committed.</summary>
    public static CoreDriver LeadingInSync(RaftOptions options, params RaftEvent[] journal)
    {
        CoreDriver driver = Leading(options, journal);
        long last = driver.Core.LastEntry.Index.Value;
        foreach (NodeId peer in options.Membership.Peers(options.Self))
        {
            driver.Acknowledge(peer.Value, last);
        }

        Assert.Equal(last, driver.Core.CommitIndex.Value);
        return driver;
    }

    /// <summary>A log of batches, given by the term of each entry: <c>History(1, 1, 2)</c> is 1:1 1:2 2:3, in term 2.</summary>
    public static RaftEvent[] History(params long[] terms)
    {
        List<RaftEvent> events = [];
        Term term = Term.Zero;
        for (int i = 0; i < terms.Length; i++)
        {
            if (new Term(terms[i]) > term)
            {
                term = new Term(terms[i]);
                events.Add(new TermState(term, NodeId.None));
            }

            events.Add(new EntriesAppended(Batch(terms[i], i + 1)));
        }

        return [.. events];
    }

    public static EntryBatch Batch(long term, long first, params string[] values)
    {
        string[] entries = values.Length == 0 ? [$"{term}:{first}"] : values;
        return EntryBatch.Create(new Term(term), new LogIndex(first), [.. entries.Select(v => new ProposedEntry(EntryKind.Normal, Encoding.UTF8.GetBytes(v)))]);
    }

    public static EntryId Id(long term, long index) => new(new Term(term), new LogIndex(index));

    public static AppendEntries Heartbeat(long term, EntryId previous, long commit = 0, ulong token = 1) =>
        new(new Term(term), token, previous, new LogIndex(commit), []);

    public static AppendEntries Append(long term, EntryId previous, long commit, ulong token, params EntryBatch[] batches) =>
        new(new Term(term), token, previous, new LogIndex(commit), batches);

    public IReadOnlyList<Effect> Step(RaftInput input)
    {
        List<Effect> effects = [];
        if (input is RaftInput.Received received)
        {
            input = Introduce(received, effects);
        }

        _confirmed = input is RaftInput.Durable durable && durable.Mark > _confirmed ? durable.Mark : _confirmed;
        CarryOut(input, effects);
        return Effects = effects;
    }

    public IReadOnlyList<Effect> Receive(uint from, PeerMessage message) => Step(new RaftInput.Received(Node(from), message));

    /// <summary>The disk confirms everything that was written.</summary>
    public IReadOnlyList<Effect> Confirm() => Confirm(_written);

    public IReadOnlyList<Effect> Confirm(JournalMark mark) => Step(new RaftInput.Durable(mark));

    public JournalMark Written => _written;

    public bool IsRunning(RaftTimer timer) => _timers.ContainsKey(timer);

    public TimeSpan TimeUntil(RaftTimer timer) => _timers[timer].Deadline - Now;

    /// <summary>Time passes until this timer runs out.</summary>
    public IReadOnlyList<Effect> Elapse(RaftTimer timer)
    {
        (long generation, TimeSpan deadline) = _timers[timer];
        _timers.Remove(timer);
        Now = deadline > Now ? deadline : Now;
        return Step(new RaftInput.TimerElapsed(timer, generation));
    }

    /// <summary>Time passes; no timer is told.</summary>
    public void Wait(TimeSpan time) => Now += time;

    public long Propose(params string[] values) => Propose(default(Term), values);

    public long Propose(Term expected, params string[] values)
    {
        Step(new RaftInput.Propose(++_ticket, [.. values.Select(v => new ProposedEntry(EntryKind.Normal, Encoding.UTF8.GetBytes(v)))], expected));
        return _ticket;
    }

    /// <summary>Proposed, and on the leader's own disk.</summary>
    public void ProposeDurably(string value)
    {
        Propose(value);
        Confirm();
    }

    public long Read()
    {
        Step(new RaftInput.ReadIndex(++_ticket));
        return _ticket;
    }

    /// <summary>Wins an election: time passes, and as many others as needed say yes.</summary>
    public void BecomeLeader()
    {
        if (Core.Role == Role.Follower)
        {
            Elapse(RaftTimer.Election);
        }

        Grant(preVote: true);
        Confirm();
        Grant(preVote: false);
        Assert.Equal(Role.Leader, Core.Role);
    }

    /// <summary>The other voters grant what the member campaigns for, until it has what it wants.</summary>
    public void Grant(bool preVote)
    {
        Role campaigning = preVote ? Role.PreCandidate : Role.Candidate;
        foreach (NodeId voter in Core.Membership.Peers(Core.Options.Self).Where(Core.Membership.IsVoter))
        {
            if (Core.Role == campaigning)
            {
                Term term = preVote ? Core.Term.Next : Core.Term;
                Receive(voter.Value, new RequestVoteReply(preVote ? Core.Term : term, term, preVote, true));
            }
        }
    }

    /// <summary>A peer acknowledges; with a token of its own unless one is given.</summary>
    public IReadOnlyList<Effect> Acknowledge(uint from, long index, ulong? token = null) =>
        Receive(from, new AppendEntriesReply(Core.Term, token ?? LastTokenTo(from), true, new LogIndex(index)) { Fitness = _peersFitness });

    /// <summary>The state machines of all members stop, so a leader has nobody to transfer to.</summary>
    public void FailAllStateMachines()
    {
        _peersFitness = Fitness.Stopped;
        foreach (PeerStatus peer in Core.Peers)
        {
            Acknowledge(peer.Id.Value, peer.Match.Value);
        }

        Step(new RaftInput.StateMachineFailed());
    }

    /// <summary>The token of the newest append that this peer was sent.</summary>
    public ulong LastTokenTo(uint peer) => _lastTokens[peer];

    /// <summary>The messages of this type that the latest step sent.</summary>
    public IReadOnlyList<(uint To, T Message)> Sent<T>()
        where T : PeerMessage =>
        [.. Effects.OfType<Effect.Send>().Where(s => s.Message is T).Select(s => (s.To.Value, (T)s.Message))];

    public T SentOne<T>(uint to)
        where T : PeerMessage => Assert.Single(Sent<T>(), s => s.To == to).Message;

    public T Only<T>()
        where T : Effect => Assert.Single(Effects.OfType<T>());

    public IReadOnlyList<T> All<T>()
        where T : Effect => [.. Effects.OfType<T>()];

    public IReadOnlyList<RaftEvent> Persisted => [.. Effects.OfType<Effect.Persist>().Select(p => p.Event)];

    public EntryId[] EntryIds => [.. Enumerable.Range(1, (int)Core.LastEntry.Index.Value).Select(i => new EntryId(Core.TermAt(new LogIndex(i))!.Value, new LogIndex(i)))];

    private static RaftEvent WithIdentity(RaftEvent fact, StreamIdentity identity) => fact switch
    {
        TermState state => state with { Identity = identity },
        LogCompacted compacted => compacted with { State = compacted.State with { Identity = identity } },
        RecoveryForced forced => forced with { State = forced.State with { Identity = identity } },
        _ => fact,
    };

    /// <summary>Lets the sender introduce itself if it has to, and returns its message with what its frame would say.</summary>
    private RaftInput.Received Introduce(RaftInput.Received received, List<Effect> effects)
    {
        if (received.Identity == StreamIdentity.Unknown)
        {
            received = received with { Identity = Core.Identity };
        }

        if (received.Message is Introduction bare)
        {
            return received with { Message = Acquaintance.Vouching(Core, bare, _inLog) };
        }

        bool isPeer = !received.From.IsNone && received.From != Core.Options.Self;
        if (isPeer && _introduced.GetValueOrDefault(received.From) != (received.Incarnation, received.Identity))
        {
            _introduced[received.From] = (received.Incarnation, received.Identity);
            CarryOut(Acquaintance.Before(received, Core, _inLog), effects);
        }

        return received;
    }

    private void CarryOut(RaftInput input, List<Effect> shown)
    {
        Effect[] effects = [.. Core.Step(Now, input)];
        JournalMark? identityWrite = null;
        for (int i = 0; i < effects.Length; i++)
        {
            Effect effect = effects[i];
            Track(effect);
            bool isIdentityWrite = effect is Effect.Persist && effects.ElementAtOrDefault(i + 1) is Effect.StreamIdentified;
            if (_showsIdentities)
            {
                Show(effect, shown);
            }
            else if (isIdentityWrite)
            {
                identityWrite = _written;
            }
            else if (effect is Effect.Persist persist)
            {
                Show(persist with { Event = WithIdentity(persist.Event, default) }, shown);
            }
            else if (effect is not (Effect.StreamIdentified or Effect.Send { Message: Introduction }))
            {
                Show(effect, shown);
            }
        }

        // A write that the test does not see must not stay unconfirmed on an idle disk.
        if (identityWrite is { } mark && mark == _confirmed.Next)
        {
            _confirmed = mark;
            CarryOut(new RaftInput.Durable(mark), shown);
        }
    }

    private void Show(Effect effect, List<Effect> shown)
    {
        shown.Add(effect);
        if (effect is Effect.Persist persist)
        {
            Journal.Add(persist.Event);
        }
    }

    private void Track(Effect effect)
    {
        switch (effect)
        {
            case Effect.Persist persist:
                Assert.Equal(_written.Next, persist.Mark);
                _written = persist.Mark;
                _inLog = persist.Event is EntriesAppended { Batch.Identity: { IsGiven: true } given } ? given : _inLog;
                break;
            case Effect.Send { Message: AppendEntries append } send:
                _lastTokens[send.To.Value] = append.Token;
                break;
            case Effect.StartTimer start:
                _timers[start.Timer] = (start.Generation, Now + start.After);
                break;
            case Effect.StopTimer stop:
                _timers.Remove(stop.Timer);
                break;
        }
    }
}
