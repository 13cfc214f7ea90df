namespace RaftActors.Protocol;

// Forced recovery.
internal abstract partial record Effect
{
    /// <summary>A forced recovery is on this member's disk; it campaigns now, and adds the other survivors when it leads.</summary>
    /// <param name="Ticket">From <see cref="RaftInput.ForceRecovery"/>.</param>
    /// <param name="Generation">The new generation.</param>
    /// <param name="Base">The last entry that the new generation keeps.</param>
    public sealed record RecoveryDone(long Ticket, Generation Generation, EntryId Base) : Effect;

    /// <summary>A forced recovery did not take place.</summary>
    /// <param name="Ticket">From <see cref="RaftInput.ForceRecovery"/>.</param>
    /// <param name="Reason">The reason, as text.</param>
    public sealed record RecoveryRefused(long Ticket, string Reason) : Effect;

    /// <summary>This member follows a recovery that was forced elsewhere: it has a part in the new generation.</summary>
    /// <param name="Generation">The new generation.</param>
    /// <param name="By">The member that reported it.</param>
    public sealed record RecoveryFollowed(Generation Generation, NodeId By) : Effect;

    /// <summary>This member is fenced, and that is on its disk: stop permanently. The core does nothing any more.</summary>
    /// <param name="Generation">The generation of the others.</param>
    /// <param name="Reason">The reason, and what to do.</param>
    public sealed record Fenced(Generation Generation, string Reason) : Effect;
}
