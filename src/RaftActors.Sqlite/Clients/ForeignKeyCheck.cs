using Microsoft.Data.Sqlite;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Sql;

namespace RaftActors.Sqlite.Clients;

/// <summary>Decides whether the foreign keys allow the commit of a transaction on a <see cref="Draft"/>.</summary>
/// <remarks>
/// As on a plain file, a connection that has turned them off may leave orphans: rows that refer to missing rows. A table with a deferred
/// key must have none, though. SQLite counts the violations of such keys across a whole batch, and fixing an old orphan would let a later
/// command of that batch pass with a new one.
/// </remarks>
/// <param name="draft">The draft.</param>
/// <param name="before">A connection on the state that the draft began with.</param>
internal sealed class ForeignKeyCheck(Draft draft, Database before)
{
    /// <summary>
    /// SQL that counts the orphans of the whole database (rows that violate a foreign key), and names one table that has some.
    /// </summary>
    private const string CountOrphans = "SELECT count(*), min(\"table\") FROM pragma_foreign_key_check";

    /// <summary>
    /// True if the transaction has made writes whose violations SQLite has not counted, because foreign keys were off or their deferral was
    /// ended. The commit may then have to search for orphans.
    /// </summary>
    private bool _hasUncheckedWrites;

    /// <summary>
    /// True if the transaction has changed the schema, which may have given a deferred key to a table that has orphans (rows that refer to
    /// missing rows). The commit then has to search such tables.
    /// </summary>
    private bool _hasChangedSchema;

    /// <summary>
    /// The most orphans (rows that refer to missing rows) that the commit may leave. It is null until the application turns foreign keys
    /// off within the transaction. Once it is set, the number of orphans in the state that the draft was copied from is a limit too.
    /// </summary>
    private long? _maxOrphans;

    /// <summary>
    /// Makes the commit fail if it leaves more orphans (rows that refer to missing rows) than there were before. Called when the
    /// application turns foreign keys off within its transaction: a plain file ignores that, and so would get no new orphans.
    /// </summary>
    /// <remarks>
    /// Earlier commits of the draft may have fixed some of the orphans that it began with, so they are counted again then.
    /// </remarks>
    public void RefuseNewOrphans() => _maxOrphans ??= draft.HasCommits ? draft.Database.Number(CountOrphans) : long.MaxValue;

    /// <summary>
    /// Called when <c>defer_foreign_keys</c> is turned off. SQLite then forgets all deferred violations, so the transaction's writes count
    /// as unchecked.
    /// </summary>
    public void OnViolationsForgotten() => _hasUncheckedWrites = true;

    /// <summary>
    /// Notes whether a write runs with foreign keys off, or changes the schema, after which the commit may have to search for violations
    /// itself. Writes of temporary objects do not count.
    /// </summary>
    public void OnWrite(Statement statement, SqlOptions options)
    {
        _hasUncheckedWrites |= !statement.IsTemporary && options.HasFlag(SqlOptions.IgnoresForeignKeys);
        _hasChangedSchema |= !statement.IsTemporary && statement.ChangesSchema;
    }

    /// <summary>
    /// Checks the foreign keys before the commit: there is no deferred violation, no new orphan (a row that refers to a missing row) where
    /// those are refused, and no orphan in a table with a deferred key.
    /// </summary>
    /// <exception cref="SqliteException">A foreign key is violated.</exception>
    public void Run()
    {
        if (draft.Database.HasDeferredViolations)
        {
            throw ResultCodes.ForeignKeyViolation();
        }

        if (_hasUncheckedWrites && FindRefusedOrphans() is { } table)
        {
            throw Orphans($"rows of {table} refer to missing rows");
        }

        if ((_hasUncheckedWrites || _hasChangedSchema) && draft.Digest.TablesWithDeferredKeys.FirstOrDefault(HasOrphans) is { } deferring)
        {
            throw Orphans($"rows of {deferring} refer to missing rows, which a table with a deferred key must not have");
        }
    }

    /// <summary>Creates SQLite's error for a violated foreign key, with a description of the rows.</summary>
    private static SqliteException Orphans(string what) =>
        ResultCodes.ExceptionOf(ResultCodes.ForeignKey, $"FOREIGN KEY constraint failed: {what}");

    /// <summary>
    /// Returns the name of a table with orphans (rows that refer to missing rows) if the commit would leave more of them than it may;
    /// otherwise null. Under the rules of release 0.6.0 it may leave none.
    /// </summary>
    private string? FindRefusedOrphans()
    {
        // Under those rules, members abort a commit that leaves any orphan.
        bool refusesAll = !draft.FollowsSqlite;
        if (_maxOrphans is null && !refusesAll)
        {
            return null;
        }

        if (draft.Database.Query(CountOrphans) is not [[long count, string table]])
        {
            return null;
        }

        return refusesAll || count > _maxOrphans || count > before.Number(CountOrphans) ? table : null;
    }

    /// <summary>True if this table of the draft has a row that refers to a missing row.</summary>
    private bool HasOrphans(string table) =>
        draft.Database.Query($"SELECT 1 FROM pragma_foreign_key_check({Database.Literal(table)}, 'main') LIMIT 1") is not [];
}
