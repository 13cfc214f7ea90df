using RaftActors.Sqlite.Digests;
using RaftActors.Sqlite.Files;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Sql;

namespace RaftActors.Sqlite.Clients;

/// <summary>
/// A private, writable copy of one committed state, which costs only the pages that it changes. It follows the rules of commands, and
/// records its writes, so that a command can repeat them on the same state with the same results.
/// </summary>
internal sealed class Draft : WriteSession
{
    private readonly DraftFiles _files;

    private Draft(DraftFiles files, Database db, DraftLog log, Lock gate, CancellationToken closing)
        : base(db, gate, new ContentDigest(db), log, long.MaxValue, new FailureLatch(), closing) =>
        (_files, Log, Phase) = (files, log, Phase.VersionRaise);

    public DraftLog Log { get; }

    /// <param name="pages">The state.</param>
    /// <param name="file">The store's file.</param>
    /// <param name="options">The store's options.</param>
    /// <param name="reader">The session that has pinned the pages. The draft shares its gate.</param>
    /// <param name="closing">Interrupts the draft's SQL.</param>
    public static Draft Open(PinnedPages pages, string file, StoreOptions options, Session reader, CancellationToken closing)
    {
        DraftFiles files = new(pages, $"{file}-draft");
        Database? db = null;
        try
        {
            db = files.Connect(FormattableString.Invariant(
                $"PRAGMA temp_store = {reader.Database.Number("PRAGMA temp_store")}; PRAGMA cache_size = {options.DraftCachePages}"));
            db.EnforceForeignKeys(true);
            db.BeDefensive();
            return new Draft(files, db, new DraftLog(), reader.Gate, closing);
        }
        catch
        {
            db?.Dispose();
            files.Dispose();
            throw;
        }
    }

    // Reads are not repeated, so they may use the local time zone.
    public override Phase PhaseOf(Statement statement) => statement.Writes || statement.ChangesSchema ? Phase : Phase.Reading;

    public override void Start(Statement statement)
    {
        Now = DateTimeOffset.UtcNow;
        base.Start(statement);
    }

    /// <summary>Discards it. The caller holds the gate.</summary>
    public void Close()
    {
        Dispose();
        Database.Dispose();
        _files.Dispose();
    }
}
