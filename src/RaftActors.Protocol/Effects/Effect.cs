namespace RaftActors.Protocol;

/// <summary>
/// An instruction from the core to the runtime that drives it, to be carried out in the order given. An effect that depends on a journal
/// write is not returned before that write is durable (<see cref="DurableOutbox"/>), so whatever <see cref="RaftCore.Step"/> returns may be
/// done at once.
/// </summary>
internal abstract partial record Effect
{
    /// <summary>Keeps other assemblies from adding kinds of effects.</summary>
    private protected Effect()
    {
    }

    /// <summary>
    /// Tells the runtime to write an event to the journal, and to report <see cref="RaftInput.Durable"/> when it is on disk. If the write
    /// fails, the member must stop.
    /// </summary>
    /// <param name="Mark">The number of this write, one more than that of the previous.</param>
    /// <param name="Event">What to write.</param>
    public sealed record Persist(JournalMark Mark, RaftEvent Event) : Effect;

    /// <summary>Tells the runtime to send a message to a peer. Loss, duplication and reordering are allowed.</summary>
    public sealed record Send : Effect
    {
        /// <summary>
        /// Private, so that a message can be sent only through <see cref="AtOnce"/> or <see cref="Promised"/>, which enforce the rule about
        /// durability.
        /// </summary>
        private Send(NodeId to, PeerMessage message)
        {
            To = to;
            Message = message;
        }

        /// <summary>The peer to send the message to.</summary>
        public NodeId To { get; }

        /// <summary>The message to send.</summary>
        public PeerMessage Message { get; }

        /// <summary>
        /// Creates the effect for a message that claims nothing about this member's disk. The constraint excludes votes and
        /// acknowledgements, which go through the <see cref="DurableOutbox"/>.
        /// </summary>
        internal static Send AtOnce<T>(NodeId to, T message)
            where T : PeerMessage, IMayLeaveAtOnce => new(to, message);

        /// <summary>
        /// Creates the effect for a vote or an acknowledgement. The <paramref name="pass"/> from the <see cref="DurableOutbox"/> proves
        /// that the journal has confirmed the write that the message depends on; if it has not, this method throws.
        /// </summary>
        internal static Send Promised(DurableOutbox.Pass pass, NodeId to, PeerMessage message)
        {
            pass.Check();
            return new Send(to, message);
        }
    }

    /// <summary>
    /// Tells the runtime to send a vote request to <paramref name="Peers"/>, and to repeat it to those that do not answer, until
    /// <see cref="EndVoteRound"/> or a newer round. For a real vote it is returned only when the candidate's own vote is on disk.
    /// </summary>
    /// <param name="Request">What to send.</param>
    /// <param name="Peers">Every other voter.</param>
    public sealed record BeginVoteRound(RequestVote Request, IReadOnlyList<NodeId> Peers) : Effect;

    /// <summary>Tells the runtime to stop repeating vote requests, because the round is over.</summary>
    public sealed record EndVoteRound : Effect;

    /// <summary>
    /// Tells the runtime to start or restart a timer, and to report <see cref="RaftInput.TimerElapsed"/> with the same generation when it
    /// elapses.
    /// </summary>
    /// <param name="Timer">Which one; each exists once.</param>
    /// <param name="Generation">The number of this start of the timer, by which the core ignores late ticks of an earlier start.</param>
    /// <param name="After">How long from now.</param>
    public sealed record StartTimer(RaftTimer Timer, long Generation, TimeSpan After) : Effect;

    /// <summary>Tells the runtime to cancel a timer.</summary>
    /// <param name="Timer">Which one.</param>
    public sealed record StopTimer(RaftTimer Timer) : Effect;

    /// <summary>
    /// Tells the runtime to pass committed entries to the state machine, in order. More follow as the state machine reports progress
    /// (<see cref="RaftInput.Applied"/>). <paramref name="First"/> may lie inside the first batch, and <paramref name="Last"/> inside the
    /// last.
    /// </summary>
    /// <param name="First">The first newly committed index.</param>
    /// <param name="Last">The last of them.</param>
    /// <param name="Batches">The batches that hold them.</param>
    public sealed record Commit(LogIndex First, LogIndex Last, IReadOnlyList<EntryBatch> Batches) : Effect;

    /// <summary>
    /// Tells the runtime to read entries that are no longer in memory from the journal. It must answer exactly once, with
    /// <see cref="RaftInput.EntriesRead"/> or <see cref="RaftInput.EntriesUnreadable"/>. It must not return entries that were replaced
    /// later; the core checks that.
    /// </summary>
    /// <param name="Ticket">The core's number for this read, which the answer repeats.</param>
    /// <param name="For">The peer that lacks them; none for this member's own state machine.</param>
    /// <param name="First">The first index.</param>
    /// <param name="Last">The last index. Fewer entries are an answer too.</param>
    /// <param name="MaxBytes">The maximum size of the batches; at least one batch is returned.</param>
    public sealed record ReadEntries(long Ticket, NodeId For, LogIndex First, LogIndex Last, long MaxBytes) : Effect;

    /// <summary>Reports that this member's role, term or known leader has changed.</summary>
    /// <param name="Role">The role now.</param>
    /// <param name="Term">The term now.</param>
    /// <param name="Leader">The leader of that term, if known.</param>
    /// <param name="Reason">The reason, for the log.</param>
    public sealed record RoleChanged(Role Role, Term Term, NodeId Leader, string Reason) : Effect;

