namespace Peers;

/// <summary>A write completes when two of three servers have synced it.</summary>
internal interface ICounter : IDisposable
{
    /// <summary>Returns the new total, as the README's program does. One addition waits for the commit of the one before.</summary>
    Task<long> AddAsync(long amount);

    Task<long> TotalAsync();

    /// <summary>The database's best case: it only records the amount, so writes share a commit. Returns a sequence number.</summary>
    Task<long> AppendAsync(long amount);

    /// <summary>How many amounts have been appended.</summary>
    Task<long> AppendedAsync();
}
