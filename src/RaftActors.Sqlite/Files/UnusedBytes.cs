using System.Buffers.Binary;
using System.Runtime.InteropServices;
using RaftActors.Sqlite.Native;

namespace RaftActors.Sqlite.Files;

/// <summary>
/// Finds the bytes of a database that hold nothing: free pages, the space between and after the cells of a B-tree page, and the end of an
/// overflow chain. Deleted rows stay there. It has to see every page, in any order, before it can clear one.
/// </summary>
/// <remarks>
/// <c>PRAGMA secure_delete</c> would write every freed page, and misses the copies that rebalancing leaves, as well as all that was deleted
/// without it. <c>VACUUM</c> needs the space of a second file, and keeps writers out. The layout is SQLite's stable
/// <see href="https://www.sqlite.org/fileformat2.html">file format</see>. This takes 7 bytes of memory for each page.
/// </remarks>
internal sealed class UnusedBytes
{
    private const int FileHeaderBytes = 100;
    private const int ReservedBytesAt = 20;
    private const int FreelistAt = 32;
    private const int MapEntryBytes = 5;

    private const byte IndexInterior = 2;
    private const byte TableInterior = 5;
    private const byte IndexLeaf = 10;
    private const byte TableLeaf = 13;

    private readonly int _usable;

    // By the page that refers to them. That may turn out to be a free page with old content.
    private readonly Dictionary<uint, (uint First, long Bytes)[]> _chains = [];
    private readonly List<(uint First, long Bytes)> _found = [];
    private Kind[] _kinds = [];
    private uint[] _next = [];
    private ushort[] _tails = [];
    private (uint First, uint Count) _freelist;

    private UnusedBytes(int pageBytes, int reservedBytes) => (PageBytes, _usable) = (pageBytes, pageBytes - reservedBytes);

    // The values of SQLite's pointer map.
    private enum Kind : byte
    {
        None,
        Root,
        Free,
        FirstOverflow,
        LaterOverflow,
        Branch,
    }

    public int PageBytes { get; }

    public uint Pages { get; private set; }

    /// <summary>All pages but the one that SQLite only locks.</summary>
    public IEnumerable<uint> Numbers => Enumerable.Sequence(1u, Pages, 1u).Where(number => number != LockPage);

    private long LockPage => ((1 << 30) / PageBytes) + 1;

    /// <summary>Null for a file without a pointer map, which <see cref="DatabaseFile"/> never creates.</summary>
    public static UnusedBytes? Of(Database db)
    {
        if (db.Number("PRAGMA auto_vacuum") == 0)
        {
            return null;
        }

        Span<byte> header = stackalloc byte[FileHeaderBytes];
        db.ReadMainFile(header, 0);
        UnusedBytes unused = new((int)db.Number("PRAGMA page_size"), header[ReservedBytesAt]);
        unused.Resize(db);
        return unused;
    }

    /// <summary>After a change of the database. The pages that have changed have to be shown again.</summary>
    public void Resize(Database db)
    {
        Pages = (uint)db.Number("PRAGMA page_count");

        // The map may already describe pages that are added later.
        int size = checked((int)Math.Max(_kinds.Length, Pages + 1L + (_usable / MapEntryBytes)));
        Array.Resize(ref _kinds, size);
        Array.Resize(ref _next, size);
        Array.Resize(ref _tails, size);
    }

    /// <summary>Takes any content without throwing.</summary>
    public void Show(uint number, ReadOnlySpan<byte> page)
    {
        _next[number] = BinaryPrimitives.ReadUInt32BigEndian(page);
        if (number == 1)
        {
            _freelist = (Number(page, FreelistAt), Number(page, FreelistAt + sizeof(uint)));
        }
        else if (IsMap(number))
        {
            for (int entry = 0; entry < _usable / MapEntryBytes; entry++)
            {
                _kinds[number + 1 + entry] = (Kind)page[entry * MapEntryBytes];
            }
        }

        FindChains(page[.._usable], HeaderOf(number));
        _chains.Remove(number);
        if (_found.Count > 0)
        {
            _chains.Add(number, [.. _found]);
            _found.Clear();
        }
    }

    /// <summary>After all pages have been shown.</summary>
    /// <exception cref="InvalidDataException">They contradict each other, so that clearing might destroy data.</exception>
    public void Conclude()
    {
        _kinds[1] = Kind.Root;
        Array.Clear(_tails);
        Require(MemoryMarshal.AsBytes(_kinds.AsSpan(0, (int)Pages + 1)).Count((byte)Kind.Free) == _freelist.Count);
        for (uint trunk = _freelist.First; trunk != 0; trunk = _next[trunk])
        {
            // For a free page, this only marks a trunk.
            Require(KindOf(trunk) == Kind.Free && _tails[trunk] == 0);
            _tails[trunk] = 1;
        }

        int room = _usable - sizeof(uint);
        foreach ((uint first, long bytes) in _chains.Where(c => KindOf(c.Key) is Kind.Root or Kind.Branch).SelectMany(c => c.Value))
        {
            (uint last, long left) = (first, bytes);
            for (Require(KindOf(first) == Kind.FirstOverflow); left > room; left -= room)
            {
                Require(KindOf(last = _next[last]) == Kind.LaterOverflow);
            }

            _tails[last] = (ushort)(room - left);
        }
    }

