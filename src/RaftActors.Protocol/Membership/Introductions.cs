using System.Collections.Immutable;

namespace RaftActors.Protocol;

/// <summary>
/// Keeps a member that has lost its journal, and with it its votes and acknowledgements, from taking part as if nothing had happened. Each
/// member generates an incarnation ID when it starts with an empty journal, and sends it with every message. The others store the first ID
/// that they see, and refuse votes and acknowledgements with any other, until the member is removed and added again.
/// </summary>
/// <remarks>
/// A recorded ID belongs to one tenure of a member: its period of membership since the entry that added it
/// (<see cref="StreamMembership.JoinedAt"/>). So no ID is forgotten when a membership change is rolled back, and a member that has missed a
/// change does not insist on an outdated ID. In a founder's first tenure no older message can arrive, so the first message counts. In a
/// later tenure a message of the former one may still be on its way, so the member is asked, and only its answer counts.
/// </remarks>
internal sealed class Introductions
{
    /// <summary>
    /// The most messages in <see cref="_held"/>; further ones are dropped, and the protocol repeats them. It also bounds the open questions
    /// to nodes that are not members.
    /// </summary>
    private const int MaxHeld = 64;

    private readonly RaftState _state;

    /// <summary>Lets a leader stop replicating to a member that has lost its journal.</summary>
    private readonly LeaderReplication _leader;

    /// <summary>Lets a leader heal a member that has lost its journal, by removing it and adding it again.</summary>
    private readonly DiskHealing _healing;

    /// <summary>
    /// For each node that was asked to introduce itself and whose answer is not recorded yet: the entry that had added it then, the
    /// question's number, which the answer must repeat, and when the question was last sent.
    /// </summary>
    private readonly Dictionary<NodeId, (EntryId Joined, ulong Context, TimeSpan At)> _openQuestions = [];

    /// <summary>
    /// For each peer that was refused because it has lost its journal: the new incarnation ID (the identifier of its present journal) for
    /// which that was last reported. It keeps the refusal from being reported with every message.
    /// </summary>
    private readonly Dictionary<NodeId, ulong> _reportedRefusals = [];

    /// <summary>
    /// Votes and acknowledgements that wait until their sender's incarnation ID is on this member's disk, oldest first. If they counted
    /// earlier, a crash could make this member forget whose disk it has relied on.
    /// </summary>
    private readonly Queue<RaftInput.Received> _held = new();

    /// <summary>
    /// The number of the latest request to a peer to introduce itself. The answer must repeat it, which proves that it is no delayed
    /// message from a disk that the peer has lost since. It starts at a value drawn from the member's random seed, and rises with each new
    /// question.
    /// </summary>
    private ulong _lastContext;

    /// <summary>
    /// True once this member has reported to the runtime that it has lost its journal, so that it reports that only once after each start.
    /// </summary>
    private bool _hasReportedLoss;

    /// <summary>
    /// Creates the component for one member. The numbers of its questions to peers start at a random value, so that a late answer to a
    /// question from before a restart matches none of them.
    /// </summary>
    public Introductions(RaftState state, LeaderReplication leader, DiskHealing healing)
    {
        _state = state;
        _leader = leader;
        _healing = healing;
        _lastContext = new SeededRandom((state.Options.RandomSeed * 0x9E3779B97F4A7C15) ^ state.Self.Value).Next() | 1;
    }

    /// <summary>What happens to a message after its sender's incarnation ID has been checked.</summary>
    private enum Verdict
    {
        /// <summary>The message is processed now.</summary>
        Admitted,

        /// <summary>The message waits until its sender's incarnation ID is known and durable.</summary>
        Held,

        /// <summary>The message is dropped.</summary>
        Refused,
    }

    /// <summary>
    /// The incarnation IDs that this member has stored: its own, and those of its peers. Such an ID is generated for an empty journal, so a
    /// changed one shows that a member has lost its journal.
    /// </summary>
    private KnownIncarnations Known => _state.Incarnations;

