using System.Buffers;

namespace RaftActors.Internal.Client.Requests;

/// <summary>
/// A pool of arrays for the copies of clients' commands. They are rented on many threads and returned on one, hundreds at a time, and
/// .NET's shared pool keeps only some dozens of each size.
/// </summary>
internal static class ClientBytes
{
    /// <summary>
    /// The largest array of the dedicated pool, in bytes. With <see cref="KeptOfEachSize"/>, the pool holds at most 8 MiB.
    /// </summary>
    private const int MaxSmall = 4096;

    /// <summary>How many idle arrays of each size the dedicated pool keeps.</summary>
    private const int KeptOfEachSize = 1024;

    /// <summary>The dedicated pool for arrays of up to <see cref="MaxSmall"/> bytes.</summary>
    private static readonly ArrayPool<byte> Small = ArrayPool<byte>.Create(MaxSmall, KeptOfEachSize);

    /// <summary>Rents an array of at least this length, whose content is undefined.</summary>
    public static byte[] Rent(int length) => PoolFor(length).Rent(length);

    /// <summary>Returns a rented array that nobody uses any more.</summary>
    public static void Return(byte[] bytes) => PoolFor(bytes.Length).Return(bytes);

    /// <summary>Chooses the dedicated pool for small arrays, and .NET's shared pool for larger ones.</summary>
    private static ArrayPool<byte> PoolFor(int length) => length <= MaxSmall ? Small : ArrayPool<byte>.Shared;
}
