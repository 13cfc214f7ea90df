namespace RaftActors.Coordination.Table;

/// <summary>The answer to <see cref="LockCommand.Renew"/>.</summary>
/// <param name="Status">Nothing has changed unless it is <see cref="RenewStatus.Renewed"/>.</param>
/// <param name="Tokens">For each acquired name: its fencing token, <see cref="Taken"/> or <see cref="TableFull"/>.</param>
internal sealed record RenewResult(RenewStatus Status, IReadOnlyList<long> Tokens)
{
    public const long Taken = 0;
    public const long TableFull = -1;

    /// <summary>Null unless the request had a <see cref="RenewTrailer"/>, and version 1 has applied it.</summary>
    public QueueStatus? Queues { get; init; }
}

/// <summary>A session's part in the queues after a request.</summary>
/// <param name="Since">The log index since which the table keeps the session's tickets. When it changes, earlier ones are gone.</param>
/// <param name="Turns">Tickets that are first in the queue of a free lock.</param>
/// <param name="Refused">Joins for which there was no space.</param>
internal sealed record QueueStatus(long Since, IReadOnlyList<long> Turns, IReadOnlyList<long> Refused);

/// <summary>The numbers are part of the stored format.</summary>
internal enum RenewStatus : byte
{
    Renewed = 0,
    Overtaken = 1,
    UnknownSession = 2,
    TooManySessions = 3,
}