    /// <summary>
    /// True while this member is refused for a lost journal and waits to be healed automatically (removed and added again by the leader).
    /// Its introductions then carry its former incarnation ID, because the leader may know only the new one, and would see nothing to heal.
    /// </summary>
    private bool ReportsLoss => _state.Options.HealsEmptyDisks && _state.Loss.IsRefused;

    /// <summary>
    /// Called when the member starts. Stores an incarnation ID, by which peers recognize this journal, if it has none yet. Also stores the
    /// founding record (the membership that this member's history begins with), if one is given.
    /// </summary>
    /// <param name="founding">A founding record to store with it; null for none.</param>
    public void Begin(Founding? founding)
    {
        if (Known.Own == 0)
        {
            bool isOfOldJournal = _state.Log.Last != EntryId.Zero;
            _state.Persist(new IncarnationTaken(_state.Options.Incarnation) { Founding = founding });
            if (isOfOldJournal)
            {
                // A journal from before incarnations lost nothing.
                _state.Persist(new MemberMet(_state.Self, _state.Membership.JoinedAt(_state.Self), _state.Options.Incarnation));
            }
        }
        else if (founding is not null)
        {
            _state.Persist(new IncarnationTaken(Known.Own) { Founding = founding });
        }
    }

    /// <summary>
    /// True while this member's own incarnation ID, which identifies its journal, is durable, and so is its founding record if it has
    /// written one. The member sends nothing before, because no peer may learn an ID that a crash could take back.
    /// </summary>
    public bool MaySpeak => Known.OwnMark <= _state.Outbox.Durable;

    /// <summary>
    /// Checks by its incarnation ID that a message's sender still has the journal that this member knows it by. A vote or acknowledgement
    /// is kept for <see cref="Release"/> while the sender's ID is not on disk yet, unless too many wait.
    /// </summary>
    /// <returns>True if the message may be processed now; false if it was held or refused.</returns>
    public bool Admits(RaftInput.Received received)
    {
        Verdict verdict = CheckIncarnation(received);
        if (verdict == Verdict.Held && _held.Count < MaxHeld)
        {
            _held.Enqueue(received);
        }

        return verdict == Verdict.Admitted;
    }

    /// <summary>
    /// Checks the held messages again after a journal write has become durable, which may have stored their sender's incarnation ID.
    /// </summary>
    /// <param name="handle">Processes each message that is admitted now.</param>
    public void Release(Action<RaftInput.Received> handle)
    {
        for (int i = _held.Count; i > 0; i--)
        {
            RaftInput.Received received = _held.Dequeue();
            if (Admits(received))
            {
                handle(received);
            }
        }
    }

    /// <summary>
    /// Processes an introduction: records the incarnation IDs of its sender and of the members that it lists, learns what the sender knows
    /// about this member, and answers if it was asked to.
    /// </summary>
    public void OnIntroduction(RaftInput.Received received, Introduction message)
    {
        StreamMembership membership = _state.Membership;
        if (received.Incarnation != 0 && !message.Asks && membership.Find(received.From) is not null)
        {
            OnAnswer(received, message, membership.JoinedAt(received.From));
        }

        foreach (MemberMet met in message.Known)
        {
            if (met.Member == _state.Self)
            {
                OnOwnIncarnationReported(received.From, met);
            }
            else if (membership.Find(met.Member) is not null && membership.JoinedAt(met.Member) == met.Joined)
            {
                RecordIncarnation(met.Member, met.Joined, met.Incarnation);
                CorrectIfReportedLost(received, met);
            }
        }

        Answer(received);
    }

    /// <summary>
    /// Answers a peer that has asked this member to introduce itself, without believing anything that the peer's message says. It does
    /// nothing for any other message.
    /// </summary>
    public void Answer(RaftInput.Received received)
    {
        if (received.Message is Introduction { Asks: true } question)
        {
            SendIntroduction(received.From, question.Context, asks: false);
        }
    }

    /// <summary>True if the introduction answers this member's open question, and so was sent after that was first asked.</summary>
    public bool IsAnswer(NodeId from, Introduction message) =>
        !message.Asks && _openQuestions.TryGetValue(from, out var asked) && asked.Context == message.Context;

    /// <summary>Forgets the open question to a node, so that no answer to it counts, and the next question has a new number.</summary>
    public void DropQuestion(NodeId peer) => _openQuestions.Remove(peer);

