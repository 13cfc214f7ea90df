using System.Buffers.Binary;
using System.Security.Cryptography;
using RaftActors.Hashing;

namespace RaftActors.Sqlite.Sql;

/// <summary>
/// The random numbers of SQL: AES-128 in counter mode, with the seed as its key. Members that have the same state draw the same numbers,
/// and without the seed no number says anything about another. The numbers are part of replicated states, and must never change.
/// </summary>
/// <remarks>
/// The number at position 2n is the first half of the encrypted block n, and that at 2n + 1 the second. Key, block and numbers are
/// little-endian. Without a seed the generator is SplitMix64, which anybody can predict, so that earlier entries replay as they did.
/// </remarks>
internal sealed class RandomSequence
{
    private const int BlockBytes = 16;

    /// <summary>The bytes that are encrypted at once. Setting up the cipher takes longer than that.</summary>
    private const int PageBytes = 1024;

    private const int NumbersPerPage = PageBytes / sizeof(ulong);

    /// <summary>The numbers from <see cref="_pageStart"/> on; null until the first number is drawn from a seed.</summary>
    private byte[]? _page;

    private RandomState _pageStart;

    public RandomState State { get; set; }

    public ulong Next()
    {
        (UInt128 seed, ulong position) = State;
        if (seed == 0)
        {
            State = new(seed, position + SplitMix64.Gamma);
            return SplitMix64.Mix(State.Position);
        }

        ulong offset = position % NumbersPerPage;
        RandomState start = new(seed, position - offset);
        if (start != _pageStart)
        {
            Fill(start);
        }

        State = new(seed, position + 1);
        return BinaryPrimitives.ReadUInt64LittleEndian(_page.AsSpan((int)offset * sizeof(ulong)));
    }

    private void Fill(RandomState start)
    {
        Span<byte> counters = stackalloc byte[PageBytes];
        for (int block = 0; block < PageBytes / BlockBytes; block++)
        {
            BinaryPrimitives.WriteUInt128LittleEndian(counters[(block * BlockBytes)..], (start.Position / 2) + (ulong)block);
        }

        Span<byte> key = stackalloc byte[BlockBytes];
        BinaryPrimitives.WriteUInt128LittleEndian(key, start.Seed);
        using Aes aes = Aes.Create();
        aes.SetKey(key);
        _page ??= new byte[PageBytes];
        aes.EncryptEcb(counters, _page, PaddingMode.None);
        _pageStart = start;
    }
}
