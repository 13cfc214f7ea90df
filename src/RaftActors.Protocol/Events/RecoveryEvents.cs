namespace RaftActors.Protocol;

/// <summary>
/// An operator has forced a recovery on this member: it enters the new generation, and the membership of the survivors is the first entry of that generation. One write, so that
/// there is no generation without its membership.
/// </summary>
/// <param name="State">The new generation, its first term, and this member's own vote.</param>
/// <param name="Batch">The membership, after the last entry that this member had.</param>
internal sealed record RecoveryForced(TermState State, EntryBatch Batch) : RaftEvent;

/// <summary>A forced recovery has excluded this member. It never takes part again.</summary>
/// <param name="Generation">The generation of the others.</param>
/// <param name="By">The member that reported it.</param>
internal sealed record MemberFenced(Generation Generation, NodeId By) : RaftEvent;