    /// <summary>
    /// Asks every member and configured node to introduce itself, at once, even if an earlier question is open. It is called when this
    /// member has a new founding record (the membership that its history begins with), which the questions carry.
    /// </summary>
    public void AskAllAgain()
    {
        _openQuestions.Clear();
        foreach (NodeId peer in _state.Membership.Peers(_state.Self).Union(_state.Configured.Peers(_state.Self)))
        {
            Ask(peer);
        }
    }

    /// <summary>
    /// Asks the members whose incarnation ID is not known yet to introduce themselves, so that all IDs are known before a disk is lost. All
    /// members are asked while this one does not know the entry that added it, or the stream's identity. Nobody is asked until this
    /// member's own ID is durable. It runs at the start and at each election timeout.
    /// </summary>
    public void AskStrangers()
    {
        if (Known.Own == 0 || !MaySpeak)
        {
            return;
        }

        foreach (NodeId peer in _state.Membership.Peers(_state.Self))
        {
            if (Known.Find(peer, _state.Membership.JoinedAt(peer)) is null || AwaitsOwnTenure || AwaitsStreamIdentity)
            {
                Ask(peer);
            }
        }
    }

    /// <summary>
    /// Lets a member that has joined learn from its own log which entry has added it (its tenure). The entry that makes it a voter names
    /// its incarnation ID, so this works even if all peers that could tell it have left the stream.
    /// </summary>
    public void ReadOwnTenure()
    {
        if (Known.Own == 0 || !AwaitsOwnTenure)
        {
            return;
        }

        MemberTenure tenure = _state.Membership.TenureOf(_state.Self);
        if (tenure.Incarnation == Known.Own)
        {
            _state.Persist(new MemberMet(_state.Self, tenure.Joined, Known.Own));
        }
    }

    /// <summary>
    /// True while this member, which was started to join, does not know which entry has added it. It keeps asking its peers, because a
    /// single message that tells it may be lost.
    /// </summary>
    private bool AwaitsOwnTenure => Known.OwnTenure is null && _state.Options.Membership.Members.IsEmpty;

    /// <summary>
    /// True while this member knows neither the stream's identity nor a leader. It keeps asking its peers, because it accepts an unknown
    /// leader only after a known member has told it the identity.
    /// </summary>
    private bool AwaitsStreamIdentity => !_state.Identity.IsGiven && _state.Leader.IsNone;

    /// <summary>
    /// Decides about a message by its sender's incarnation ID. A vote or acknowledgement counts only if that ID is the one that is durably
    /// recorded for the sender: it is held while the record is missing, and refused if the ID differs, since the sender has then lost its
    /// journal.
    /// </summary>
    private Verdict CheckIncarnation(RaftInput.Received received)
    {
        NodeId from = received.From;
        StreamMembership membership = _state.Membership;
        if (_state.Loss.Applies && Known.OwnTenure is null && received.Incarnation != 0
            && received.Message is InstallSnapshot or AppendEntries { Batches.Count: > 0 })
        {
            // The log stays empty until the new tenure is stored. After a restart, only that record keeps this member from campaigning
            // with the first part of the log, in which it is still a voter.
            Ask(from);
            return Verdict.Refused;
        }

        if (ReportsLoss && received.Incarnation != 0 && received.Message is AppendEntries)
        {
            // The question tells the leader this member's former incarnation ID.
            Ask(from);
        }

        if (received.Incarnation == 0 || received.Message is Introduction || membership.Find(from) is null)
        {
            return Verdict.Admitted;
        }

#if RAFT_MUTANTS
        if (Mutants.Active == Mutant.LostJournalsCount)
        {
            return Verdict.Admitted;
        }

#endif
        EntryId joined = membership.JoinedAt(from);
        bool isPromise = received.Message is RequestVoteReply or AppendEntriesReply or InstallSnapshotReply;
        if (Known.Find(from, joined) is not { } known)
        {
            if (joined != EntryId.Zero)
            {
                Ask(from);
                return isPromise ? Verdict.Held : Verdict.Admitted;
            }

            RecordIncarnation(from, joined, received.Incarnation);
            known = (received.Incarnation, _state.LastMark);
        }

        if (known.Incarnation == received.Incarnation)
        {
            if (_state.Leadership?.Find(from) is { IsAnotherIncarnation: true } back)
            {
                back.IsAnotherIncarnation = false;
                back.OtherDisk = null;
            }

            return isPromise && known.Mark > _state.Outbox.Durable ? Verdict.Held : Verdict.Admitted;
        }

        // The sender has another ID than the recorded one. A leader was elected by others, so this member may have missed that it was
        // removed and added again. The same holds for a candidate whose log has a later tenure of it than this member's log.
        bool mayHaveRejoined = received.Message switch
        {
            RequestVote request => request.Joined.Index > joined.Index,
            ReadIndexRequest => false,
            _ => !isPromise,
        };
        if (!mayHaveRejoined)
        {
            Refuse(received, known.Incarnation);
        }

        return mayHaveRejoined ? Verdict.Admitted : Verdict.Refused;
    }

