namespace RaftActors.Protocol;

/// <summary>
/// The state of one member (Raft paper, figure 2), and the only operations that change it. <see cref="RaftCore"/> owns it and shares it
/// with its components. Durable state changes only through <see cref="Persist"/>; role and leader change through
/// <see cref="RoleTransitions"/>.
/// </summary>
internal sealed partial class RaftState
{
    /// <summary>
    /// The sequence number of the newest journal write that was requested since this member started, whether it is confirmed or not.
    /// </summary>
    private JournalMark _lastMark;

    /// <summary>
    /// The highest commit index that a <see cref="Protocol.TermState"/> event has recorded. A restore from a backup writes one, and so does
    /// a member that stops because a committed entry is disputed. After a restart, the commit index starts no lower.
    /// </summary>
    private LogIndex _recoveredCommit;

    /// <summary>
    /// Set only while a compaction is replayed at the start: the membership entries that the journal holds before it. Empty otherwise. The
    /// history of memberships is rebuilt from them and the snapshot.
    /// </summary>
    private IReadOnlyList<EntryBatch> _recoveredMemberships = [];

    /// <summary>
    /// A snapshot that has replaced the log, and the journal write that records this. Once that write is durable, the state machine is told
    /// to restore the snapshot. No entries are delivered until then. Null if no restore is pending.
    /// </summary>
    private (JournalMark Mark, SnapshotInfo Snapshot)? _toRestore;

    /// <summary>
    /// Creates the state of a member with an empty log. <see cref="Recover(RaftEvent)"/> then replays the journal into it.
    /// </summary>
    public RaftState(RaftOptions options)
    {
        Options = options.Forgotten == EntryId.Zero ? options : options with { VetoesFounding = true };
        Configured = options.Membership;
        Memberships = new MembershipHistory(options.Membership);
        Log = new RaftLog(options.MaxLogBytesInMemory, options.MaxLogEntriesInMemory, options.SpareLogBytesInMemory);
        Reads = new EntryReads(this);
        Loss = new JournalLoss(this);
        Forgotten = new ForgottenEntries(this);
        Applying = new ApplyQueue(options);
        Timers = new Timers(Effects);
        Quiescence = new Quiescence(Effects);
        Clock = new ElectionClock(options, Timers, new SeededRandom(options.RandomSeed ^ options.Self.Value));
        DiskAllowance = new DiskAllowance(this);
    }

    /// <summary>The options in force. Tuning and the stored founding membership replace them while the member runs.</summary>
    public RaftOptions Options { get; private set; }

    /// <summary>This member's ID.</summary>
    public NodeId Self => Options.Self;

    /// <summary>
    /// The effects that the current step has produced so far, in order. <see cref="Begin"/> clears the list for the next step.
    /// </summary>
    public List<Effect> Effects { get; } = [];

    /// <summary>Holds votes and acknowledgements back until the journal has confirmed the writes that they depend on.</summary>
    public DurableOutbox Outbox { get; } = new();

    /// <summary>Starts and stops the core's timers through effects, and recognizes stale ticks.</summary>
    public Timers Timers { get; }

    /// <summary>The randomized election timeout of a follower, and the timeout of a candidate's vote round.</summary>
    public ElectionClock Clock { get; }

    /// <summary>The further time that an election gets while this member's disk is slow.</summary>
    public DiskAllowance DiskAllowance { get; }

    /// <summary>Whether this member is quiesced: its stream is idle, so heartbeats and timers are stopped.</summary>
    public Quiescence Quiescence { get; }

    /// <summary>This member's Raft log, including entries that are not durable yet.</summary>
    public RaftLog Log { get; }

    /// <summary>The memberships that the log holds, by index, so that a truncation can return to an earlier one.</summary>
    public MembershipHistory Memberships { get; }

    /// <summary>
    /// The incarnation IDs of this member and of the peers that it has met. A changed ID shows that a member has lost its journal.
    /// </summary>
    public KnownIncarnations Incarnations { get; } = new();

    /// <summary>What peers have reported about this member having lost its journal.</summary>
    public JournalLoss Loss { get; }

