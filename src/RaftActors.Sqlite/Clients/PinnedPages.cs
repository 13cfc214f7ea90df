using RaftActors.Sqlite.Native;

namespace RaftActors.Sqlite.Clients;

/// <summary>The pages of a database as a read transaction sees them, in any order. They are valid until that ends.</summary>
/// <remarks>
/// SQLite has no call for this, so it follows https://sqlite.org/walformat.html. The transaction keeps the WAL from restarting while it has
/// frames that are not in the main file, and keeps checkpoints from copying later ones. So a page is in the last of those frames that has
/// it, or else in the main file.
/// </remarks>
internal sealed class PinnedPages
{
    // Positions in the WAL's index, in words. It starts with two copies of a header, and the page number of each frame follows.
    private const int HeaderWords = 12;
    private const int LastFrameWord = 4;
    private const int CopiedFramesWord = 24;
    private const int FirstPageWord = 34;
    private const int PageWordsInBlock = 4096;

    private readonly Database _db;
    private readonly int _pageBytes;
    private readonly long _copiedFrames;
    private readonly long _lastFrame;

    private PinnedPages(Database db, long copiedFrames, long lastFrame)
    {
        (_db, _copiedFrames, _lastFrame) = (db, copiedFrames, lastFrame);
        _pageBytes = (int)db.Number("PRAGMA page_size");
        Length = db.Number("PRAGMA page_count") * _pageBytes;
    }

    public long Length { get; }

    /// <param name="db">A connection in WAL mode.</param>
    /// <param name="renew">Ends its read transaction, and begins another.</param>
    public static PinnedPages Of(Database db, Action renew)
    {
        Span<uint> before = stackalloc uint[HeaderWords];
        while (true)
        {
            // A commit writes the second copy first. If that still equals the first one from before, the transaction has this header.
            db.WalIndex(0)[..HeaderWords].CopyTo(before);
            Interlocked.MemoryBarrier();
            renew();
            uint copied = db.WalIndex(0)[CopiedFramesWord];
            Interlocked.MemoryBarrier();
            if (db.WalIndex(0).Slice(HeaderWords, HeaderWords).SequenceEqual(before))
            {
                return new PinnedPages(db, copied, before[LastFrameWord]);
            }
        }
    }

    /// <summary>A page, or a part of one.</summary>
    public void Read(Span<byte> bytes, long offset)
    {
        // The rollback of a draft reads too, and may come after its view has been closed.
        ObjectDisposedException.ThrowIf(_db.Handle == 0, this);
        if (offset >= Length)
        {
            bytes.Clear();
        }
        else if (FrameOf((uint)(offset / _pageBytes) + 1) is { } frame)
        {
            _db.ReadWalFrame(bytes, frame, _pageBytes, (int)(offset % _pageBytes));
        }
        else
        {
            _db.ReadMainFile(bytes, offset);
        }
    }

    private long? FrameOf(uint page)
    {
        // Across all blocks, the header counts as the first page numbers.
        long first = FirstPageWord + _copiedFrames;
        for (long end = FirstPageWord + _lastFrame; end > first;)
        {
            int block = (int)((end - 1) / PageWordsInBlock);
            long start = Math.Max(first, (long)block * PageWordsInBlock);
            if (_db.WalIndex(block).Slice((int)(start % PageWordsInBlock), (int)(end - start)).LastIndexOf(page) is >= 0 and var at)
            {
                return start + at - FirstPageWord + 1;
            }

            end = start;
        }

        return null;
    }
}
