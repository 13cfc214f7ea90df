namespace RaftActors.Protocol;

/// <summary>
/// An event that the runtime passes to <see cref="RaftCore.Step"/>: a message, a timer, a request or a confirmation. A core changes in no
/// other way.
/// </summary>
internal abstract partial record RaftInput
{
    /// <summary>Starts the member, once: it becomes a follower and starts its election timer.</summary>
    public sealed record Start : RaftInput;

    /// <summary>A peer's message arrived.</summary>
    /// <param name="From">Who sent it.</param>
    /// <param name="Message">What it says.</param>
    public sealed record Received(NodeId From, PeerMessage Message) : RaftInput
    {
        /// <summary>
        /// The sender's incarnation ID, which changes if it loses its journal (<see cref="RaftOptions.Incarnation"/>); 0 if unknown.
        /// </summary>
        public ulong Incarnation { get; init; }

        /// <summary>
        /// The generation of the stream that the sender belonged to when it sent the message. A forced recovery after the loss of a
        /// majority begins a new one, and members of different generations ignore each other.
        /// </summary>
        public Generation Generation { get; init; }

        /// <summary>
        /// The random identity of the stream that the sender belongs to, as far as it knows. It exposes messages from another cluster.
        /// </summary>
        public StreamIdentity Identity { get; init; }
    }

    /// <summary>Reports that a timer has elapsed which <see cref="Effect.StartTimer"/> had started.</summary>
    /// <param name="Timer">Which one.</param>
    /// <param name="Generation">The number of the timer's start, from the effect. A tick of an earlier start is ignored.</param>
    public sealed record TimerElapsed(RaftTimer Timer, long Generation) : RaftInput;

    /// <summary>
    /// Asks the leader to append entries of clients to the log, as one batch. Answered by <see cref="Effect.ProposalAccepted"/> or
    /// <see cref="Effect.ProposalRefused"/>.
    /// </summary>
    /// <param name="Ticket">The runtime's own number for this submission; comes back in the answering effect.</param>
    /// <param name="Entries">What to append, in order.</param>
    /// <param name="ExpectedTerm">When not zero: refuse unless the current term is this one (braft: Task.expected_term).</param>
    public sealed record Propose(long Ticket, IReadOnlyList<ProposedEntry> Entries, Term ExpectedTerm = default) : RaftInput;

    /// <summary>The journal confirmed all writes up to and including <paramref name="Mark"/>.</summary>
    /// <param name="Mark">The newest confirmed write.</param>
    public sealed record Durable(JournalMark Mark) : RaftInput;

    /// <summary>
    /// Asks for the index at which a read is linearizable. Answered by <see cref="Effect.ReadReady"/> or <see cref="Effect.ReadRefused"/>.
    /// </summary>
    /// <param name="Ticket">The runtime's own number for this batch of reads.</param>
    public sealed record ReadIndex(long Ticket) : RaftInput
    {
        /// <summary>
        /// True if a leader with a valid lease may answer at once, without asking a quorum (<see cref="RaftOptions.LeaseReads"/>).
        /// </summary>
        public bool Lease { get; init; }
    }

    /// <summary>A peer cannot be reached or its replicator restarted: what was in flight to it is lost.</summary>
    /// <param name="Peer">The peer.</param>
    public sealed record PeerUnreachable(NodeId Peer) : RaftInput
    {
        /// <summary>
        /// True if the peer's process seems to have ended. If it was the leader, its followers campaign without waiting for a timeout.
        /// Safety does not depend on this hint.
        /// </summary>
        public bool IsDown { get; init; }
    }

    /// <summary>The state machine has applied everything up to <paramref name="Index"/>.</summary>
    /// <param name="Index">The applied index; never goes back.</param>
    public sealed record Applied(LogIndex Index) : RaftInput
    {
        /// <summary>
        /// True if the state machine cannot continue before a later entry is committed, such as the decision to skip a command. The
        /// follower then accepts entries even if its backlog is full.
        /// </summary>
        internal bool AwaitsLog { get; init; }
    }