    /// <summary>Whether this member runs on an old copy of its disk, and has yet to catch up.</summary>
    public ForgottenEntries Forgotten { get; }

    /// <summary>The membership in force: the last one in the log, committed or not.</summary>
    public StreamMembership Membership => Memberships.Current;

    /// <summary>The monotonic time of the current step. The core reads no clock itself.</summary>
    public TimeSpan Now { get; private set; }

    /// <summary>The latest term that this member has entered (Raft paper, figure 2: currentTerm). It may not be durable yet.</summary>
    public Term Term { get; private set; }

    /// <summary>
    /// The term that this member would campaign in. That is the current term plus one, unless the member has to begin a new epoch, as after
    /// a restore. It then jumps to a term derived from the date, above all terms of the lost history (<see cref="Epochs"/>).
    /// </summary>
    public Term NextTerm
    {
        get
        {
            bool beginsEpoch = Options.BeginsEpoch || Epochs.IsDue(Term, Log.Last) || (Options.FoundsInEpoch && Log.Last == EntryId.Zero);
            return beginsEpoch && Options.EpochTerm > Term ? Options.EpochTerm : Term.Next;
        }
    }

    /// <summary>The candidate that this member has voted for in the current term; <see cref="NodeId.None"/> if it has not voted.</summary>
    public NodeId VotedFor { get; private set; }

    /// <summary>
    /// The generation of the stream that this member belongs to. Each <see cref="ForcedRecovery"/> (an operator's restart of the stream
    /// with the survivors of a lost quorum) begins a new one, so that members from before it can be told apart.
    /// </summary>
    public Generation Generation { get; private set; }

    /// <summary>
    /// The term in which the current <see cref="Generation"/> began, that is, the term of the latest forced recovery after a lost quorum.
    /// The member neither votes nor campaigns until its log has reached that term.
    /// </summary>
    public Term Since { get; private set; }

    /// <summary>
    /// The stream's random identity, which tells it from streams of other clusters. It is unset until this member knows it for certain, and
    /// never changes afterwards.
    /// </summary>
    public StreamIdentity Identity { get; private set; }

    /// <summary>
    /// Set when a forced recovery (a restart of the stream with the survivors of a lost quorum) has excluded this member for good: the
    /// generation that the recovery began, and the peer that reported it. Null while the member takes part.
    /// </summary>
    public (Generation Generation, NodeId By)? FencedBy { get; private set; }

    /// <summary>
    /// The current term, vote, generation and identity as a journal event. Callers change it by <c>with</c>, and persist it.
    /// </summary>
    public TermState TermState => new(Term, VotedFor) { Generation = Generation, Since = Since, Identity = Identity };

    /// <summary>This member's current Raft role. <see cref="RoleTransitions"/> sets it.</summary>
    public Role Role { get; set; }

    /// <summary>The leader of the current term, which may be this member; <see cref="NodeId.None"/> if none is known.</summary>
    public NodeId Leader { get; set; }

    /// <summary>
    /// When the current leader was last heard. A follower refuses votes for a while after that. Meaningless while no leader is known.
    /// </summary>
    public TimeSpan LeaderHeardAt { get; set; }

    /// <summary>
    /// When a leader of any term was last heard, or else when this member started. That leader's read lease relies on this member not
    /// voting for a minimum election timeout afterwards, so a new term does not reset it.
    /// </summary>
    public TimeSpan LeaderContactAt { get; set; }

    /// <summary>The answers in the current round of votes or pre-votes; null unless this member is a candidate or pre-candidate.</summary>
    public VoteTally? Tally { get; set; }

    /// <summary>The state that only a leader has, such as the progress of its peers; null if this member does not lead.</summary>
    public Leadership? Leadership { get; set; }

    /// <summary>The highest index known to be committed.</summary>
    public LogIndex CommitIndex { get; private set; }

    /// <summary>
    /// The highest commit index that a leader has announced, even if this member's log is shorter. The member votes for no candidate whose
    /// log ends before it. Such a candidate could win only if a voter's disk had lost entries that it acknowledged.
    /// </summary>
    public LogIndex KnownCommitted { get; private set; }

