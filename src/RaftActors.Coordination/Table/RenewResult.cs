namespace RaftActors.Coordination.Table;

/// <summary>The answer to <see cref="LockCommand.Renew"/>.</summary>
/// <param name="Status">Nothing has changed unless it is <see cref="RenewStatus.Renewed"/>.</param>
/// <param name="Tokens">For each acquired name: its fencing token, <see cref="Taken"/> or <see cref="TableFull"/>.</param>
internal sealed record RenewResult(RenewStatus Status, IReadOnlyList<long> Tokens)
{
    public const long Taken = 0;
    public const long TableFull = -1;
}

/// <summary>The numbers are part of the stored format.</summary>
internal enum RenewStatus : byte
{
    Renewed = 0,
    Overtaken = 1,
    UnknownSession = 2,
    TooManySessions = 3,
}