    /// <summary>
    /// Lets a leader send the commit index to idle peers. With <see cref="RaftOptions.CommitNoticesAfterApply"/> the runtime sends this
    /// once the answered clients have had time to propose again, because their appends would carry the commit index for free.
    /// </summary>
    public sealed record TellCommits : RaftInput
    {
        /// <summary>
        /// True if the leader's state machine waits for those of its peers. They then get the commit index and all deferred entries at
        /// once.
        /// </summary>
        internal bool IsUrgent { get; init; }

        /// <summary>
        /// Caps the commit index that the leader's appends announce, for the rest of the term. The function takes the last index of an
        /// append, and returns the cap, or null for none. Only the first function of a term is kept. It keeps a follower from applying a
        /// failed command before it has the decision to skip it.
        /// </summary>
        internal Func<LogIndex, LogIndex?>? Limit { get; init; }
    }

    /// <summary>
    /// A leader steps down at once and becomes a follower of the same term (shutdown, operator). The most up-to-date voter is asked to
    /// campaign.
    /// </summary>
    public sealed record StepDown : RaftInput
    {
        /// <summary>Why, for the log and for the clients that lose their leader.</summary>
        public string Reason { get; init; } = "asked to step down";
    }

    /// <summary>
    /// Asks the member to start an election now, without waiting for a timeout. It does nothing if the member has not started, leads or
    /// campaigns already, may not lead, or a leader's read lease may rely on it.
    /// </summary>
    public sealed record Campaign : RaftInput;

    /// <summary>
    /// Asks the leader to change the membership. Answered by <see cref="Effect.ChangeAccepted"/> when the change is complete and committed,
    /// or by <see cref="Effect.ChangeRefused"/>.
    /// </summary>
    /// <param name="Ticket">The runtime's own number for this request.</param>
    /// <param name="Change">The change.</param>
    public sealed record ChangeMembership(long Ticket, MembershipChange Change) : RaftInput;

    /// <summary>
    /// Transfer leadership (thesis section 3.10). Answered by <see cref="Effect.TransferEnded"/>. Proposals are refused from the moment
    /// at which the target can serve.
    /// </summary>
    /// <param name="Ticket">The runtime's own number for this request.</param>
    /// <param name="Target">The voter that is to lead; <see cref="NodeId.None"/> for the most up-to-date one.</param>
    /// <param name="Timeout">After this the leader abandons the transfer.</param>
    public sealed record TransferLeadership(long Ticket, NodeId Target, TimeSpan Timeout) : RaftInput
    {
        /// <summary>True if the transfer is to take place only when clients will not notice it, as for balancing.</summary>
        public bool IsOptional { get; init; }

        /// <summary>
        /// True to announce that the member is shutting down, whether it leads or not. From then on it transfers leadership whenever
        /// another voter can serve, accepts no transfer, and campaigns last. The other properties are ignored.
        /// </summary>
        public bool IsFinal { get; init; }
    }
}

/// <summary>The core's timers. The core starts and stops them through effects, and the runtime runs them.</summary>
internal enum RaftTimer : byte
{
    /// <summary>
    /// The election timeout has passed without contact with a leader: ask for a pre-vote (Raft paper section 5.2, randomized).
    /// </summary>
    Election = 0,

    /// <summary>A round of votes or pre-votes has taken too long.</summary>
    Vote = 1,

    /// <summary>Time for the leader's heartbeats.</summary>
    Heartbeat = 2,

    /// <summary>Time for a leader to check that it can still reach a quorum (thesis section 6.2).</summary>
    StepDown = 3,

    /// <summary>Time for a follower to repeat the read requests that its leader has not answered.</summary>
    ReadRetry = 4,

    /// <summary>
    /// Time for a leader to send its deferred batches: entries that it has held back from members that the quorum does not need, so that
    /// those write and sync less often.
    /// </summary>
    Spared = 5,
}