    /// <summary>
    /// Records the sender's incarnation ID if its introduction answers the open question for its current tenure: the period of membership
    /// that began with the entry <paramref name="joined"/>. Only such an answer cannot be a delayed message from an earlier disk.
    /// </summary>
    private void OnAnswer(RaftInput.Received received, Introduction answer, EntryId joined)
    {
        NodeId from = received.From;
        if (!_openQuestions.TryGetValue(from, out var asked) || asked.Context != answer.Context || asked.Joined != joined)
        {
            return;
        }

        _openQuestions.Remove(from);
        RecordIncarnation(from, joined, received.Incarnation);
        if (joined != EntryId.Zero)
        {
            // A member that has joined needs to learn which entry has added it.
            SendIntroduction(from, 0, asks: false);
        }
    }

    /// <summary>
    /// Handles the incarnation ID under which a peer knows this member. Its own ID tells the member which entry has added it. Another ID
    /// means that it has taken part with a journal that is now lost.
    /// </summary>
    private void OnOwnIncarnationReported(NodeId from, MemberMet met)
    {
        if (Known.Own == 0)
        {
            return;
        }

        if (met.Incarnation != Known.Own)
        {
            OnOwnLossReported(from, met);
        }
        else if (Known.OwnTenure is not { } tenure || met.Joined.IsLaterThan(tenure))
        {
            _state.Persist(met);
        }
    }

    /// <summary>
    /// Stores a member's incarnation ID, which identifies its journal, for the period of membership that began with the entry
    /// <paramref name="joined"/>, unless one is stored already: the first ID counts.
    /// </summary>
    private void RecordIncarnation(NodeId member, EntryId joined, ulong incarnation)
    {
        if (incarnation != 0 && Known.Find(member, joined) is null)
        {
            // The membership knows better than the first answer, which may come from a disk that was replaced.
            ulong recorded = _state.Membership.TenureOf(member).Incarnation;
            _state.Persist(new MemberMet(member, joined, recorded != 0 ? recorded : incarnation));
        }
    }

    /// <summary>
    /// Handles a report from one of the stream's original members that others know it by another incarnation ID (an earlier journal) than
    /// this leader does. The leader adopts their record, so that it refuses that member's present disk too, and heals it: removes it and
    /// adds it again. Nobody can tell which disk came first, so a member that does not lead, or has healing turned off, keeps its record.
    /// </summary>
    private void CorrectIfReportedLost(RaftInput.Received received, MemberMet former)
    {
        if (_state.Leadership is not { } leadership || !_state.Options.HealsEmptyDisks)
        {
            return;
        }

        bool reportsOwnLoss = former.Member == received.From && former.Joined == EntryId.Zero && former.Incarnation != received.Incarnation;
        if (reportsOwnLoss && Known.Find(former.Member, former.Joined)?.Incarnation == received.Incarnation)
        {
            _state.Persist(former);
            _leader.Quiescence.OnActivity(leadership);
        }
    }

