using Microsoft.Data.Sqlite;
using RaftActors.Sqlite.Digests;
using RaftActors.Sqlite.Native;
using static RaftActors.Sqlite.Native.Sqlite3;

namespace RaftActors.Sqlite.Sql;

/// <summary>Runs the application's SQL on the store's connection. Each statement and each command is atomic.</summary>
/// <remarks>
/// Queries use the same native connection as commands, and so the same page cache; a second one would lose its cache at every batch.
/// Callers hold <see cref="Gate"/>, so that a stray thread of the application cannot corrupt memory.
/// </remarks>
internal sealed class Session : IDisposable
{
    private readonly FailureLatch _failure;
    private readonly ContentDigest _digest;
    private readonly StatementRules _rules;
    private readonly CommandFunctions _functions;
    private readonly Savepoint _command;
    private readonly Savepoint _statement;
    private readonly List<IOpenReader> _readers = [];
    private ContentDigest.Mark _start;
    private DateTimeOffset? _now;
    private int _thread;
    private bool _hasWritten;
    private bool _hasSuspendedForeignKeys;
    private bool _isDisposed;

    // The corruption that a full-text index has reported in this command, and whether the command has let that exception pass.
    private SqliteException? _indexError;
    private bool _isIndexErrorUncaught;

    public Session(Database db, Lock gate, ContentDigest digest, FailureLatch failure)
    {
        (Database, Gate, _digest, _failure) = (db, gate, digest, failure);
        _rules = new StatementRules(db);
        _functions = new CommandFunctions(db);
        (_command, _statement) = (new Savepoint(db, "command"), new Savepoint(db, "statement"));
    }

    public Database Database { get; }

    public Lock Gate { get; }

    public StatementCache Cache { get; } = new();

    public Phase Phase { get; private set; }

    public void Begin(Phase phase, EntryId id, DateTimeOffset now)
    {
        CloseReaders();
        (Phase, _now, _thread, _hasWritten) = (phase, now, Environment.CurrentManagedThreadId, false);
        (_indexError, _isIndexErrorUncaught) = (null, false);
        _start = _digest.MarkCommand();
        _functions.BeginCommand(id, now);
    }

    public void End(bool keepChanges)
    {
        CloseReaders();
        bool isRaise = Phase == Phase.VersionRaise;
        (Phase, _now) = (Phase.Reading, null);
        if (_indexError is not null && (keepChanges || !_isIndexErrorUncaught))
        {
            // The cause may be this member's disk after all, so no result may depend on it.
            throw _indexError;
        }

        object? orphans = isRaise ? EndVersionRaise(keepChanges) : null;
        if (_hasWritten)
        {
            if (!keepChanges || orphans is not null)
            {
                Database.Step(_command.RollBack);
                _digest.RollBack(_start);
            }

            Database.Step(_command.Release);
        }

        if (orphans is not null)
        {
            throw new InvalidOperationException($"OnVersionRaised has left rows in the table {orphans} that violate a foreign key.");
        }

        _digest.ComputeStale();
    }

    /// <summary>The command has thrown this.</summary>
    public void OnUncaught(Exception exception) => _isIndexErrorUncaught |= exception == _indexError;

    /// <summary>Throws unless this thread may use the connection now.</summary>
    public void CheckAccess()
    {
        if (_isDisposed || (Phase != Phase.Reading && _thread != Environment.CurrentManagedThreadId))
        {
            throw new InvalidOperationException(_isDisposed
                ? "The database is closed."
                : "The connection was used from another thread while a command is applied. Use it only within Apply and queries.");
        }

        // SQLite may have rolled the batch back, and a further statement would be committed on its own.
        _failure.ThrowIfSet();
    }

    public void Add(IOpenReader reader) => _readers.Add(reader);

    public void Remove(IOpenReader reader) => _readers.Remove(reader);

    /// <summary>A reader that stayed open would pin the WAL, and see later commands.</summary>
    public void CloseReaders()
    {
        while (_readers.Count > 0)
        {
            _readers[^1].Abandon();
        }
    }

    /// <summary>A statement of a script, if it may run now; null after the last.</summary>
    public Statement? StatementOf(Script script, int index)
    {
        if (index == script.Statements.Count && !TryPrepareNext(script))
        {
            return null;
        }

        Statement statement = script.Statements[index];
        statement.Admit(Phase);
        if (statement.SetsForeignKeys is { } isOn)
        {
            _hasSuspendedForeignKeys |= !isOn;
            Database.EnforceForeignKeys(isOn);
        }

        return statement;
    }

    /// <summary>The next row of a statement; null at its end.</summary>
    public object[]? Read(Statement statement)
    {
        try
        {
            ClockVfs.Now = _now;
            return Database.Step(statement.Handle) ? Database.RowOf(statement.Handle) : null;
        }
        catch (Exception e) when (e is SqliteException or OutOfMemoryException)
        {
            Classify(e);
            throw;
        }
    }

