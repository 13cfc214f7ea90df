using RaftActors.Sqlite.Native;

namespace RaftActors.Sqlite.Files;

/// <summary>Overwrites the <see cref="UnusedBytes"/> of the main file, in place. No other byte changes, so a crash does no harm.</summary>
/// <remarks>
/// A read transaction on an empty WAL keeps checkpoints out of the main file, which can thus be cleared while batches go on. They copy
/// pages that were not cleared yet into the WAL, so those pages are cleared once more at the end.
/// </remarks>
internal sealed class FilePurge(Database writer, Checkpointer checkpointer, ReadView view, UnusedBytes unused) : IDisposable
{
    private const int PagesInStep = 256;

    private readonly byte[] _page = new byte[unused.PageBytes];

    /// <summary>A full-text index only marks the words of deleted rows, until it is merged. Its layout is not part of the digest.</summary>
    public static void MergeFullTextIndexes(Database writer)
    {
        const string Indexes = """
            SELECT name FROM pragma_table_list AS fts WHERE schema = 'main' AND type = 'virtual' AND EXISTS (
                SELECT 1 FROM pragma_table_list WHERE type = 'shadow' AND name IN (fts.name || '_idx', fts.name || '_segdir'))
            """;
        foreach (string table in writer.Query(Indexes).Select(static row => Database.Quote((string)row[0])))
        {
            writer.Execute($"INSERT INTO {table} ({table}) VALUES ('optimize')");
        }
    }

    /// <summary>On any thread, beside the batches.</summary>
    public void Run()
    {
        InSteps(Show);
        view.Use(_ => unused.Conclude());
        InSteps(Clear);
        view.Use(static db => db.SyncMainFile());

        void InSteps(Action<Database, IEnumerable<uint>> work)
        {
            foreach (uint[] step in unused.Numbers.Chunk(PagesInStep))
            {
                view.Use(db => work(db, step));
            }
        }
    }

    /// <summary>Between two batches. Returns why the purge has to be repeated; null if it is complete.</summary>
    public string? End()
    {
        SortedSet<uint> changed = view.Use(_ => writer.PagesInWal(checkpointer.Frames, unused.PageBytes));
        view.Dispose();
        if (checkpointer.EmptyWal() is { } why)
        {
            return why;
        }

        unused.Resize(writer);
        changed.RemoveWhere(number => number > unused.Pages);
        Show(writer, changed);
        unused.Conclude();
        Clear(writer, changed);

        // A cached page would bring its old bytes back with its next change.
        writer.Execute("PRAGMA shrink_memory");
        writer.SyncMainFile();
        return null;
    }

    public void Dispose() => view.Dispose();

    private void Show(Database db, IEnumerable<uint> numbers)
    {
        foreach (uint number in numbers)
        {
            db.ReadMainFile(_page, OffsetOf(number));
            unused.Show(number, _page);
        }
    }

    private void Clear(Database db, IEnumerable<uint> numbers)
    {
        foreach (uint number in numbers)
        {
            db.ReadMainFile(_page, OffsetOf(number));
            if (unused.Clear(number, _page))
            {
                db.WriteMainFile(_page, OffsetOf(number));
            }
        }
    }

    private long OffsetOf(uint number) => (number - 1L) * _page.Length;
}
