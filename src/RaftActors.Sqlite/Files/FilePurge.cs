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
