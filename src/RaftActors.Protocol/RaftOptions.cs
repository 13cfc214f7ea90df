namespace RaftActors.Protocol;

/// <summary>
/// The settings of one member's <see cref="RaftCore"/>: everything that it needs besides the contents of its journal. Immutable.
/// </summary>
internal sealed record RaftOptions
{
    /// <summary>The default of <see cref="ReservedEntries"/>: how many entries a compaction keeps for peers that lag a little.</summary>
    internal const int DefaultReservedEntries = 10_000;

    /// <summary>
    /// The default of <see cref="ReservedBytes"/>: the size limit of the entries that a compaction keeps for peers that lag a little.
    /// </summary>
    internal const long DefaultReservedBytes = 16 << 20;

    /// <summary>This member's ID.</summary>
    public required NodeId Self { get; init; }

    /// <summary>
    /// The members of the stream at its first start; memberships in the journal override it. It is empty for a member that joins an
    /// existing stream, which neither votes nor campaigns until a leader has sent it a membership.
    /// </summary>
    public required StreamMembership Membership { get; init; }

    /// <summary>The minimum time without a leader before a member starts an election. It must exceed the heartbeat interval.</summary>
    public TimeSpan ElectionTimeoutMin { get; init; } = TimeSpan.FromMilliseconds(1000);

    /// <summary>
    /// The maximum time without a leader before a member starts an election. Each timeout is chosen at random between the minimum and this
    /// (Raft paper section 5.2).
    /// </summary>
    public TimeSpan ElectionTimeoutMax { get; init; } = TimeSpan.FromMilliseconds(2000);

    /// <summary>
    /// The seed of the order in which the voters campaign; 0 for no fixed order. It must be the same on all members of a stream, and should
    /// differ between streams, so that streams with the same members get different leaders.
    /// </summary>
    public ulong ElectionOrder { get; init; }