    /// <summary>
    /// Handles a message from a member whose incarnation ID is not the <paramref name="known"/> one, so that it has lost its journal. A
    /// leader stops replicating to it and may begin to heal it. The refusal is reported once, and an introduction tells the sender of its
    /// loss.
    /// </summary>
    private void Refuse(RaftInput.Received received, ulong known)
    {
        NodeId from = received.From;
        ulong met = received.Incarnation;
        if (_state.Leadership?.Find(from) is { } peer)
        {
            _leader.StopReplicating(peer);
            _healing.OnRefused(peer, received);
        }

        if (_reportedRefusals.GetValueOrDefault(from) != met)
        {
            _reportedRefusals[from] = met;
            _state.Emit(new Effect.IncarnationRefused(from, known, met));
        }

        SendIntroduction(from, 0, asks: false);
    }

    /// <summary>
    /// Notes that a peer knows this member under another incarnation ID, which means that this member has lost its journal. If it is
    /// refused for that, it reports the loss, once in each run.
    /// </summary>
    private void OnOwnLossReported(NodeId by, MemberMet known)
    {
#if RAFT_MUTANTS
        if (Mutants.Active == Mutant.LostJournalsCount)
        {
            return;
        }

#endif
        _state.Loss.Hear(known);
        if (!_hasReportedLoss && _state.Loss.IsRefused)
        {
            _hasReportedLoss = true;
            _state.Emit(new Effect.JournalWasLost(by, known.Incarnation));
            if (ReportsLoss && !_state.Leader.IsNone && _state.Leader != _state.Self)
            {
                // The leader of an idle stream sends no heartbeats, so it is told of the loss at once.
                SendIntroduction(_state.Leader, 0, asks: false);
            }
        }
    }

    /// <summary>
    /// Asks a node to introduce itself: to send its incarnation ID, which identifies its journal, and what it knows of the stream. An
    /// unanswered question is repeated with the same number, at most once in a heartbeat interval.
    /// </summary>
    public void Ask(NodeId peer)
    {
        if (_openQuestions.Count >= MaxHeld + _state.Membership.Members.Length)
        {
            // Nodes that are no members are asked too, and nothing else removes them.
            _openQuestions.Clear();
        }

        EntryId joined = _state.Membership.JoinedAt(peer);
        bool isOpen = _openQuestions.TryGetValue(peer, out var asked) && asked.Joined == joined;
        if (isOpen && _state.Now - asked.At < _state.Options.HeartbeatInterval)
        {
            return;
        }

        if (!isOpen)
        {
            _lastContext++;
        }

        ulong context = isOpen ? asked.Context : _lastContext;
        _openQuestions[peer] = (joined, context, _state.Now);
        SendIntroduction(peer, context, asks: true);
    }

    /// <summary>
    /// Sends a node an introduction with the incarnation IDs that this member knows, its membership and its founding record. The
    /// <paramref name="context"/> is the number of the question that is asked or answered, or 0 for an unsolicited one.
    /// </summary>
    private void SendIntroduction(NodeId to, ulong context, bool asks)
    {
        StreamMembership membership = _state.Membership;
        ImmutableArray<MemberMet>.Builder known = ImmutableArray.CreateBuilder<MemberMet>();
        foreach (NodeId peer in membership.Peers(_state.Self))
        {
            EntryId joined = membership.JoinedAt(peer);
            if (Known.Find(peer, joined) is { } one)
            {
                known.Add(new MemberMet(peer, joined, one.Incarnation));
            }
        }

        if (ReportsLoss)
        {
            known.Add(_state.Loss.Former!);
        }

        Introduction introduction = new(_state.Term, context, asks, known.ToImmutable())
        {
            Membership = membership,
            Founding = _state.Founding,
            LogIdentity = _state.LogIdentity,
        };
        if (_state.IsUnfounded)
        {
            RaftOptions options = _state.Options;
            introduction = introduction with { ComparesFiles = true, DefersFounding = options.DefersFounding, File = options.FoundingFile };
        }

        if (_state.IsUnfounded && _state.Options.VetoesFounding)
        {
            // Without a list, nobody counts this node as a founder.
            introduction = introduction with { Membership = StreamMembership.Empty, VetoesFounding = true };
        }

        _state.Send(to, introduction);
    }
}
