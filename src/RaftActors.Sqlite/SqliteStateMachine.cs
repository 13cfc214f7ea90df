using System.Data.Common;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Sqlite.Ado;
using RaftActors.Sqlite.Files;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Plain;
using RaftActors.Sqlite.Sql;

namespace RaftActors.Sqlite;

/// <summary>
/// The base class of a typed state machine whose state is a SQLite database. Implement <see cref="IStateMachine{TCommand}"/> and its
/// handlers as for a state in memory, and run SQL on <see cref="Connection"/>.
/// </summary>
/// <remarks>
/// A rejected command leaves no change. A statement that violates a constraint, or that is refused because it could differ between members,
/// throws a <see cref="Microsoft.Data.Sqlite.SqliteException"/>, which rejects the command unless it is caught.
/// </remarks>
public abstract class SqliteStateMachine : IStateOnDisk, IImportsFiles, IStateInSqlite, IGeneratesKeys
{
    private readonly StateConnection _connection = new();
    private volatile string? _previousSqlite;

    /// <summary>The version of the schema and the logic. Raise it for each change; see <see cref="OnVersionRaised"/>.</summary>
    public virtual int StateMachineVersion => 1;

    /// <summary>
    /// The member's database, for Dapper or ADO.NET. It can write in a command, and only read in a query. It is always open, and is the
    /// same object for the life of the state machine. Do not use it from other threads.
    /// </summary>
    protected DbConnection Connection => _connection;

    /// <summary>The transaction of the current command. Statements use it even if they are not given it. RaftActors commits it.</summary>
    /// <exception cref="InvalidOperationException">No command is being applied.</exception>
    protected DbTransaction Transaction => _connection.Session?.Phase is Phase.Command or Phase.VersionRaise
        ? _connection.Transaction
        : throw NoCommand();

    /// <summary>
    /// The work after which the SQL of a command or timer is interrupted, in steps of SQLite's virtual machine; a billion by default.
    /// Statements, returned rows and written bytes count too. The command then fails like one that throws. Migrations have no limit.
    /// </summary>
    /// <remarks>Return a positive constant. A member stops at an entry that exceeds its limit and that others have applied.</remarks>
    protected virtual long MaxCommandSteps => StoreOptions.Default.MaxCommandSteps;

    /// <summary>Why operators must not change it with SQL, and what to do instead; null if they may.</summary>
    internal virtual string? WhyNoSqlChanges => null;

    /// <summary>Null for a state machine that writes everything at once.</summary>
    internal virtual IWriteBuffer? WriteBuffer => null;

    /// <inheritdoc cref="IStateInSqlite.RunsOnlySql"/>
    internal virtual bool RunsOnlySql => false;

    /// <inheritdoc cref="IStateInSqlite.NeedsSeeds"/>
    internal virtual bool NeedsSeeds => true;

    /// <inheritdoc/>
    bool IStateInSqlite.RunsOnlySql => RunsOnlySql;

    /// <inheritdoc/>
    bool IStateInSqlite.NeedsSeeds => NeedsSeeds;

    /// <inheritdoc/>
    long IStateInSqlite.MaxCommandSteps => MaxCommandSteps;

    /// <inheritdoc/>
    string IStateInSqlite.SqliteVersion => field ??= SqliteLibrary.NameOf(SqliteLibrary.Version);

    /// <inheritdoc/>
    string? IStateInSqlite.PreviousSqlite => _previousSqlite;

    /// <inheritdoc/>
    StreamId IGeneratesKeys.Stream { get; set; }

    /// <summary>Creates or changes the schema, which nothing else may. Every member runs it once, at the same log index.</summary>
    /// <param name="previous">The version of the schema so far; 0 for an empty database.</param>
    /// <param name="current">The version that it must have afterwards.</param>
    public abstract void OnVersionRaised(int previous, int current);

    /// <summary>
    /// Generates a key that is equal on all members and in a replay. Like <c>random()</c>, it follows from a secret seed in the log entry,
    /// and is as unpredictable as one of <see cref="Guid.NewGuid"/>.
    /// </summary>
    /// <exception cref="InvalidOperationException">No command is being applied, or another thread is applying it.</exception>
    protected Guid NewGuid()
    {
        if (_connection.Session is not WriteSession { Phase: Phase.Command or Phase.VersionRaise } session)
        {
            throw NoCommand();
        }

        lock (session.Gate)
        {
            session.CheckAccess();
            return session.NewGuid(((IGeneratesKeys)this).Stream);
        }
    }

    /// <inheritdoc/>
    string? IStateInSqlite.Describe(byte[] command) => Describe(command);

    /// <inheritdoc cref="IStateInSqlite.Describe"/>
    internal virtual string? Describe(byte[] command) => null;

    /// <summary>An operator's read in the state machine's own format. It runs in turn with the commands. No client can send one.</summary>
    internal virtual byte[] AnswerOperator(byte[] request) => throw NoJournal();

    /// <summary>The same for a change, which is applied as a command. Returns a summary for the logs, without any of the data.</summary>
    internal virtual string ApplyOperator(byte[] change, IApplyContext context) => throw NoJournal();

    /// <summary>Called within the command of any change by an operator, before it.</summary>
    internal virtual void OnOperatorChange()
    {
    }

    /// <inheritdoc cref="Internal.Members.FsmCaller.Stores.IPurgeableStore.IsDeleting"/>
    internal virtual bool IsDeleting() => false;

    private static InvalidOperationException NoCommand() => new("No command is being applied.");

    private static CommandRejectedException NoJournal() => new("The stream is not a journal of RaftActors.Persistence.");

    /// <inheritdoc/>
    LoadedFile IImportsFiles.Load(string path, string folder, bool mustRepeat, Action<string> onProgress, CancellationToken cancellation) =>
        PlainImport.Load(path, folder, mustRepeat, onProgress, cancellation, followsSqlite: RunsOnlySql);

    /// <inheritdoc/>
    IStateStore IStateOnDisk.OpenStore(string directory) => MaxCommandSteps is > 0 and var steps
        ? Checked(new SqliteStore(directory, _connection, OptionsWith(steps)) { Machine = this })
        : throw new InvalidOperationException($"{nameof(MaxCommandSteps)} must be positive.");

    /// <summary>The store was opened, or filled with a copy. A base class of ours throws if it cannot run on it.</summary>
    internal virtual void Check(IStateStore store)
    {
    }

    private StoreOptions OptionsWith(long steps) =>
        StoreOptions.Default with { MaxCommandSteps = steps, OnOtherSqlite = version => _previousSqlite = version };

    private SqliteStore Checked(SqliteStore store)
    {
        try
        {
            WriteBuffer?.Clear();
            Check(store);
            return store;
        }
        catch
        {
            store.Dispose();
            throw;
        }
    }
}
