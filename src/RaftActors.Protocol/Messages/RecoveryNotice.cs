namespace RaftActors.Protocol;

/// <summary>
/// Tells a member of an older generation that a forced recovery has taken place. A member that is named follows the new history, unless its
/// log has more than that history kept; any other is fenced. A promise: it leaves when the generation is on its sender's disk.
/// </summary>
/// <param name="Term">The sender's term.</param>
/// <param name="Membership">The membership in force at the sender, with its <see cref="StreamMembership.Recovery"/>.</param>
internal sealed record RecoveryNotice(Term Term, StreamMembership Membership) : PeerMessage(Term), IPromise;