    /// <summary>A proposal was appended to the log. It is not committed yet.</summary>
    /// <param name="Ticket">The runtime's number for the request, from <see cref="RaftInput.Propose"/>.</param>
    /// <param name="First">The id of its first entry; the others follow.</param>
    /// <param name="Count">How many entries.</param>
    public sealed record ProposalAccepted(long Ticket, EntryId First, int Count) : Effect;

    /// <summary>Reports that a proposal was not appended, so the client may safely propose it again.</summary>
    /// <param name="Ticket">The runtime's number for the request, from <see cref="RaftInput.Propose"/>.</param>
    /// <param name="Refusal">The reason.</param>
    /// <param name="Leader">The leader, if known.</param>
    /// <param name="Reason">
    /// For an overload, a text that names the limit; null for the limit on uncommitted entries, and for other refusals.
    /// </param>
    public sealed record ProposalRefused(long Ticket, ProposalRefusal Refusal, NodeId Leader, string? Reason = null) : Effect;

    /// <summary>The outcome of a request to pause replication to a peer.</summary>
    /// <param name="Ticket">The runtime's number for the request, from <see cref="RaftInput.PauseReplication"/>.</param>
    /// <param name="Outcome">The outcome.</param>
    /// <param name="Leader">The leader, if known.</param>
    public sealed record PauseAnswered(long Ticket, PauseOutcome Outcome, NodeId Leader) : Effect;

    /// <summary>
    /// Reports that another membership is in force, because a membership entry was appended, or an uncommitted one was truncated.
    /// </summary>
    /// <param name="Membership">The new membership.</param>
    /// <param name="Index">The index of the membership entry; 0 when it is the membership of the first start.</param>
    public sealed record MembershipChanged(StreamMembership Membership, LogIndex Index) : Effect;

    /// <summary>A membership change is complete and committed.</summary>
    /// <param name="Ticket">The runtime's number for the request, from <see cref="RaftInput.ChangeMembership"/>.</param>
    /// <param name="Membership">The new membership.</param>
    /// <param name="Index">The index of the membership entry.</param>
    public sealed record ChangeAccepted(long Ticket, StreamMembership Membership, LogIndex Index) : Effect;

    /// <summary>A membership change did not take place; with <see cref="ChangeRefusal.LeadershipLost"/> it still may.</summary>
    /// <param name="Ticket">The runtime's number for the request, from <see cref="RaftInput.ChangeMembership"/>.</param>
    /// <param name="Refusal">The reason.</param>
    /// <param name="Reason">The reason, as text.</param>
    /// <param name="Leader">The leader, if known.</param>
    public sealed record ChangeRefused(long Ticket, ChangeRefusal Refusal, string Reason, NodeId Leader) : Effect;

    /// <summary>A leadership transfer is over.</summary>
    /// <param name="Ticket">
    /// The runtime's number for the request, from <see cref="RaftInput.TransferLeadership"/>; 0 for a transfer that the leader began
    /// itself.
    /// </param>
    /// <param name="Outcome">The outcome.</param>
    /// <param name="Target">The member that was to lead; none if no target was chosen.</param>
    public sealed record TransferEnded(long Ticket, TransferOutcome Outcome, NodeId Target) : Effect;

    /// <summary>
    /// Reports that the reads of this ticket are confirmed. They are linearizable once the state machine has applied
    /// <paramref name="Index"/>.
    /// </summary>
    /// <param name="Ticket">The runtime's number for a batch of reads, from <see cref="RaftInput.ReadIndex"/>.</param>
    /// <param name="Index">The index to wait for.</param>
    public sealed record ReadReady(long Ticket, LogIndex Index) : Effect;

    /// <summary>Reads of this ticket cannot be confirmed now; the client may ask again.</summary>
    /// <param name="Ticket">The runtime's number for a batch of reads, from <see cref="RaftInput.ReadIndex"/>.</param>
    /// <param name="Leader">The leader, if known.</param>
    /// <param name="Reason">The reason, as text.</param>
    public sealed record ReadRefused(long Ticket, NodeId Leader, string Reason) : Effect;
}

/// <summary>The outcome of a leadership transfer.</summary>
public enum TransferOutcome : byte
{
    /// <summary>This member no longer leads. The new leader will be known soon, and need not be the target.</summary>
    HandedOver = 0,

    /// <summary>The transfer timed out; this member remains the leader.</summary>
    TimedOut = 1,

    /// <summary>This member does not lead.</summary>
    NotLeader = 2,

    /// <summary>The target cannot lead, or nobody else can.</summary>
    NoTarget = 3,

    /// <summary>Another transfer is in progress.</summary>
    Busy = 4,

    /// <summary>The target leads already.</summary>
    LeadsAlready = 5,
}

/// <summary>The outcome of a request to pause replication to a peer.</summary>
public enum PauseOutcome : byte
{
    /// <summary>The peer gets no entries until the time is up.</summary>
    Paused = 0,

    /// <summary>The peer gets entries again.</summary>
    Resumed = 1,

    /// <summary>This member does not lead.</summary>
    NotLeader = 2,

    /// <summary>There is no such peer.</summary>
    UnknownPeer = 3,

    /// <summary>The time is negative or longer than allowed.</summary>
    BadDuration = 4,
}

/// <summary>Why a proposal was certainly not accepted.</summary>
internal enum ProposalRefusal : byte
{
    /// <summary>This member does not lead.</summary>
    NotLeader = 0,

    /// <summary>Too much is waiting for commitment already.</summary>
    Overloaded = 1,

    /// <summary>The term is not the one that the proposer expected.</summary>
    TermChanged = 2,

    /// <summary>The leader is transferring leadership.</summary>
    Transferring = 3,
}
