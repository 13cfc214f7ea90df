using System.ComponentModel;

namespace RaftActors.Protocol;

/// <summary>Everything that can happen to a core. A core changes only by <see cref="RaftCore.Step"/>, which takes one of these.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public abstract partial record RaftInput
{
    /// <summary>The node starts to take part: it becomes a follower and arms its election timer.</summary>
    public sealed record Start : RaftInput;

    /// <summary>A peer's message arrived.</summary>
    /// <param name="From">Who sent it.</param>
    /// <param name="Message">What it says.</param>
    public sealed record Received(NodeId From, PeerMessage Message) : RaftInput
    {
        /// <summary>The sender's incarnation (<see cref="RaftOptions.Incarnation"/>); 0: unknown.</summary>
        public ulong Incarnation { get; init; }

        /// <summary>Which history the sender belonged to when it sent this.</summary>
        public Generation Generation { get; init; }

        /// <summary>Which stream the sender belongs to, as far as it knows.</summary>
        public StreamIdentity Identity { get; init; }
    }

    /// <summary>A timer ran out that <see cref="Effect.StartTimer"/> had started.</summary>
    /// <param name="Timer">Which one.</param>
    /// <param name="Generation">The number that the effect gave; an older one is ignored.</param>
    public sealed record TimerElapsed(RaftTimer Timer, long Generation) : RaftInput;

    /// <summary>Clients want entries in the log. They become one batch.</summary>
    /// <param name="Ticket">The shell's own number for this submission; comes back in the answering effect.</param>
    /// <param name="Entries">What to append, in order.</param>
    /// <param name="ExpectedTerm">When not zero: refuse unless the current term is this one (braft: Task.expected_term).</param>
    public sealed record Propose(long Ticket, IReadOnlyList<ProposedEntry> Entries, Term ExpectedTerm = default) : RaftInput;

    /// <summary>The journal confirmed all writes up to and including <paramref name="Mark"/>.</summary>
    /// <param name="Mark">The newest confirmed write.</param>
    public sealed record Durable(JournalMark Mark) : RaftInput;

    /// <summary>Clients want to read linearizably. Answered by <see cref="Effect.ReadReady"/> or <see cref="Effect.ReadRefused"/>.</summary>
    /// <param name="Ticket">The shell's own number for this batch of reads.</param>
    public sealed record ReadIndex(long Ticket) : RaftInput
    {
        /// <summary>A leader with a lease may answer at once (<see cref="RaftOptions.LeaseReads"/>).</summary>
        public bool Lease { get; init; }
    }

    /// <summary>A peer cannot be reached or its replicator restarted: what was in flight to it is lost.</summary>
    /// <param name="Peer">The peer.</param>
    public sealed record PeerUnreachable(NodeId Peer) : RaftInput
    {
        /// <summary>Its process seems to have ended, so its followers campaign without a timeout. Safety does not depend on it.</summary>
        public bool IsDown { get; init; }
    }

    /// <summary>The state machine has applied everything up to <paramref name="Index"/>.</summary>
    /// <param name="Index">The applied index; never goes back.</param>
    public sealed record Applied(LogIndex Index) : RaftInput
    {
        /// <summary>It cannot go on before a later entry is committed, so its backlog must not keep entries away.</summary>
        internal bool AwaitsLog { get; init; }
    }

    /// <summary>
    /// Clients that were answered have had time to propose again, so the commit index may now be sent to idle peers. Only for
    /// <see cref="RaftOptions.CommitNoticesAfterApply"/>.
    /// </summary>
    public sealed record TellCommits : RaftInput
    {
        /// <summary>The leader's state machine waits for those of its peers, so nothing is kept back from them.</summary>
        internal bool IsUrgent { get; init; }

        /// <summary>For the rest of the term: the highest commit index to tell a peer whose log ends at an index; null for any.</summary>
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

    /// <summary>Start an election now, without waiting for a timeout. Does nothing at a leader or a member that may not lead.</summary>
    public sealed record Campaign : RaftInput;

    /// <summary>
    /// Change who belongs to the stream. Answered by <see cref="Effect.ChangeAccepted"/>, when the change is complete and committed, or <see cref="Effect.ChangeRefused"/>.
    /// </summary>
    /// <param name="Ticket">The shell's own number for this request.</param>
    /// <param name="Change">The change.</param>
    public sealed record ChangeMembership(long Ticket, MembershipChange Change) : RaftInput;

    /// <summary>
    /// Transfer leadership (thesis section 3.10). Answered by <see cref="Effect.TransferEnded"/>. Proposals are refused from the moment
    /// at which the target can serve.
    /// </summary>
    /// <param name="Ticket">The shell's own number for this request.</param>
    /// <param name="Target">The voter that is to lead; <see cref="NodeId.None"/> for the most up-to-date one.</param>
    /// <param name="Timeout">After this the leader abandons the transfer.</param>
    public sealed record TransferLeadership(long Ticket, NodeId Target, TimeSpan Timeout) : RaftInput
    {
        /// <summary>The transfer takes place only if clients will not notice it, as balancing requires.</summary>
        public bool IsOptional { get; init; }

        /// <summary>
        /// The member is shutting down, whether it leads or not. From now on it transfers leadership whenever another voter can serve,
        /// accepts no transfer, and campaigns last. The other properties are ignored.
        /// </summary>
        public bool IsFinal { get; init; }
    }
}

/// <summary>The core's timers. The shell runs them; the core says when.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum RaftTimer : byte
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

    /// <summary>Time for a leader to send its deferred batches to the members that the quorum does not need.</summary>
    Spared = 5,
}
