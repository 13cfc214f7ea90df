namespace RaftActors.Features.Tables;

/// <summary>Collects the tables' sections of a snapshot. Tables that share a section write to it in the order of registration.</summary>
/// <remarks>
/// The callbacks run later, on another thread and more than once, so they may only use what was captured and does not change. A section
/// to which they write nothing is left out.
/// </remarks>
internal sealed class SectionWriter
{
    private const int PieceBytes = 32 * 1024;

    // Each step of a part writes one item, and gives the reader a chance to take the bytes away.
    private readonly SortedDictionary<byte, List<Func<BinaryWriter, IEnumerable<bool>>>> _sections = [];

    public bool Has(byte kind) => _sections.ContainsKey(kind);

    public void Write(byte kind, Action<BinaryWriter> write) =>
        WriteEach<Action<BinaryWriter>>(kind, () => [write], static (to, one) => one(to));

    public void WriteEach<T>(byte kind, Func<IEnumerable<T>> items, Action<BinaryWriter, T> write)
    {
        if (kind is SnapshotSection.Sessions or SnapshotSection.Rules or SnapshotSection.Extension or SnapshotSection.OnDisk)
        {
            throw new ArgumentOutOfRangeException(nameof(kind), kind, "The runtime uses this section of a snapshot itself.");
        }

        _sections.TryAdd(kind, []);
        _sections[kind].Add(Steps);

        IEnumerable<bool> Steps(BinaryWriter to)
        {
            foreach (T item in items())
            {
                write(to, item);
                yield return true;
            }
        }
    }

    /// <summary>A section's length stands before its bytes. It is encoded twice rather than held in memory.</summary>
    public IEnumerable<EncodedSection> Encode() => _sections.Keys
        .Select(kind => new EncodedSection(kind, Pieces(kind).Sum(piece => (long)piece.Length), Pieces(kind)))
        .Where(section => section.Length > 0);

    public List<SnapshotSection> ToList() => [.. Encode().Select(section => section.Join())];

    private IEnumerable<ReadOnlyMemory<byte>> Pieces(byte kind)
    {
        using MemoryStream piece = new();
        using BinaryWriter to = new(piece);
        foreach (bool _ in _sections[kind].SelectMany(part => part(to)))
        {
            if (piece.Length >= PieceBytes)
            {
                yield return piece.GetBuffer().AsMemory(0, (int)piece.Length);
                piece.SetLength(0);
            }
        }

        yield return piece.GetBuffer().AsMemory(0, (int)piece.Length);
    }
}

/// <summary>A section that is encoded while it is read. Each piece is valid until the next one is taken.</summary>
internal sealed record EncodedSection(byte Kind, long Length, IEnumerable<ReadOnlyMemory<byte>> Pieces)
{
    public SnapshotSection Join()
    {
        byte[] bytes = new byte[Length];
        Memory<byte> rest = bytes;
        foreach (ReadOnlyMemory<byte> piece in Pieces)
        {
            piece.CopyTo(rest);
            rest = rest[piece.Length..];
        }

        return new(Kind, bytes);
    }
}