    /// <summary>
    /// The highest committed index that was delivered to the runtime for the state machine. It does not exceed this member's durable index,
    /// except on a leader with <see cref="RaftOptions.ApplyBeforeOwnDisk"/>.
    /// </summary>
    public LogIndex DeliveredIndex { get; private set; }

    /// <summary>The last index that the state machine has reported as applied (Raft paper, figure 2: lastApplied).</summary>
    public LogIndex AppliedIndex { get; private set; }

    /// <summary>
    /// The last index at which this log is known to match that of the current term's leader; reset in each new term. A leader never takes
    /// back what it has sent, so these entries cannot be truncated within the term. Acknowledgements never claim more.
    /// </summary>
    public LogIndex MatchedThisTerm { get; private set; }

    /// <summary>The newest snapshot on this member's disk; null when there is none.</summary>
    public SnapshotInfo? Snapshot { get; private set; }

    /// <summary>The sequence number of the newest journal write that was requested, whether it is confirmed or not.</summary>
    public JournalMark LastMark => _lastMark;

    /// <summary>The journal write that holds the current term and vote. No vote or acknowledgement is sent before it is durable.</summary>
    public JournalMark TermMark { get; private set; }

    /// <summary>
    /// The highest index up to which the log may be compacted: a snapshot covers these entries, and the state machine has applied them.
    /// </summary>
    public LogIndex MayForgetUpTo => LogIndex.Min(Snapshot?.Last.Index ?? LogIndex.Zero, AppliedIndex);

    public bool IsLeader => Role == Role.Leader;

    /// <summary>
    /// True while this member must neither vote nor campaign, because it is not an established member yet. It may be a former member that
    /// has lost its journal, and with it the record of its votes, so it casts none before a leader has added it.
    /// </summary>
    /// <remarks>
    /// The cases are, in order: it knows no membership; its log has not reached the start of a forced recovery; peers report that it lost
    /// its journal; it runs on an old copy of its disk; its log has not reached the entry that added it; it would vote before the stream's
    /// founding is stored.
    /// </remarks>
    public bool IsJoining =>
        Membership.Members.IsEmpty
        || Log.Last.Term < Since
        || Loss.Applies
        || Forgotten.Applies
        || IsBeforeItsTenure
        || WouldVoteUnfounded;

    /// <summary>
    /// True while the log has not reached the entry that added this member, or the member does not know yet which entry that is. Earlier
    /// entries may name it as a voter of a former tenure (period of membership), whose votes and acknowledgements it has lost with its
    /// journal. So it neither votes nor campaigns until then.
    /// </summary>
    /// <remarks>
    /// A member is added again only when its removal is committed. So a log that has come to the entry, or has one of a later term, holds
    /// the removal, and no membership of a former tenure is in force in it.
    /// </remarks>
    private bool IsBeforeItsTenure
    {
        get
        {
#if RAFT_MUTANTS
            if (Mutants.Active == Mutant.LostJournalsCount)
            {
                return false;
            }

#endif
            if (Incarnations.Own == 0 || Membership.Recovery is not null)
            {
                return false;
            }

            return Incarnations.OwnTenure is { } tenure ? tenure.IsLaterThan(Log.Last) : Options.Membership.Members.IsEmpty;
        }
    }

    /// <summary>
    /// True after a peer has answered a vote request by saying that this member was removed from the stream. The member then stops
    /// campaigning. The flag is cleared when a leader contacts it.
    /// </summary>
    public bool WasRemoved { get; set; }

    /// <summary>
    /// True if the membership allows this member to lead, which takes a full voter. Learners have no vote, and a log-only member serves no
    /// clients (but see <see cref="IsLogOnlyVoter"/>).
    /// </summary>
    /// <remarks>
    /// A member that loses this right keeps it until that membership entry is committed, because it may be the only one whose log is long
    /// enough to replicate the entry (thesis section 4.2.2, "a server that is not part of its own latest configuration should still start
    /// new elections").
    /// </remarks>
    public bool MayCampaign =>
        Membership.MayLead(Self)
        || (Memberships.CurrentIndex > CommitIndex && Memberships.At(Memberships.CurrentIndex.Previous).Membership.MayLead(Self));

