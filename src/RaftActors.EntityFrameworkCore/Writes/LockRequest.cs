namespace RaftActors.EntityFrameworkCore.Writes;

/// <summary>
/// The command that changes the queue of the write lock. Its verdict is <see cref="Verdict.Done"/> if the given ticket is the head
/// afterwards.
/// </summary>
/// <param name="Action">The change to make.</param>
/// <param name="Turn">
/// The ticket (the ID of a place in the queue) that it concerns. An eviction also names the count of renewals or waiting writes that the
/// waiter has seen.
/// </param>
internal sealed record LockRequest(LockAction Action, Turn Turn) : Request;

/// <summary>The changes that a <see cref="LockRequest"/> can make to the <see cref="WriteQueue"/>. Logs keep the numbers.</summary>
internal enum LockAction : byte
{
    /// <summary>Adds a node's ticket (the ID of its place) at the end of the queue, to wait for the write lock.</summary>
    Join = 1,

    /// <summary>Raises the lock holder's count of renewals, to show the waiters that its node is alive.</summary>
    Renew = 2,

    /// <summary>Removes a node's place from the queue at its own request, which releases the write lock if it has that.</summary>
    Leave = 3,

    /// <summary>
    /// Takes the write lock from a silent holder at a waiter's request, unless the holder's count has changed since the waiter saw it.
    /// </summary>
    Evict = 4,
}
