using Microsoft.Data.Sqlite;
using RaftActors.Sqlite.Native;

namespace RaftActors.Sqlite.Sql;

/// <summary>Runs the application's reading SQL on one connection. A <see cref="WriteSession"/> adds commands.</summary>
/// <remarks>Callers hold <see cref="Gate"/>, so that a stray thread of the application cannot corrupt memory.</remarks>
internal class Session : IDisposable
{
    private readonly StatementRules _rules;
    private readonly CancellationToken _closing;
    private bool _isDisposed;

    public Session(Database db, Lock gate, FailureLatch failure, CancellationToken closing)
    {
        (Database, Gate, Failure, _closing) = (db, gate, failure, closing);
        _rules = new StatementRules(db);
        Functions = new CommandFunctions(db);
        Meter = new WorkMeter(db, () => ProducedBytes, MustStop);
    }

    public Database Database { get; }

    public Lock Gate { get; }

    public StatementCache Cache { get; } = new();

    public Phase Phase { get; protected set; }

    protected FailureLatch Failure { get; }

    protected CommandFunctions Functions { get; }

    protected WorkMeter Meter { get; }

    protected List<IOpenReader> Readers { get; } = [];

    /// <summary>The replicated time; null outside of a command.</summary>
    protected DateTimeOffset? Now { get; set; }

    /// <summary>Once it is set, all further SQL of the command or query throws it.</summary>
    protected Exception? Interruption { get; set; }

    protected virtual long ProducedBytes => Functions.RandomBytes;

    /// <summary>Throws unless this thread may use the connection now.</summary>
    public virtual void CheckAccess()
    {
        if (_isDisposed)
        {
            throw Closed();
        }

        // SQLite may have rolled the batch back, and a further statement would be committed on its own.
        Failure.ThrowIfSet();
        ThrowIfInterrupted();
    }

    public void Add(IOpenReader reader) => Readers.Add(reader);

    public void Remove(IOpenReader reader) => Readers.Remove(reader);

    /// <summary>A reader that stayed open would pin the WAL, and see later commands.</summary>
    public void CloseReaders()
    {
        while (Readers.Count > 0)
        {
            Readers[^1].Abandon();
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
        return statement;
    }

    /// <summary>The statement is bound, and about to run.</summary>
    public virtual void Start(Statement statement)
    {
        Meter.Start(statement);
        ThrowIfInterrupted();
    }

    /// <summary>The next row of a statement; null at its end.</summary>
    public object[]? Read(Statement statement)
    {
        try
        {
            ClockVfs.Now = Now;
            object[]? row = Meter.Read(statement.Handle);
            ThrowIfInterrupted();
            return row;
        }
        catch (SqliteException e) when (Interruption is not null && ResultCodes.MayBeInterruption(e))
        {
            throw Interruption;
        }
        catch (Exception e) when (e is SqliteException or OutOfMemoryException)
        {
            Classify(e);
            throw;
        }
    }

    /// <summary>Decides whether an error is that of the statement, or this member's failure.</summary>
    public virtual void Classify(Exception error)
    {
        if (error is SqliteException e && ResultCodes.IsOfStatement(e))
        {
            Rejections.Marked(e);
        }
        else if (error is not SqliteException { SqliteExtendedErrorCode: ResultCodes.CorruptVirtualTable })
        {
            Failure.Record(error);
        }
    }

    public void Dispose()
    {
        CloseReaders();
        Cache.Clear();
        _isDisposed = true;
    }

    /// <summary>Null if the running SQL may go on.</summary>
    protected virtual Exception? WhyStop() => _closing.IsCancellationRequested ? Closed() : null;

    private static InvalidOperationException Closed() => new("The database is closed.");

    private bool MustStop() => (Interruption ??= WhyStop()) is not null;

    private void ThrowIfInterrupted()
    {
        if (MustStop())
        {
            throw Interruption!;
        }
    }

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
            Failure.Record(e);
            throw;
        }
    }
}