    /// <summary>
    /// True if this member is a witness: it votes and stores the log, but serves no clients. It may hold entries that no full voter has,
    /// if the leader crashed before its own disk had them, and then it refuses all of them its vote. So after a long time without a leader
    /// it may lead as a caretaker, until a full voter is up to date (as in braft, where an elected witness transfers leadership).
    /// </summary>
    public bool IsLogOnlyVoter => !MayCampaign && Membership.IsVoter(Self) && Membership.Find(Self) is { Kind: MemberKind.LogOnly };

    /// <summary>
    /// When this member last stopped leading. A voter that cannot serve clients, and so leads only as a last resort, waits several election
    /// timeouts from then before it campaigns again, so that the other voters can try first.
    /// </summary>
    public TimeSpan LedUntil { get; set; } = TimeSpan.MinValue;

    /// <summary>
    /// Changes options of the running member. <see cref="RaftTuning"/> offers only those that no guarantee to a peer or client depends on.
    /// </summary>
    public void Tune(RaftTuning tuning)
    {
        Options = tuning.ApplyTo(Options);
        Clock.Options = Options;
    }

    /// <summary>True if this leader has heard from the peer within the minimum election timeout, so that it counts as reachable.</summary>
    public bool IsHeard(PeerProgress peer) => Now - peer.LastHeard < Options.ElectionTimeoutMin;

    /// <summary>Begins a step: discards the effects of the previous one, and advances <see cref="Now"/>, which never goes back.</summary>
    public void Begin(TimeSpan now)
    {
        Effects.Clear();
        Now = now > Now ? now : Now;
    }

    /// <summary>Adds an effect to those that the current step returns to the runtime.</summary>
    public void Emit(Effect effect) => Effects.Add(effect);

    /// <summary>Stops all timers of the core, for a member that ceases to take part.</summary>
    public void StopTimers()
    {
        Clock.Stop();
        foreach (RaftTimer timer in Enum.GetValues<RaftTimer>())
        {
            Timers.Stop(timer);
        }
    }

    /// <summary>Sends a message at once. The constraint admits only messages that claim nothing about this member's disk.</summary>
    public void Send<T>(NodeId to, T message)
        where T : PeerMessage, IMayLeaveAtOnce => Effects.Add(Effect.Send.AtOnce(to, message));

    /// <summary>
    /// Sends a vote or an acknowledgement as soon as both the journal write <paramref name="needs"/> and the current term and vote are
    /// durable, so that a crash cannot take back what the message claims.
    /// </summary>
    public void Promise<T>(JournalMark needs, NodeId to, T message)
        where T : PeerMessage, IPromise => Outbox.Hold(needs > TermMark ? needs : TermMark, to, message, Effects);

    /// <summary>
    /// Asks the runtime to write an event to the journal, and applies the event to this state at once. Messages that depend on the write
    /// wait in the <see cref="Outbox"/> until the journal confirms it.
    /// </summary>
    public void Persist(RaftEvent fact)
    {
        _lastMark = _lastMark.Next;
#if RAFT_MUTANTS
        RaftEvent saved = Mutants.Active == Mutant.VoteIsNotSaved && fact is TermState vote ? vote with { VotedFor = NodeId.None } : fact;
        Effects.Add(new Effect.Persist(_lastMark, saved));
#else
        Effects.Add(new Effect.Persist(_lastMark, fact));
#endif
        Apply(fact, _lastMark);
    }

    /// <summary>Replays one event of the journal at the start. It is applied like a new event, but counts as durable already.</summary>
    public void Recover(RaftEvent fact) => Apply(fact, JournalMark.Zero);

    /// <summary>Replays a compaction at the start, together with the membership entries that the journal holds before it.</summary>
    public void Recover(LogCompacted compacted, IReadOnlyList<EntryBatch> memberships)
    {
        _recoveredMemberships = memberships;
        Recover(compacted);
        _recoveredMemberships = [];
    }