    /// <summary>Runs a statement to its end, so that its errors appear now, whatever becomes of the rows that it returns.</summary>
    /// <returns>The number of changed rows; -1 for a change of the schema.</returns>
    public int Write(Statement statement, out Queue<object[]>? rows)
    {
        // Without a savepoint, SQLite keeps part of a statement after some errors, and does not say which part.
        Savepoint savepoint = _hasWritten ? _statement : _command;
        Run(savepoint.Begin);
        _hasWritten = true;
        ContentDigest.Mark mark = _digest.MarkStatement();
        _digest.IsPaused = statement.Verb == "ALTER";
        try
        {
            rows = null;
            while (Read(statement) is { } row)
            {
                (rows ??= new()).Enqueue(row);
            }

            if (_digest.HasLargestRowid)
            {
                throw Rejections.Refusal($"The rowid {long.MaxValue} cannot be used: after it, SQLite chooses rowids at random.");
            }

            int changes = statement.ChangesSchema ? -1 : sqlite3_changes(Database.Handle);
            Complete(changes);
            return changes;
        }
        catch (SqliteException) when (_failure.First is null)
        {
            // If the batch has changed the schema, a rollback aborts all readers, and batches differ between members.
            _readers.ForEach(static reader => reader.Buffer());
            _failure.ThrowIfSet();
            Run(savepoint.RollBack);
            _digest.RollBack(mark);
            _functions.OnChanged(0);
            throw;
        }
        catch (OutOfMemoryException e)
        {
            _failure.Record(e);
            throw;
        }
        finally
        {
            _digest.IsPaused = false;
            if (savepoint == _statement && _failure.First is null)
            {
                Run(savepoint.Release);
            }
        }
    }

    /// <summary>Decides whether an error rejects the command or is this member's failure.</summary>
    public void Classify(Exception error)
    {
        if (error is SqliteException e && IsOfStatement(e))
        {
            Rejections.Marked(e);
        }
        else if (error is SqliteException { SqliteExtendedErrorCode: ResultCodes.CorruptVirtualTable } ofIndex
            && (Phase == Phase.Reading || Database.IsInTransaction))
        {
            // Mostly a bug that every member meets. As the store's failure it would stop them all, with no entry to skip.
            _indexError ??= ofIndex;
        }
        else
        {
            _failure.Record(error);
        }
    }

    public void Dispose()
    {
        CloseReaders();
        Cache.Clear();
        _isDisposed = true;
    }

    // AUTOINCREMENT reports a full disk for the row after the largest rowid.
    private bool IsOfStatement(SqliteException e) =>
        (ResultCodes.IsOfStatement(e) || (e.SqliteErrorCode == ResultCodes.Full && _digest.HasLargestRowid))
        && (Phase == Phase.Reading || Database.IsInTransaction);

    private bool TryPrepareNext(Script script)
    {
        try
        {
            if (script.Rest.IsEmpty || _rules.Prepare(script.Rest.Span, Phase, out int length) is not { } statement)
            {
                script.Rest = default;
                return false;
            }

            script.Statements.Add(statement);
            script.Rest = script.Rest[length..];
            if (statement.Verb is "PRAGMA" or "EXPLAIN")
            {
                // They do their work when they are prepared.
                Cache.Evict(script);
            }

            return true;
        }
        catch (SqliteException e) when (!ResultCodes.IsOfStatement(e))
        {
            _failure.Record(e);
            throw;
        }
    }

    private void Complete(int changes)
    {
        if (changes >= 0)
        {
            _functions.OnChanged(changes);
            return;
        }

        Cache.Clear();
        try
        {
            _digest.OnSchemaChanged();
        }
        catch (SqliteException e)
        {
            _failure.Record(e);
            throw;
        }
    }

    /// <summary>Returns the name of a table that violates a foreign key, if there is one.</summary>
    private object? EndVersionRaise(bool keepChanges)
    {
        Cache.Clear();
        Database.Execute("PRAGMA legacy_alter_table = OFF");
        Database.EnforceForeignKeys(true);
        bool mustCheck = keepChanges && _hasSuspendedForeignKeys;
        _hasSuspendedForeignKeys = false;
        if (mustCheck && Database.Query("SELECT \"table\" FROM pragma_foreign_key_check LIMIT 1") is [[var table]])
        {
            return table;
        }

        return null;
    }

    private void Run(nint own)
    {
        try
        {
            Database.Step(own);
        }
        catch (SqliteException e)
        {
            _failure.Record(e);
            throw;
        }
    }

    private sealed class Savepoint(Database db, string name)
    {
        public nint Begin { get; } = db.Keep($"SAVEPOINT {name}");

        public nint RollBack { get; } = db.Keep($"ROLLBACK TO {name}");

        public nint Release { get; } = db.Keep($"RELEASE {name}");
    }
}
