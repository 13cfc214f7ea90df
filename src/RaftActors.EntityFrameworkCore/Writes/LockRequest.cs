namespace RaftActors.EntityFrameworkCore.Writes;

/// <summary>
/// The command that changes the queue of the write lock. Its verdict is <see cref="Verdict.Done"/> if the given ticket is the head
/// afterwards.
/// </summary>
/// <param name="Action">The change to make.</param>
/// <param name="Turn">The ticket that it concerns. An eviction also names the count that the waiter has seen.</param>
internal sealed record LockRequest(LockAction Action, Turn Turn) : Request;

/// <summary>The changes that a <see cref="LockRequest"/> can make to the <see cref="WriteQueue"/>. Logs keep the numbers.</summary>
internal enum LockAction : byte
{
    /// <summary>Adds the ticket at the end of the queue.</summary>
    Join = 1,

    /// <summary>Raises the count of the head's ticket, to show that its node is alive.</summary>
    Renew = 2,

    /// <summary>Removes the ticket from the queue, at its own node's request.</summary>
    Leave = 3,

    /// <summary>Removes a silent head at a waiter's request, unless its count has changed since the waiter saw it.</summary>
    Evict = 4,
}