    /// <summary>
    /// Ends the replay of the journal: sets the applied and commit indexes from the index that the state machine was restored to.
    /// Everything up to there, and up to the newest snapshot, is known to be committed.
    /// </summary>
    /// <param name="index">The state machine's applied index; null if it is that of the newest snapshot.</param>
    public void EndReplay(LogIndex? index)
    {
        LogIndex snapshot = Snapshot?.Last.Index ?? LogIndex.Zero;
        DeliveredIndex = index ?? snapshot;
        Invariant.That(
            DeliveredIndex >= Log.Base.Index && DeliveredIndex <= Log.Last.Index,
            $"The state machine is restored to index {DeliveredIndex}, but the log holds the entries after {Log.Base} up to {Log.Last}.");
        AppliedIndex = DeliveredIndex;
        _lastIndexAtStart = Log.Last.Index;
        CommitIndex = LogIndex.Max(LogIndex.Max(snapshot, DeliveredIndex), _recoveredCommit);
        Forgotten.OnReplayed();
    }

    /// <summary>
    /// Called when the member starts: adopts the stream's identity if its entry is committed, and delivers the entries that are known to be
    /// committed to the state machine.
    /// </summary>
    public void BeginToApply()
    {
        NoteFirstCommit();
        AdoptIdentity();
        DeliverCommitted();
    }

    /// <summary>
    /// Adopts the stream's identity, learned from the log or from a member. From now on, messages with another identity are rejected. The
    /// identity is persisted, because after a restart the entry that holds it is not known to be committed.
    /// </summary>
    public void PersistIdentity(StreamIdentity identity)
    {
        Persist(TermState with { Identity = identity });
        NoteFirstCommit();
        Effects.Add(new Effect.StreamIdentified(identity));
    }

    /// <summary>
    /// Records that the journal has confirmed all writes up to <paramref name="mark"/>. Releases the messages that waited for them,
    /// delivers committed entries to the state machine, and evicts entries that nobody needs from memory.
    /// </summary>
    public void ConfirmDurable(JournalMark mark)
    {
        Invariant.That(mark <= _lastMark, "The journal confirmed a write that nobody asked for.");
        Log.ConfirmDurable(mark);
        Outbox.Release(mark, Effects);
        DeliverCommitted();
        Log.EvictBefore(FirstIndexNeededInMemory());
    }

    /// <summary>
    /// Returns the first index that the state machine or a reachable peer still needs. Silent peers do not count, because they may stay
    /// away for long. Their entries are read from the journal when they return.
    /// </summary>
    private LogIndex FirstIndexNeededInMemory()
    {
        LogIndex needed = DeliveredIndex.Next;
        if (Leadership is { } leadership)
        {
            foreach (PeerProgress peer in leadership.Peers)
            {
                if (IsHeard(peer))
                {
                    needed = LogIndex.Min(needed, peer.Match.Next);
                }
            }
        }

        return needed;
    }

    /// <summary>
    /// Records a commit index that a leader has announced, whether this log has reached it or not. The member then votes for no candidate
    /// whose log ends before the highest such index.
    /// </summary>
    public void HeardOfCommit(LogIndex commit) => KnownCommitted = LogIndex.Max(KnownCommitted, commit);

    /// <summary>
    /// Records that this log matches the current leader's up to <paramref name="index"/>. The matched index never falls within a term.
    /// </summary>
    public void MatchedUpTo(LogIndex index) => MatchedThisTerm = LogIndex.Max(MatchedThisTerm, index);

    /// <summary>
    /// Raises the commit index (Raft paper section 5.3), and delivers the newly committed entries to the state machine. A lower index is
    /// ignored, and one in a gap of the log (indexes that a restore or forced recovery has skipped) is rounded down to the entry before the
    /// gap.
    /// </summary>
    public void AdvanceCommit(LogIndex commit)
    {
        Invariant.That(commit <= Log.Last.Index, "An index beyond the end of the log was treated as committed.");
        commit = Log.Gaps.EntryUpTo(commit);
        if (commit <= CommitIndex)
        {
            return;
        }

        CommitIndex = commit;
        AdoptIdentity();
        DeliverCommitted();
    }