    /// <summary>Overwrites the unused bytes of a page with zeros. Returns whether that has changed it.</summary>
    public bool Clear(uint number, Span<byte> page)
    {
        page = page[.._usable];
        return KindOf(number) switch
        {
            Kind.Root or Kind.Branch => ClearAroundCells(page, HeaderOf(number)),
            Kind.FirstOverflow or Kind.LaterOverflow => Zero(page, _usable - _tails[number], _usable),
            Kind.Free => Zero(page, _tails[number] == 0 ? 0 : (2L + Number(page, sizeof(uint))) * sizeof(uint), _usable),
            _ => false,
        };
    }

    private static int HeaderOf(uint number) => number == 1 ? FileHeaderBytes : 0;

    private static int CellPointersOf(ReadOnlySpan<byte> page, int header) => header + (page[header] is IndexLeaf or TableLeaf ? 8 : 12);

    private static int Short(ReadOnlySpan<byte> page, int at) =>
        at <= page.Length - sizeof(ushort) ? BinaryPrimitives.ReadUInt16BigEndian(page[at..]) : 0;

    private static uint Number(ReadOnlySpan<byte> page, long at) =>
        at <= page.Length - sizeof(uint) ? BinaryPrimitives.ReadUInt32BigEndian(page[(int)at..]) : 0;

    private static long Varint(ReadOnlySpan<byte> page, ref int at)
    {
        long value = 0;
        for (int length = 1; at < page.Length; length++)
        {
            byte next = page[at++];
            value = length == 9 ? (value << 8) | next : (value << 7) | (next & 0x7FL);
            if (next < 0x80 || length == 9)
            {
                break;
            }
        }

        return value;
    }

    private static bool ClearAroundCells(Span<byte> page, int header)
    {
        if (page[header] is not (IndexInterior or TableInterior or IndexLeaf or TableLeaf))
        {
            return false;
        }

        int cells = Short(page, header + 5) is > 0 and var start ? start : 1 << 16;
        bool hasChanged = Zero(page, CellPointersOf(page, header) + (sizeof(ushort) * Short(page, header + 3)), cells);

        // Each free block begins with the place of the next one and its own size. Gaps below 4 bytes are in no list.
        for (int block = Short(page, header + 1), end = cells; block >= end; block = Short(page, block))
        {
            end = block + Math.Max(Short(page, block + 2), 4);
            hasChanged |= Zero(page, block + 4, end);
        }

        return hasChanged;
    }

    private static bool Zero(Span<byte> page, long from, int before)
    {
        if (from >= before || before > page.Length || !page[(int)from..before].ContainsAnyExcept((byte)0))
        {
            return false;
        }

        page[(int)from..before].Clear();
        return true;
    }

    private static void Require(bool holds)
    {
        if (!holds)
        {
            throw new InvalidDataException("its pointer map does not match its pages");
        }
    }

    private Kind KindOf(uint number) => number <= Pages ? _kinds[number] : Kind.None;

    private bool IsMap(uint number)
    {
        long span = (_usable / MapEntryBytes) + 1;
        long map = ((number - 2) / span * span) + 2;
        return number == (map == LockPage ? map + 1 : map);
    }

    private void FindChains(ReadOnlySpan<byte> page, int header)
    {
        byte type = page[header];
        int most = type == TableLeaf ? _usable - 35 : ((_usable - 12) * 64 / 255) - 23;
        int least = ((_usable - 12) * 32 / 255) - 23;
        int cells = type is IndexInterior or IndexLeaf or TableLeaf ? Math.Min(Short(page, header + 3), _usable / 2) : 0;
        for (int cell = 0, pointers = CellPointersOf(page, header); cell < cells; cell++)
        {
            int at = Short(page, pointers + (sizeof(ushort) * cell)) + (type == IndexInterior ? sizeof(uint) : 0);
            if (Varint(page, ref at) is var payload && payload > most)
            {
                // The rowid.
                _ = type == TableLeaf ? Varint(page, ref at) : 0;
                long local = least + ((payload - least) % (_usable - sizeof(uint))) is var even && even <= most ? even : least;
                _found.Add((Number(page, at + local), payload - local));
            }
        }
    }
}
