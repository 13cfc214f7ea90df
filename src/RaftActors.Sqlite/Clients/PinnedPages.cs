using RaftActors.Sqlite.Native;

namespace RaftActors.Sqlite.Clients;

/// <summary>
/// Reads the raw pages of a database as one open read transaction sees them, in any order. A draft uses them as its main file. They are
/// valid until that transaction ends.
/// </summary>
/// <remarks>
/// SQLite has no call for this, so it follows https://sqlite.org/walformat.html. The transaction keeps the WAL from restarting while it has
/// frames that are not in the main file, and keeps checkpoints from copying later ones. So a page is in the last of those frames that has
/// it, or else in the main file.
/// </remarks>
internal sealed class PinnedPages
{
    /// <summary>The length of the header of SQLite's WAL index, in 32-bit words. The index starts with two copies of it.</summary>
    private const int HeaderWords = 12;

    /// <summary>
    /// The position of the number of the WAL's last committed frame (<c>mxFrame</c>) in the header of the WAL index, in words.
    /// </summary>
    private const int LastFrameWord = 4;

    /// <summary>
    /// The position in the WAL index, in words, of the number of frames that checkpoints have copied to the main file (<c>nBackfill</c>).
    /// </summary>
    private const int CopiedFramesWord = 24;

    /// <summary>The position in the WAL index, in words, at which the page numbers begin: one for each frame of the WAL.</summary>
    private const int FirstPageWord = 34;

    /// <summary>
    /// How many words of each block of the WAL index hold page numbers. In the first block, the headers take some of them.
    /// </summary>
    private const int PageWordsInBlock = 4096;

    /// <summary>The connection whose read transaction pins the state, and through which its files are read.</summary>
    private readonly Database _db;

    /// <summary>The size of one page of the database, in bytes.</summary>
    private readonly int _pageBytes;

    /// <summary>
    /// How many frames of the WAL were already in the main file when the state was pinned. Only later frames are searched for a page.
    /// </summary>
    private readonly long _copiedFrames;

    /// <summary>The number of the last frame of the WAL that belongs to the pinned state. Later frames are from later commits.</summary>
    private readonly long _lastFrame;

    /// <summary>
    /// Creates a reader of the raw pages that the connection's open read transaction sees. They serve as the main file of a draft, a
    /// private, writable copy of the database. The first <paramref name="copiedFrames"/> frames of the WAL are already in the database
    /// file, and those after <paramref name="lastFrame"/> belong to later commits, so only the frames between are searched for a page.
    /// </summary>
    private PinnedPages(Database db, long copiedFrames, long lastFrame)
    {
        _db = db;
        _copiedFrames = copiedFrames;
        _lastFrame = lastFrame;
        _pageBytes = (int)db.Number("PRAGMA page_size");
        Length = db.Number("PRAGMA page_count") * _pageBytes;
    }

    /// <summary>The size of the database in the pinned state, in bytes.</summary>
    public long Length { get; }

    /// <summary>
    /// Pins the newest committed state with a read transaction, and finds out which frames of the WAL belong to it, so that its raw pages
    /// can be read. It tries again if a commit has changed the WAL's header meanwhile.
    /// </summary>
    /// <param name="db">A connection in WAL mode.</param>
    /// <param name="renew">Ends the connection's read transaction, and begins another.</param>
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

    /// <summary>
    /// Reads a page, or a part of one, at an offset of the database: from the WAL if that has the page, and otherwise from the main file.
    /// Bytes beyond the end are zeros.
    /// </summary>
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

    /// <summary>
    /// Returns the number of the newest frame of the WAL that has this page in the pinned state; null if the page is to be read from the
    /// main file. It searches the WAL index backward, block by block.
    /// </summary>
    private long? FrameOf(uint page)
    {
        // Across all blocks, the header counts as the first page numbers.
        long first = FirstPageWord + _copiedFrames;
        for (long end = FirstPageWord + _lastFrame; end > first;)
        {
            int block = (int)((end - 1) / PageWordsInBlock);
            long start = Math.Max(first, (long)block * PageWordsInBlock);
            int at = _db.WalIndex(block).Slice((int)(start % PageWordsInBlock), (int)(end - start)).LastIndexOf(page);
            if (at >= 0)
            {
                return start + at - FirstPageWord + 1;
            }

            end = start;
        }

        return null;
    }
}