    /// <summary>
    /// Adopts the stream identity that a log entry holds, once that entry is committed. Until then another leader could replace the entry
    /// and choose a different identity.
    /// </summary>
    private void AdoptIdentity()
    {
        if (!Identity.IsGiven && Memberships.Identified is { Identity.IsGiven: true } given && given.At <= CommitIndex)
        {
            PersistIdentity(given.Identity);
        }
    }

    /// <summary>
    /// Records that the state machine has applied everything up to <paramref name="index"/>, and delivers more committed entries to it if
    /// that has made room.
    /// </summary>
    public void ReportApplied(LogIndex index)
    {
        Invariant.That(
            index >= AppliedIndex && index <= DeliveredIndex,
            $"The state machine reports index {index} as applied; it was at {AppliedIndex} and was given entries up to {DeliveredIndex}.");
        AppliedIndex = index;
        Applying.OnApplied(index);
        DeliverCommitted();
    }

    /// <summary>
    /// Applies a journal event to the state in memory. Both new events and those replayed at the start pass through here.
    /// </summary>
    /// <param name="fact">The event.</param>
    /// <param name="mark">The write that makes the event durable; <see cref="JournalMark.Zero"/> for an event that is replayed.</param>
    private void Apply(RaftEvent fact, JournalMark mark)
    {
        switch (fact)
        {
            case TermState state:
                ApplyTermState(state, mark);
                break;

            case RecoveryForced forced:
                Outbox.Clear();
                Apply(forced.State, mark);
                Apply(new EntriesAppended(forced.Batch), mark);
                break;

            case IncarnationTaken taken:
                Incarnations.Apply(taken, mark);
                AdoptFounding(taken.Founding);
                break;

            case MemberMet met:
                Incarnations.Apply(met, mark);
                break;

            case MemberFenced fenced:
                FencedBy = (fenced.Generation, fenced.By);
                break;

            case EntriesAppended appended:
                ApplyAppend(appended.Batch, mark);
                break;

            case EntriesOnDisk stored:
                Invariant.That(
                    stored.Term <= Term && stored.First > CommitIndex,
                    $"Entries of term {stored.Term} from {stored.First} on would be replayed in term {Term}.");
                Log.AppendStored(stored);
                Memberships.ForgetFrom(stored.First);
                break;

            case LogCompacted compacted:
                ApplyCompaction(compacted, mark);
                break;

            default:
                throw new InvariantViolationException($"The journal holds an event of unknown type {fact.GetType().Name}.");
        }
    }

    /// <summary>
    /// Takes the term, the vote, the stream's identity and its generation (which each forced recovery raises) from a journal event. Asserts
    /// that neither term nor generation goes back, and that a vote does not change within its term.
    /// </summary>
    private void ApplyTermState(TermState state, JournalMark mark)
    {
        Invariant.That(state.Term >= Term, $"Term {state.Term} would follow term {Term}.");
        Invariant.That(
            state.Term > Term || VotedFor.IsNone || VotedFor == state.VotedFor,
            $"In term {Term} the vote of {VotedFor} would become one for {state.VotedFor}.");
        Invariant.That(state.Generation >= Generation, $"Generation {state.Generation} would follow generation {Generation}.");
        if (state.Term > Term || state.Generation > Generation)
        {
            MatchedThisTerm = LogIndex.Zero;
        }

        // Replies need not wait for a write that only repeats the term and vote, for example to store the identity.
        if (state.Term != Term || state.VotedFor != VotedFor || state.Generation != Generation)
        {
            TermMark = mark;
        }

        if (state.Generation > Generation)
        {
            // A forced recovery gives up the committed entries that the survivors lack.
            KnownCommitted = LogIndex.Zero;
            Forgotten.OnNewGeneration();
        }

        Term = state.Term;
        VotedFor = state.VotedFor;
        Generation = state.Generation;
        Since = state.Since;
        Identity = state.Identity.IsGiven ? state.Identity : Identity;
        _recoveredCommit = LogIndex.Max(_recoveredCommit, state.Committed);
    }

