namespace RaftActors.Protocol;

// Streams that must not mix.
internal abstract partial record Effect
{
    /// <summary>It is certain now to which stream this member belongs; its frames say so from now on.</summary>
    /// <param name="Identity">The identity of the stream.</param>
    public sealed record StreamIdentified(StreamIdentity Identity) : Effect;

    /// <summary>
    /// A member of another stream has sent a message to this one; all its messages are ignored. Reported once for each run, sender and
    /// identity.
    /// </summary>
    /// <param name="From">The id under which it sends.</param>
    /// <param name="Own">The identity of this member's stream; none while it has not been told.</param>
    /// <param name="Met">The identity of the other one.</param>
    public sealed record StrangerRefused(NodeId From, StreamIdentity Own, StreamIdentity Met) : Effect
    {
        /// <summary>What shows that the two histories were founded apart; null when the sender is merely unknown.</summary>
        public string? Evidence { get; init; }
    }

    /// <summary>The member stores its founding record. The membership in force may differ from the configured one from now on.</summary>
    /// <param name="Founding">The record.</param>
    public sealed record FoundingStored(Founding Founding) : Effect
    {
        /// <summary>The listed nodes without which a quorum founds the stream; otherwise empty.</summary>
        public IReadOnlyList<NodeId> Absent { get; internal init; } = [];
    }

    /// <summary>
    /// The member has <see cref="RaftOptions.DefersFounding"/>, all listed nodes are empty, and none has another file than this member's
    /// <see cref="RaftOptions.FoundingFile"/>. If that is unread, none has a file at all. It may be repeated.
    /// </summary>
    public sealed record FoundingDue : Effect;

    /// <summary>
    /// The member's file has to be compared with that of another node: read it, and start a new core with the result as its
    /// <see cref="RaftOptions.FoundingFile"/>. It may be repeated.
    /// </summary>
    public sealed record FileComparisonDue : Effect;

    /// <summary>An empty member has found that a file to import differs from another one or from the stream, or no longer does.</summary>
    /// <param name="Difference">The nodes and the remedy, as text; null if no difference is known any more.</param>
    public sealed record FilesCompared(string? Difference) : Effect;

    /// <summary>An empty member has heard that a listed node vetoes the founding, or no longer does.</summary>
    /// <param name="By">One of the nodes that veto it now; none if no other node does.</param>
    public sealed record FoundingVetoed(NodeId By) : Effect;

    /// <summary>
    /// A peer would overwrite a committed entry. This member has changed nothing, and has persisted its commit index: stop permanently. The
    /// core does nothing any more.
    /// </summary>
    /// <param name="Reason">What happened, as text, and what to do.</param>
    public sealed record CommittedEntryDisputed(string Reason) : Effect;
}
