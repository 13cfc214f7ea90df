using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using Microsoft.Data.Sqlite;
using RaftActors.EntityFrameworkCore.Client;
using RaftActors.EntityFrameworkCore.Texts;
using RaftActors.EntityFrameworkCore.Writes;
using RaftActors.Internal.Members;
using RaftActors.Sqlite.Ado;
using RaftActors.Sqlite.Clients;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Sql;

namespace RaftActors.EntityFrameworkCore.Ado;

/// <summary>
/// The ADO.NET connection to a <see cref="RaftDatabase"/>, for one caller at a time. Outside of a transaction, a text that only reads runs
/// on this node's replica, and one that writes is proposed to the log.
/// </summary>
/// <param name="name">The database's name.</param>
/// <param name="owner">The name of the context, or of whatever else has created it.</param>
/// <param name="find">
/// Resolves the name to the database. It is called at the first use, so that a context which only builds its model needs no node.
/// </param>
/// <param name="timeout">Returns the context's command timeout in seconds; null for the default.</param>
/// <param name="keywords">The keywords from the context's options. They take precedence over those of the database's declaration.</param>
internal sealed class ReplicatedConnection(
    string name, string owner, Func<string, DatabaseSource> find, Func<int?> timeout, ConnectionKeywords keywords = default)
    : DbConnection
{
    /// <summary>The open readers of this connection. Each removes itself when it is closed.</summary>
    private readonly List<ReplicatedReader> _readers = [];

    /// <summary>
    /// The object that finds this connection's database on its node and connects to it. It caches <see cref="Source"/>, and is null until
    /// the first use, and after a change of the database.
    /// </summary>
    private DatabaseSource? _source;

    /// <summary>The database's client from the last connect; null until a statement or a transaction needs the database.</summary>
    private DatabaseClient? _client;

    /// <summary>
    /// The object that splits this connection's command texts into SQL, pragmas and transaction statements, and runs those. Null until the
    /// first command, and after a change of the database.
    /// </summary>
    private TextRunner? _texts;

    /// <summary>
    /// The read view of the last query outside of a transaction, which further queries share while a reader is still reading it. It is
    /// cleared by a write and by the end of a transaction, so that later queries see their changes.
    /// </summary>
    private SharedView? _view;

    private ConnectionState _state;

    /// <summary>
    /// True if the keywords have been applied since the connection was last opened. That waits for its first use, because the database's
    /// own keywords are known only to its node.
    /// </summary>
    private bool _hasAppliedKeywords;

    /// <summary>The name of the DbContext, or of whatever else has created the connection, for health warnings and log lines.</summary>
    public string Owner => owner;

    /// <summary>The database's name. It is empty while a connection of the factory has no connection string.</summary>
    public string Name { get; private set; } = name;

    /// <summary>
    /// True for a connection of the provider factory, whose connection string chooses its database. Any other connection belongs to one
    /// database.
    /// </summary>
    public bool CanChangeDatabase { get; init; }

    /// <summary>
    /// The object that connects to this connection's database on its node, looked up at the first use. It is kept, so that the connection
    /// never passes to another host with a database of the same name.
    /// </summary>
    public DatabaseSource Source => _source ??= find(Name);

    /// <summary>The connection's keywords, without those of its database until <see cref="Source"/> has been looked up.</summary>
    public ConnectionKeywords KnownKeywords => keywords.Or(_source?.Keywords ?? default);

    /// <summary>True while the connection has an open transaction, whether ADO.NET or SQL has begun it.</summary>
    public bool IsInTransaction => Transactions.Current is not null;

    /// <summary>Begins and ends this connection's transactions, and knows the current one.</summary>
    public TransactionControl Transactions => field ??= new(this);

    /// <summary>
    /// If set, the next command does not run its SQL, but gets its result from this function, which is then cleared. A save that is sent as
    /// one write uses it to give each of EF Core's batches the result of its step.
    /// </summary>
    public Func<ValueTask<StepResult>>? NextResult { get; set; }

    /// <summary>
    /// What SQLite would keep in a connection to a plain file: options, counters, temporary objects and user-defined functions.
    /// </summary>
    public ClientState ClientState { get; private set; } = new();

    /// <summary>Keeps a user-defined SQL function from using this connection while the connection is calling that function.</summary>
    public FunctionGuard Guard { get; } = new();

    /// <summary>
    /// How many writes and commits of this connection were acknowledged. Callers compare it before and after an operation, to know whether
    /// a failure came after something was written.
    /// </summary>
    public long AppliedWrites { get; private set; }

    /// <summary>
    /// The connection string, which only names the database. Setting it chooses the database of a connection of the factory; on any other
    /// connection it must name the same database.
    /// </summary>
    [AllowNull]
    public override string ConnectionString
    {
        get => Name.Length == 0 ? "" : ConnectionStrings.Of(Name);
        set
        {
            if (CanChangeDatabase)
            {
                ChooseDatabase(ConnectionStrings.DatabaseIn(value));
            }
            else
            {
                ConnectionStrings.Check(value, Name);
            }
        }
    }

    /// <summary>
    /// Always "main", SQLite's name for a connection's database. The replicated database's own name is <see cref="Name"/>.
    /// </summary>
    public override string Database => "main";

    public override string DataSource => ConnectionStrings.DataSourceOf(Name);

    /// <summary>The version of the SQLite library on this node.</summary>
    public override string ServerVersion => SqliteLibrary.NameOf(SqliteLibrary.Version);

    public override ConnectionState State => _state;

    protected override DbProviderFactory DbProviderFactory => RaftProviderFactory.Instance;

    /// <summary>The connection's keywords with those of its database, which this looks up.</summary>
    private ConnectionKeywords Keywords => Name.Length == 0 ? keywords : keywords.Or(Source.Keywords);

    /// <summary>Splits command texts into SQL, pragmas and transaction statements, and runs those.</summary>
    private TextRunner Texts => _texts ??= new(this);

    public override void ChangeDatabase(string databaseName) => throw new NotSupportedException("A connection belongs to one stream.");

    public override DataTable GetSchema() => GetSchema(DbMetaDataCollectionNames.MetaDataCollections);

    public override DataTable GetSchema(string collectionName) => GetSchema(collectionName, []);

    /// <summary>
    /// Returns a collection of metadata from Microsoft.Data.Sqlite. Those describe only the library, and so need no open connection.
    /// </summary>
    public override DataTable GetSchema(string collectionName, string?[] restrictionValues)
    {
        using SqliteConnection plain = new();
        return plain.GetSchema(collectionName, restrictionValues);
    }

    /// <summary>Marks the connection as open. It does not contact the database: the first statement or transaction does.</summary>
    public override void Open()
    {
        if (Name.Length == 0)
        {
            throw new InvalidOperationException(ConnectionStrings.Missing);
        }

        ChangeState(ConnectionState.Open);
    }

    /// <summary>Rolls back an open transaction, discards the open readers, and marks the connection as closed.</summary>
    public override void Close()
    {
        Transactions.Rollback();
        while (_readers is [.., var last])
        {
            last.Discard();
        }

        _hasAppliedKeywords = false;
        ChangeState(ConnectionState.Closed);
    }

    /// <inheritdoc cref="ClientState.EndScript"/>
    public void EndScript()
    {
        ClientState.EndScript();
        _hasAppliedKeywords = false;
    }

    /// <summary>Creates the context of a call that begins now, with the command timeout of this connection's DbContext.</summary>
    public CallContext BeginCall(bool isAsync, CancellationToken token = default) => BeginCall(isAsync, timeout(), token);

    /// <summary>
    /// Creates the context of a call with its own timeout; null for the connection's default. In a callback of the host's stop, even an
    /// asynchronous call blocks, as all calls on a plain file do: nobody awaits such a callback, so the process would end first.
    /// </summary>
    public CallContext BeginCall(bool isAsync, int? seconds, CancellationToken token) =>
        CallContext.Begin(isAsync && !HostPhase.IsInStopCallback, seconds ?? Keywords.Timeout, token);

    /// <summary>
    /// Runs migration work under the write lock, so that no other writer interleaves with it. Within a transaction, which has the lock
    /// already, it just runs the work. Returns the work's result, or false if it was not needed.
    /// </summary>
    /// <param name="call">The call that waits.</param>
    /// <param name="isNeeded">Asked first, so that a node whose database is up to date starts without a write.</param>
    /// <param name="work">The work.</param>
    public async ValueTask<bool> MigrateAsync(CallContext call, Func<ValueTask<bool>> isNeeded, Func<ValueTask<bool>> work)
    {
        _client = await Source.ConnectAsync(call, isMigration: true).ConfigureAwait(false);
        if (IsInTransaction)
        {
            return await work().ConfigureAwait(false);
        }

        if (!await isNeeded().ConfigureAwait(false))
        {
            return false;
        }

        return await _client.Lock.MigrateAsync(owner, call, work).ConfigureAwait(false);
    }

    /// <summary>
    /// Migrates like <see cref="MigrateAsync"/>, and returns its result. If the context also stores the host's data protection keys and has
    /// none yet, it then creates the first key under the write lock, so that all nodes use the same one.
    /// </summary>
    public async ValueTask<bool> PrepareAsync(Type context, CallContext call, Func<ValueTask<bool>> isNeeded, Func<ValueTask<bool>> work)
    {
        bool result = await MigrateAsync(call, isNeeded, work).ConfigureAwait(false);
        if (!IsInTransaction && Source.FirstKeyIn(context) is { } key)
        {
            await MigrateAsync(call, () => call.RunBlockingAsync(key.IsMissing), () => call.RunBlockingAsync(key.CreateIfMissing))
                .ConfigureAwait(false);
        }

        return result;
    }

    /// <summary>
    /// Executes a command's text, or takes its result from <see cref="NextResult"/> if that is set. Returns a reader, which the connection
    /// tracks until it is closed. With <paramref name="closesConnection"/>, closing that reader closes the connection too.
    /// </summary>
    public async ValueTask<ReplicatedReader> ExecuteAsync(string sql, StateParameters parameters, bool closesConnection, CallContext call)
    {
        CheckOpen();
        ApplyKeywords();
        call.Token.ThrowIfCancellationRequested();
        using IDisposable? running = _client?.Startup?.BeginCall();
        Func<ValueTask<StepResult>>? nextResult = NextResult;
        NextResult = null;
        ReplicatedReader reader;
        try
        {
            reader = nextResult is not null
                ? ReaderOf(await nextResult().ConfigureAwait(false))
                : await Texts.RunAsync(sql, parameters, call).ConfigureAwait(false);
        }
        catch (RaftActorsException e)
        {
            FailedCalls.Report(e);
            throw;
        }

        _readers.Add(reader);
        reader.Connection = this;
        reader.OnClosed = closed =>
        {
            _readers.Remove(closed);
            if (closesConnection)
            {
                Close();
            }
        };
        return reader;
    }

    /// <summary>
    /// Runs SQL statements: in the open transaction if there is one, and otherwise as a query or as a write of their own.
    /// </summary>
    public ValueTask<ReplicatedReader> RunAsync(SqlText text, StateParameters parameters, CallContext call)
    {
        if (IsInTransaction && !text.IsWrite)
        {
            _client?.Startup?.OnQuery();
        }

        return Transactions.Current is { } transaction
            ? new(transaction.Execute(text, parameters, call.Token))
            : ExecuteAloneAsync(text, parameters, call);
    }

    /// <summary>
    /// Returns the database's client, and the call to continue with. It connects at the first use, after the member has stopped, and each
    /// time for code that needs the start-up lock. Connecting may wait for the node's start, so the call's timeout then begins again.
    /// </summary>
    /// <remarks>A node that start-up code has started stops when that of the host replaces it.</remarks>
    public async ValueTask<(DatabaseClient Client, CallContext Call)> ConnectAsync(CallContext call)
    {
        if (_client is { HasStopped: false, Startup: null })
        {
            return (_client, call);
        }

        DatabaseClient client = await Source.ConnectAsync(call, isMigration: false).ConfigureAwait(false);
        _client = client;
        return (client, call.Restart(call.Limit));
    }

    /// <summary>
    /// Applies steps as one atomic write outside of a transaction. Afterwards the connection's counters and options are as they would be
    /// after a commit on a plain file.
    /// </summary>
    public async ValueTask<Outcome> WriteAsync(Step[] steps, CallContext call)
    {
        (DatabaseClient client, call) = await ConnectAsync(call).ConfigureAwait(false);
        using IDisposable? running = client.Startup?.BeginCall();

        // Later reads need a new view, because they must see the write, even if its outcome is unknown.
        _view = null;
        WriteRequest write = new(steps) { Counters = ClientState.Counters };
        Outcome outcome = await new AutocommitWrite(this, client, write, call).RunAsync().ConfigureAwait(false);
        ClientState.Counters = outcome.Counters;
        ClientState.SetOption(SqlOptions.DefersForeignKeys, isOn: false);
        if (outcome.Verdict == Verdict.Done)
        {
            OnWritten();
        }

        return outcome;
    }

    /// <summary>
    /// Counts an acknowledged write or commit in <see cref="AppliedWrites"/>, so that a later failure of the same operation is not reported
    /// as if nothing had been written.
    /// </summary>
    public void OnWritten() => AppliedWrites++;

    /// <summary>
    /// Runs the statements that a transaction's open readers have not reached yet. Called before its commit, which would otherwise drop
    /// them.
    /// </summary>
    public void FinishReadersOf(IReaderSource source) => _readers.ForEach(reader => reader.FinishIfFrom(source));

    /// <summary>Forgets the shared read view, so that the next query opens a new one and sees what the transaction has committed.</summary>
    public void OnTransactionEnded() => _view = null;

    protected override DbCommand CreateDbCommand() => timeout() is { } seconds
        ? new ReplicatedCommand { Connection = this, CommandTimeout = seconds }
        : new ReplicatedCommand { Connection = this };

    /// <summary>
    /// Begins a transaction, and blocks until it has the write lock. The isolation level is ignored: all transactions are serializable.
    /// </summary>
    protected override DbTransaction BeginDbTransaction(IsolationLevel isolationLevel) =>
        CallContext.ResultOf(BeginAsync(BeginCall(isAsync: false, CancellationToken.None)));

    /// <summary>
    /// Begins a transaction, and waits until it has the write lock. The isolation level is ignored: all transactions are serializable.
    /// </summary>
    protected override async ValueTask<DbTransaction> BeginDbTransactionAsync(
        IsolationLevel isolationLevel, CancellationToken cancellationToken) =>
        await BeginAsync(BeginCall(isAsync: true, cancellationToken)).ConfigureAwait(false);

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            Close();
        }

        base.Dispose(disposing);
    }

    /// <summary>Creates a reader over the complete result of a write, or throws that result's error.</summary>
    private static ReplicatedReader ReaderOf(StepResult result) => new(new ResultReader(result.ThrowIfFailed()));

    /// <summary>Checks that the connection is usable, and begins the transaction that <c>BeginTransaction</c> returns.</summary>
    private async ValueTask<ConnectionTransaction> BeginAsync(CallContext call)
    {
        CheckOpen();
        ApplyKeywords();
        try
        {
            return await Transactions.BeginAsync(call).ConfigureAwait(false);
        }
        catch (RaftActorsException e)
        {
            FailedCalls.Report(e);
            throw;
        }
    }

    /// <summary>
    /// Runs SQL outside of a transaction. A query reads the local replica after a read barrier, or shares the view of a reader that is
    /// still open. Any other text, and a query of temporary tables, is applied as one write of its own.
    /// </summary>
    private async ValueTask<ReplicatedReader> ExecuteAloneAsync(SqlText text, StateParameters parameters, CallContext call)
    {
        (DatabaseClient client, call) = await ConnectAsync(call).ConfigureAwait(false);

        // Temporary tables exist only in a draft, so a query of them takes the way of a write that changes nothing.
        if (!text.IsWrite && !ClientState.NeedsTemporary(text.Sql))
        {
            client.Startup?.OnQuery();

            // A query shares the view only with a reader that is within its rows, as it would share a snapshot on a plain file.
            if (_view?.Serves(ClientState.Functions) != true || !_readers.Exists(open => open.IsReading(_view)))
            {
                _view = new(await client.OpenViewAsync(call, ClientState.Functions.Signature).ConfigureAwait(false));
            }

            if (_view.TryRead(text.Sql, parameters, ClientState, call.Token) is { } reader)
            {
                return reader;
            }
        }

        DbParameter[] all = [.. parameters.Cast<DbParameter>()];
        Step step = new(text.Sql, Array.ConvertAll(all, static p => p.ParameterName), Array.ConvertAll(all, SqlValues.ToStored));
        Outcome outcome = await WriteAsync([step], call).ConfigureAwait(false);
        return ReaderOf(outcome.Results[0]);
    }

    /// <summary>
    /// Points a closed connection at another database. As with another SQLite file, the user-defined functions stay, and what SQL has set
    /// does not.
    /// </summary>
    private void ChooseDatabase(string database)
    {
        if (database == Name)
        {
            return;
        }

        if (_state != ConnectionState.Closed)
        {
            throw new InvalidOperationException("Close the connection before you change its connection string.");
        }

        Name = database;
        ClientState = new() { Functions = ClientState.Functions };
        _source = null;
        _client = null;
        _texts = null;
    }

    /// <summary>
    /// Throws unless the connection may be used now: it is open, the caller is not inside one of its user-defined functions, and it has no
    /// undisposed transaction that <c>ON CONFLICT ROLLBACK</c> has rolled back.
    /// </summary>
    private void CheckOpen()
    {
        Guard.Check();
        Transactions.CheckNotRolledBack();
        if (_state != ConnectionState.Open)
        {
            throw new InvalidOperationException("The connection is not open.");
        }
    }

    /// <summary>Gives the connection the options of its keywords, at its first use after it was opened.</summary>
    private void ApplyKeywords()
    {
        if (!_hasAppliedKeywords)
        {
            Keywords.ApplyTo(ClientState);
            _hasAppliedKeywords = true;
        }
    }

    /// <summary>Sets the connection's state, and raises ADO.NET's event if that has changed.</summary>
    private void ChangeState(ConnectionState state)
    {
        ConnectionState before = _state;
        _state = state;
        if (before != state)
        {
            OnStateChange(new StateChangeEventArgs(before, state));
        }
    }
}