    /// <summary>
    /// Appends a batch to the log in memory, replacing any entries from its first index on. Asserts that none of those is committed or
    /// acknowledged. Unless the journal is being replayed, a resulting change of the membership is reported to the runtime.
    /// </summary>
    private void ApplyAppend(EntryBatch batch, JournalMark mark)
    {
        Invariant.That(batch.Term <= Term, $"Entries of term {batch.Term} would be appended in term {Term}.");
        LogIndex lastKept = LogIndex.Max(CommitIndex, MatchedThisTerm);
        Invariant.That(
            batch.FirstIndex > lastKept,
            $"Entries from {batch.FirstIndex} on would go; up to {lastKept} they are committed or acknowledged.");
        Log.Append(batch, mark);
        bool hasMembershipChanged = Memberships.OnAppended(batch);
        if (hasMembershipChanged && mark != JournalMark.Zero)
        {
            Effects.Add(new Effect.MembershipChanged(Membership, Memberships.CurrentIndex));
        }
    }

    /// <summary>
    /// Applies a compaction. If the log holds the new base entry, only the prefix up to it is dropped. If not, as with a snapshot from the
    /// leader, the snapshot replaces the whole log.
    /// </summary>
    private void ApplyCompaction(LogCompacted compacted, JournalMark mark)
    {
        LogIndex snapshotIndex = compacted.Snapshot.Last.Index;
        Invariant.That(
            compacted.Base.Index <= snapshotIndex && snapshotIndex >= (Snapshot?.Last.Index ?? LogIndex.Zero),
            $"A log with {Snapshot} would be compacted to {compacted.Base} with {compacted.Snapshot}.");
        bool isReplay = mark == JournalMark.Zero;
        if (isReplay)
        {
            RestoreFromCompaction(compacted);
        }

        bool replacesLog = compacted.Base.Index > Log.Last.Index || !Log.Matches(compacted.Base);
        if (replacesLog)
        {
            ReplaceLogWithSnapshot(compacted, mark);
        }
        else
        {
            Log.CompactTo(compacted.Base);
        }

        Snapshot = compacted.Snapshot;
        if (isReplay || replacesLog)
        {
            Memberships.StartFrom(compacted.Snapshot, _recoveredMemberships);
        }
        else
        {
            Memberships.ForgetBefore(snapshotIndex);
        }

        Incarnations.ForgetAllBut(Memberships, Self);
        if (replacesLog && !isReplay)
        {
            Effects.Add(new Effect.MembershipChanged(Membership, Memberships.CurrentIndex));
        }
    }

    /// <summary>
    /// Restores the term, the vote, the incarnation IDs (which identify the members' journals) and the record of the founding members from
    /// a compaction that is replayed at the start. The event repeats them, because the earlier events that held them may have been deleted.
    /// </summary>
    private void RestoreFromCompaction(LogCompacted compacted)
    {
        Term = compacted.State.Term;
        VotedFor = compacted.State.VotedFor;
        Generation = compacted.State.Generation;
        Since = compacted.State.Since;
        Identity = compacted.State.Identity;
        Incarnations.Restore(compacted);
        AdoptFounding(compacted.Founding);
    }

    /// <summary>
    /// Discards the whole log in favor of a snapshot that is beyond everything committed or acknowledged here. The state machine restores
    /// the snapshot once the write <paramref name="mark"/> is durable.
    /// </summary>
    private void ReplaceLogWithSnapshot(LogCompacted compacted, JournalMark mark)
    {
        LogIndex last = compacted.Snapshot.Last.Index;
        LogIndex lastKept = LogIndex.Max(CommitIndex, MatchedThisTerm);
        Invariant.That(
            compacted.Base == compacted.Snapshot.Last && last > lastKept,
            $"{compacted.Snapshot} would replace a log that is committed or acknowledged up to {lastKept}.");
        Log.Reset(compacted.Base, mark);
        CommitIndex = last;
        _toRestore = (mark, compacted.Snapshot);
    }
}