    /// <summary>How often an idle leader sends heartbeats.</summary>
    public TimeSpan HeartbeatInterval { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// How long a stream must be idle before it quiesces; zero for never. It then has no heartbeats or timers until there is activity, or
    /// the runtime reports a member as silent (<see cref="Effect.Quiesced"/>). A stream quiesces only if its reachable members all have
    /// this set.
    /// </summary>
    public TimeSpan QuiesceAfter { get; init; }

    /// <summary>
    /// True to ask for pre-votes before raising the term, so that a member that is cut off does not disrupt the others (thesis section
    /// 9.6).
    /// </summary>
    public bool PreVote { get; init; } = true;

    /// <summary>A leader that has not heard from a quorum for an election timeout steps down (thesis section 6.2).</summary>
    public bool CheckQuorum { get; init; } = true;

    /// <summary>The maximum size of the entries in one append message, unless a single batch is larger.</summary>
    public int MaxAppendBytes { get; init; } = 1 << 20;

    /// <summary>
    /// The bytes left free before each batch of proposals, in the same array, so that the runtime can add a frame header without copying
    /// the batch (<see cref="EntryBatch.TryTakeRoom"/>).
    /// </summary>
    public int BatchRoom { get; init; }

    /// <summary>The most appends that a leader may have sent to one peer without an acknowledgement.</summary>
    public int MaxInFlightAppends { get; init; } = 64;

    /// <summary>The bytes of unacknowledged entries at which a leader stops sending further appends to a peer.</summary>
    public long MaxInFlightBytes { get; init; } = 16 << 20;

    /// <summary>
    /// While an append is in flight to a near peer (<see cref="CoalesceAppendsRoundTrip"/>), further entries wait for its answer until they
    /// have this many bytes, and are then sent together (Nagle's algorithm, RFC 896, for appends). 0: never.
    /// </summary>
    public int CoalesceAppendsBelow { get; init; }

    /// <summary>
    /// The longest network round trip at which a peer counts as near. Only for near peers does a leader hold entries back, to send them in
    /// fewer and larger appends. Above 0.
    /// </summary>
    public TimeSpan CoalesceAppendsRoundTrip { get; init; } = TimeSpan.FromMilliseconds(1);

    /// <summary>
    /// Deferred batches: a near peer that the quorum does not need gets nothing until it lacks this many bytes, or for
    /// <see cref="SpareAppendsFor"/>. That saves disk syncs on the peer and CPU time everywhere. If the other peers do not answer in time,
    /// it gets everything. 0 disables this.
    /// </summary>
    public int SpareAppendsBelow { get; init; }

    /// <summary>
    /// The longest time for which a leader holds entries back from a peer that the quorum does not need (deferred batches). It is also the
    /// time after which a peer with an unacknowledged append no longer counts as prompt, so that the quorum needs another. Above 0; the
    /// heartbeat interval is an upper bound.
    /// </summary>
    public TimeSpan SpareAppendsFor { get; init; } = TimeSpan.FromMilliseconds(5);

    /// <summary>
    /// The load from which a leader holds entries back from peers that the quorum does not need (deferred batches). They are deferred only
    /// while the leader has appended at least so many batches a second between its last two heartbeats. 0: at any load.
    /// </summary>
    public int SpareAppendsFromRate { get; init; }

    /// <summary>The most proposed entries that may be uncommitted at a leader. Further proposals are refused as overloaded.</summary>
    public int MaxUncommittedEntries { get; init; } = 100_000;

    /// <summary>
    /// The most bytes of proposed entries that may be uncommitted at a leader. Further proposals are refused as overloaded.
    /// </summary>
    public long MaxUncommittedBytes { get; init; } = 64 << 20;

    /// <summary>
    /// The most bytes of entries that stay in memory once they are on disk. Older ones are read from the journal when they are needed.
    /// Entries that are not durable yet always stay. Above 0.
    /// </summary>
    public long MaxLogBytesInMemory { get; init; } = 64 << 20;

    /// <summary>
    /// The most entries that stay in memory once they are on disk. Older ones are read from the journal when they are needed. Above 0.
    /// </summary>
    public int MaxLogEntriesInMemory { get; init; } = 100_000;

    /// <summary>
    /// The bytes of entries that stay in memory although every live peer and the state machine have them, because a new leader may have to
    /// send them. They count towards <see cref="MaxLogBytesInMemory"/>. 0 or above.
    /// </summary>
    public long SpareLogBytesInMemory { get; init; } = 1 << 20;

    /// <summary>
    /// Reads from the journal that may be in progress for peers at the same time, each up to <see cref="MaxAppendBytes"/>. Above 0.
    /// </summary>
    public int MaxEntryReads { get; init; } = 4;

    /// <summary>
    /// The limit on committed entries that the state machine has not applied. At the limit, a leader refuses proposals, and a follower
    /// accepts no entries until it has caught up. It also bounds how much the state machine is given at a time. Above 0.
    /// </summary>
    public int MaxUnappliedEntries { get; init; } = 500_000;

    /// <summary>
    /// The limit on the bytes of batches that the state machine was given and has not applied. At the limit, a leader refuses proposals,
    /// and a follower accepts no entries. Above 0.
    /// </summary>
    public long MaxUnappliedBytes { get; init; } = 64 << 20;

    /// <summary>The longest pause of a peer's replication that may be asked for (<see cref="RaftInput.PauseReplication"/>).</summary>
    public TimeSpan MaxReplicationPause { get; init; } = TimeSpan.FromHours(1);

    /// <summary>
    /// How many entries the slowest healthy member's disk may be behind the leader's log (a recovery point objective); above it the leader
    /// refuses proposals. 0: no such bound. A member is healthy if it has answered within <see cref="ElectionTimeoutMin"/>, is not paused,
    /// is not receiving a snapshot, makes progress, and has been within the bounds at least once since it was last unhealthy.
    /// </summary>
    public int PaceLagEntries { get; init; }

    /// <summary>
    /// How many bytes of entries the slowest healthy member's disk may be behind the leader's log before the leader refuses proposals; 0
    /// for no limit.
    /// </summary>
    public long PaceLagBytes { get; init; }

    /// <summary>
    /// How long the slowest healthy member's disk may have lacked an entry before the leader refuses proposals (a recovery point
    /// objective); zero for no limit.
    /// </summary>
    public TimeSpan PaceLagTime { get; init; }

    /// <summary>
    /// How long the slowest healthy member may need to apply the leader's whole log at its present speed, before the leader refuses
    /// proposals (a recovery time objective); zero for no limit.
    /// </summary>
    public TimeSpan PaceApplyTime { get; init; }

    /// <summary>
    /// True if a leader commits only what all healthy voters have on disk, itself included, and never with less than a quorum (NuRaft:
    /// use_full_consensus_among_healthy_members). It can only delay commits. A voter that is silent, paused, unreachable, gets a snapshot,
    /// or holds a commit back for <see cref="ElectionTimeoutMin"/> is not waited for until it has caught up.
    /// </summary>
    public bool FullConsensus { get; init; }

    /// <summary>
    /// A leader applies and answers entries that a quorum of the others has on disk, even before its own disk has them (thesis section
    /// 10.2.1; NuRaft: parallel log appending). Commitment does not change, and followers never apply what is not on their own disk. After
    /// a crash of the leader the log may end before the index that its state machine had applied, so use this only for state machines that
    /// restart from the snapshot and the log, as all do that keep no state of their own on disk. What the own disk lacks counts against
    /// <see cref="MaxUnappliedEntries"/> and <see cref="MaxUnappliedBytes"/>; snapshots wait for it.
    /// </summary>
    public bool ApplyBeforeOwnDisk { get; init; }

    /// <summary>
    /// A leader tells idle peers what is committed when its state machine has applied it and <see cref="RaftInput.TellCommits"/> comes, not
    /// at once: the clients' next proposals then carry the commit index, and no separate message is needed. For fast state machines. The
    /// heartbeat carries it in any case, and a state machine that is behind or has failed is not waited for.
    /// </summary>
    public bool CommitNoticesAfterApply { get; init; }

    /// <summary>The most linearizable reads that may wait for their confirmation. Further reads are refused.</summary>
    public int MaxPendingReads { get; init; } = 10_000;

    /// <summary>
    /// How many entries a compaction keeps although the snapshot covers them, so that a peer that lags a little does not need the whole
    /// snapshot.
    /// </summary>
    public int ReservedEntries { get; init; } = DefaultReservedEntries;

    /// <summary>
    /// The size limit of the <see cref="ReservedEntries"/> that a compaction keeps. A larger snapshot raises it to its own size, up to 64
    /// MiB, so that a lagging peer gets whichever is less to send. Batches are not cut, so the oldest one may exceed it.
    /// </summary>
    public long ReservedBytes { get; init; } = DefaultReservedBytes;

    /// <summary>
    /// The maximum bytes of log that a leader keeps, beyond <see cref="ReservedEntries"/>, for members that get a snapshot or catch up
    /// after one. Unless it is 0, a larger snapshot raises it to its own size. With a snapshot above 16 MiB and the default reserves, it
    /// also keeps what any other member lacks, up to this or the snapshot's size, whichever is less.
    /// </summary>
    public long ReservedBytesForPeers { get; init; } = 1L << 30;

    /// <summary>
    /// Never campaign unless told to (<see cref="RaftInput.Campaign"/>, <see cref="TimeoutNow"/>): an operator or another program decides
    /// who leads.
    /// </summary>
    public bool ManualElection { get; init; }

    /// <summary>
    /// The voter that is to lead when the stream starts for the first time, the same on all members; none: the first that is elected. It
    /// campaigns at once, and the others wait a few election timeouts for it. With <see cref="ManualElection"/> later starts begin like
    /// that too, with the voter that led last, until it hears from a leader. Nobody waits for it forever, and nobody is deposed for it.
    /// </summary>
    public NodeId FirstLeader { get; init; }

    /// <summary>
    /// The term that corresponds to the date of this start (<see cref="Epochs.Begin"/>). After a restore, for example, nobody knows how far
    /// the lost history went. A member then campaigns in at least this term, which is above all of that history's terms, and so begins a
    /// new epoch.
    /// </summary>
    public Term EpochTerm { get; init; }

    /// <summary>
    /// True if the stream's first leader starts in <see cref="EpochTerm"/>, a high term derived from the date, and at a correspondingly
    /// high log index. The stream's ID may have been used in a history that was lost, whose terms and indexes must not be used again.
    /// </summary>
    public bool FoundsInEpoch { get; init; }

    /// <summary>
    /// True if this member campaigns in <see cref="EpochTerm"/> whatever its log holds. An operator has given up the end of the history, so
    /// its terms and indexes must not be used again.
    /// </summary>
    public bool BeginsEpoch { get; init; }

    /// <summary>
    /// A committed entry that this member had on its disk and has lost, as a record outside that disk proves; zero if none is known. Its
    /// term may be 0 for unknown. The member neither votes, campaigns nor founds the stream until it has caught up with a leader.
    /// </summary>
    public EntryId Forgotten { get; init; }

    /// <summary>
    /// An index that is committed according to a record outside this member's disk, whether or not the member ever had it; 0 if none is
    /// known. The member helps to elect no leader whose log ends before it, itself included.
    /// </summary>
    public LogIndex KnownCommitted { get; init; }

    /// <summary>
    /// How long a voter with a higher <see cref="Member.Priority"/> than the leader's must have been up to date before the leader transfers
    /// leadership to it; zero: never.
    /// </summary>
    public TimeSpan PrioritySwitchAfter { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// True if a leader that holds a lease may answer reads without a round trip, when they ask for it
    /// (<see cref="RaftInput.ReadIndex.Lease"/>, thesis section 6.4.1). All members of the stream must have the same value, or one without
    /// it votes too early. A member that has just started grants no vote for the minimum election timeout.
    /// </summary>
    public bool LeaseReads { get; init; }

    /// <summary>
    /// How much faster or slower than real time the clock of any member may run, as a fraction: 0.01 for 1 %, and below 1. Leases are
    /// shortened accordingly. If a clock drifts more, lease reads may miss writes.
    /// </summary>
    public double MaxClockDrift { get; init; } = 0.01;

    /// <summary>
    /// A new member is promoted to voter when it lacks at most this many entries, or has caught up within an election timeout (thesis
    /// section 4.2.1).
    /// </summary>
    public int CatchUpMargin { get; init; } = 100;

    /// <summary>
    /// How many rounds a new voter may take to catch up before its promotion fails (thesis section 4.2.1). In each round it has to receive
    /// the entries that the leader had when the round began.
    /// </summary>
    public int CatchUpRounds { get; init; } = 10;

    /// <summary>A new voter that makes no progress for this long is removed again.</summary>
    public TimeSpan CatchUpTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// The incarnation ID that this member stores if its journal has none: a number above 0 that no other start of any member generates. A
    /// changed ID shows peers that the member has lost its journal.
    /// </summary>
    public ulong Incarnation { get; init; }

    /// <summary>
    /// True if a member with an empty journal founds the stream (starts it for the first time) only when every configured node has answered
    /// that it is empty too. A silent node may hold the stream already. With false, a quorum is enough after a wait.
    /// </summary>
    public bool WaitsForAllFounders { get; init; }

    /// <summary>
    /// True if this member, as leader, removes and adds again a peer that returns with an empty disk. Any leader finishes such a healing
    /// once it has begun.
    /// </summary>
    public bool HealsEmptyDisks { get; init; }

    /// <summary>
    /// True if this member never founds the stream (starts it for the first time) by itself, because its first state is to be imported. It
    /// joins the stream if a configured node holds it, and reports <see cref="Effect.FoundingDue"/> if all are empty and none has another
    /// file. A configured node that has heard from it founds no empty stream either.
    /// </summary>
    public bool DefersFounding { get; init; }

    /// <summary>The file that a member with <see cref="DefersFounding"/> would import; null if it has none.</summary>
    public FoundingFile? FoundingFile { get; init; }

    /// <summary>
    /// True if this member, while its journal is empty, forbids founding the stream (starting it for the first time). Neither it nor a
    /// configured node that has heard from it does so then. It still joins a stream that exists.
    /// </summary>
    public bool VetoesFounding { get; init; }

    /// <summary>
    /// The seed of the core's only randomness: the election timeouts, identities of streams, and the number at which the contexts of
    /// forwarded reads begin. Must differ from one run of the node to the next, or an answer to a former run could be mistaken for a new
    /// one.
    /// </summary>
    public ulong RandomSeed { get; init; }

    /// <summary>Checks that each option is in its allowed range, and that they fit together.</summary>
    /// <exception cref="ArgumentException">Says which value, and what is allowed.</exception>
    internal void Validate()
    {
        Require(!Self.IsNone, nameof(Self), Self, "a node id above 0");
        bool isMemberOrJoining = Membership.Members.IsEmpty || Membership.Find(Self) is not null;
        Require(isMemberOrJoining, nameof(Membership), "(without this member)", "a membership that names this member, or an empty one");
        string? rule = Membership.Members.IsEmpty ? null : Membership.Quorum.WhyImpossible(Membership.Members);
        Require(rule is null, nameof(Membership), Membership.Quorum, $"a quorum rule that fits its members: {rule}");
        Require(PrioritySwitchAfter >= TimeSpan.Zero, nameof(PrioritySwitchAfter), PrioritySwitchAfter, "0 or above");
        Require(MaxClockDrift is >= 0 and < 1, nameof(MaxClockDrift), MaxClockDrift, "0 or above, and below 1");
        Require(CatchUpMargin >= 0, nameof(CatchUpMargin), CatchUpMargin, "0 or above");
        Require(CatchUpRounds > 0, nameof(CatchUpRounds), CatchUpRounds, "above 0");
        Require(CatchUpTimeout > TimeSpan.Zero, nameof(CatchUpTimeout), CatchUpTimeout, "above 0");
        Require(HeartbeatInterval > TimeSpan.Zero, nameof(HeartbeatInterval), HeartbeatInterval, "above 0");
        Require(ElectionTimeoutMin > HeartbeatInterval, nameof(ElectionTimeoutMin), ElectionTimeoutMin, "above the heartbeat interval");
        Require(
            ElectionTimeoutMax >= ElectionTimeoutMin,
            nameof(ElectionTimeoutMax),
            ElectionTimeoutMax,
            "not below the shortest election timeout");
        Require(QuiesceAfter >= TimeSpan.Zero, nameof(QuiesceAfter), QuiesceAfter, "0 or above");
        Require(MaxAppendBytes > 0, nameof(MaxAppendBytes), MaxAppendBytes, "above 0");
        Require(BatchRoom >= 0, nameof(BatchRoom), BatchRoom, "0 or above");
        Require(MaxInFlightAppends > 0, nameof(MaxInFlightAppends), MaxInFlightAppends, "above 0");
        Require(MaxInFlightBytes > 0, nameof(MaxInFlightBytes), MaxInFlightBytes, "above 0");
        Require(CoalesceAppendsBelow >= 0, nameof(CoalesceAppendsBelow), CoalesceAppendsBelow, "0 or above");
        Require(CoalesceAppendsRoundTrip > TimeSpan.Zero, nameof(CoalesceAppendsRoundTrip), CoalesceAppendsRoundTrip, "above 0");
        Require(SpareAppendsBelow >= 0, nameof(SpareAppendsBelow), SpareAppendsBelow, "0 or above");
        Require(SpareAppendsFromRate >= 0, nameof(SpareAppendsFromRate), SpareAppendsFromRate, "0 or above");
        Require(SpareAppendsFor > TimeSpan.Zero, nameof(SpareAppendsFor), SpareAppendsFor, "above 0");
        Require(MaxUncommittedEntries > 0, nameof(MaxUncommittedEntries), MaxUncommittedEntries, "above 0");
        Require(MaxUncommittedBytes > 0, nameof(MaxUncommittedBytes), MaxUncommittedBytes, "above 0");
        Require(MaxLogBytesInMemory > 0, nameof(MaxLogBytesInMemory), MaxLogBytesInMemory, "above 0");
        Require(MaxLogEntriesInMemory > 0, nameof(MaxLogEntriesInMemory), MaxLogEntriesInMemory, "above 0");
        Require(SpareLogBytesInMemory >= 0, nameof(SpareLogBytesInMemory), SpareLogBytesInMemory, "0 or above");
        Require(MaxEntryReads > 0, nameof(MaxEntryReads), MaxEntryReads, "above 0");
        Require(MaxUnappliedEntries > 0, nameof(MaxUnappliedEntries), MaxUnappliedEntries, "above 0");
        Require(MaxUnappliedBytes > 0, nameof(MaxUnappliedBytes), MaxUnappliedBytes, "above 0");
        Require(MaxReplicationPause > TimeSpan.Zero, nameof(MaxReplicationPause), MaxReplicationPause, "above 0");
        Require(PaceLagEntries >= 0, nameof(PaceLagEntries), PaceLagEntries, "0 or above");
        Require(PaceLagBytes >= 0, nameof(PaceLagBytes), PaceLagBytes, "0 or above");
        Require(PaceLagTime >= TimeSpan.Zero, nameof(PaceLagTime), PaceLagTime, "0 or above");
        Require(PaceApplyTime >= TimeSpan.Zero, nameof(PaceApplyTime), PaceApplyTime, "0 or above");
        Require(ReservedEntries >= 0, nameof(ReservedEntries), ReservedEntries, "not below 0");
        Require(ReservedBytes >= 0, nameof(ReservedBytes), ReservedBytes, "not below 0");
        Require(ReservedBytesForPeers >= 0, nameof(ReservedBytesForPeers), ReservedBytesForPeers, "not below 0");
        Require(MaxPendingReads > 0, nameof(MaxPendingReads), MaxPendingReads, "above 0");
    }

    /// <summary>
    /// Throws an <see cref="ArgumentException"/> that names the option, its value and what is allowed, unless <paramref name="holds"/> is
    /// true.
    /// </summary>
    private static void Require(bool holds, string name, object value, string allowed)
    {
        if (!holds)
        {
            throw new ArgumentException($"{name} is {value}; allowed is {allowed}.", name);
        }
    }
}
