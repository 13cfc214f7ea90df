using Microsoft.Data.Sqlite;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Sql;

namespace RaftActors.Sqlite.Clients;

/// <summary>Decides whether the foreign keys allow the commit of a transaction on a <see cref="Draft"/>.</summary>
/// <remarks>
/// As on a plain file, a connection that has turned them off may leave orphans: rows that refer to missing rows. A table with a deferred
/// key must have none, though. SQLite counts the violations of such keys across a whole batch, and mending an old orphan would let a later
/// command of that batch pass with a new one.
/// </remarks>
/// <param name="draft">The draft.</param>
/// <param name="before">A connection on the state that the draft began with.</param>
internal sealed class ForeignKeyCheck(Draft draft, Database before)
{
    private const string CountOrphans = "SELECT count(*), min(\"table\") FROM pragma_foreign_key_check";

    private bool _hasUncheckedWrites;
    private bool _hasChangedSchema;

    // The most orphans that the commit may leave, beside the limit that the draft's first state sets. Null if it may leave any number.
    private long? _maxOrphans;

    /// <summary>
    /// The application has turned foreign keys off within its transaction. A plain file ignores that, and so would get no new orphans.
    /// </summary>
    /// <remarks>Earlier commits of the draft may have mended some of the orphans that it began with, so they are counted anew.</remarks>
    public void RefuseNewOrphans() => _maxOrphans ??= draft.HasCommits ? draft.Database.Number(CountOrphans) : long.MaxValue;

    /// <summary>SQLite forgets all deferred violations when <c>defer_foreign_keys</c> is turned off.</summary>
    public void OnViolationsForgotten() => _hasUncheckedWrites = true;

    public void OnWrite(Statement statement, SqlOptions options)
    {
        _hasUncheckedWrites |= !statement.IsTemporary && options.HasFlag(SqlOptions.IgnoresForeignKeys);
        _hasChangedSchema |= !statement.IsTemporary && statement.ChangesSchema;
    }

    /// <exception cref="SqliteException">They do not.</exception>
    public void Run()
    {
        if (draft.Database.HasDeferredViolations)
        {
            throw ResultCodes.ForeignKeyViolation();
        }

        // A member of release 0.6.0 aborts a commit that leaves any orphan.
        if (_hasUncheckedWrites && (_maxOrphans is not null || !draft.FollowsSqlite)
            && draft.Database.Query(CountOrphans) is [[long count, string table]]
            && (!draft.FollowsSqlite || count > _maxOrphans || count > before.Number(CountOrphans)))
        {
            throw Orphans($"rows of {table} refer to missing rows");
        }

        if ((_hasUncheckedWrites || _hasChangedSchema) && draft.Digest.TablesWithDeferredKeys.FirstOrDefault(HasOrphans) is { } deferring)
        {
            throw Orphans($"rows of {deferring} refer to missing rows, which a table with a deferred key must not have");
        }
    }

    private static SqliteException Orphans(string what) =>
        ResultCodes.ExceptionOf(ResultCodes.ForeignKey, $"FOREIGN KEY constraint failed: {what}");

    private bool HasOrphans(string table) =>
        draft.Database.Query($"SELECT 1 FROM pragma_foreign_key_check({Database.Literal(table)}, 'main') LIMIT 1") is not [];
}
