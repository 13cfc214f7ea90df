using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using Microsoft.Data.Sqlite;
using RaftActors.EntityFrameworkCore.Client;
using RaftActors.EntityFrameworkCore.Texts;
using RaftActors.EntityFrameworkCore.Writes;
using RaftActors.Sqlite.Ado;
using RaftActors.Sqlite.Clients;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Sql;

namespace RaftActors.EntityFrameworkCore.Ado;

/// <summary>
/// A connection to a <see cref="RaftDatabase"/>, for one caller at a time. Outside of a transaction, a text that only reads runs
/// on this node's replica, and one that writes is a command.
/// </summary>
/// <param name="name">The database's name.</param>
/// <param name="owner">The name of the context, or of whatever else has created it.</param>
/// <param name="find">Gets the name at the first use, so that a context which only builds its model needs no node.</param>
/// <param name="timeout">The context's command timeout.</param>
internal sealed class ReplicatedConnection(string name, string owner, Func<string, DatabaseSource> find, Func<int?> timeout)
    : DbConnection
{
    private readonly List<ReplicatedReader> _readers = [];
    private DatabaseSource? _source;
    private DatabaseClient? _client;
    private TextRunner? _texts;
    private SharedView? _view;
    private ConnectionState _state;

    public string Owner => owner;

    /// <summary>The database's name. It is empty while a connection of the factory has no connection string.</summary>
    public string Name { get; private set; } = name;

    /// <summary>True for a connection of the factory. Any other belongs to one database.</summary>
    public bool CanChangeDatabase { get; init; }

    /// <summary>It is kept, so that the connection never passes to another host with a database of the same name.</summary>
    public DatabaseSource Source => _source ??= find(Name);

    public bool IsInTransaction => Transactions.Current is not null;

    public TransactionControl Transactions => field ??= new(this);

    /// <summary>The next command does not run, but gets its result from this: it is a step of a larger write.</summary>
    public Func<ValueTask<StepResult>>? NextResult { get; set; }

    public ClientState Client { get; private set; } = new();

    public FunctionGuard Guard { get; } = new();

    public long AppliedWrites { get; private set; }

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

    public override string Database => "main";

    public override string DataSource => ConnectionStrings.DataSourceOf(Name);

    public override string ServerVersion => SqliteLibrary.NameOf(SqliteLibrary.Version);

    public override ConnectionState State => _state;

    protected override DbProviderFactory DbProviderFactory => RaftProviderFactory.Instance;

    private TextRunner Texts => _texts ??= new(this);

    public override void ChangeDatabase(string databaseName) => throw new NotSupportedException("A connection belongs to one stream.");

    public override DataTable GetSchema() => GetSchema(DbMetaDataCollectionNames.MetaDataCollections);

    public override DataTable GetSchema(string collectionName) => GetSchema(collectionName, []);

    /// <summary>The collections of Microsoft.Data.Sqlite describe only the library, and need no open connection.</summary>
    public override DataTable GetSchema(string collectionName, string?[] restrictionValues)
    {
        using SqliteConnection plain = new();
        return plain.GetSchema(collectionName, restrictionValues);
    }

    public override void Open()
    {
        if (Name.Length == 0)
        {
            throw new InvalidOperationException(ConnectionStrings.Missing);
        }

        ChangeState(ConnectionState.Open);
    }

    public override void Close()
    {
        Transactions.Rollback();
        while (_readers is [.., var last])
        {
            last.Discard();
        }

        ChangeState(ConnectionState.Closed);
    }

    public Call BeginCall(bool isAsync, CancellationToken token = default) => Call.Begin(isAsync, timeout(), token);

    /// <inheritdoc cref="WriteLock.MigrateAsync"/>
    /// <param name="call">The call that waits.</param>
    /// <param name="isNeeded">Asked first, so that a node whose database is up to date starts without a write.</param>
    /// <param name="work">The work.</param>
    public async ValueTask<bool> MigrateAsync(Call call, Func<ValueTask<bool>> isNeeded, Func<ValueTask<bool>> work)
    {
        _client = await Source.ConnectAsync(call, isMigration: true).ConfigureAwait(false);
        return IsInTransaction ? await work().ConfigureAwait(false)
            : await isNeeded().ConfigureAwait(false) && await _client.Lock.MigrateAsync(owner, call, work).ConfigureAwait(false);
    }

    /// <summary>Migrates. If the context then stores data protection keys and has none, one node creates the key for all.</summary>
    public async ValueTask<bool> PrepareAsync(Type context, Call call, Func<ValueTask<bool>> isNeeded, Func<ValueTask<bool>> work)
    {
        bool result = await MigrateAsync(call, isNeeded, work).ConfigureAwait(false);
        if (!IsInTransaction && Source.FirstKeyIn(context) is { } key)
        {
            await MigrateAsync(call, () => call.RunBlockingAsync(key.IsMissing), () => call.RunBlockingAsync(key.CreateIfMissing))
                .ConfigureAwait(false);
        }

        return result;
    }

    public async ValueTask<ReplicatedReader> ExecuteAsync(string sql, StateParameters parameters, bool closesConnection, Call call)
    {
        CheckOpen();
        call.Token.ThrowIfCancellationRequested();
        using IDisposable? running = _client?.Startup?.BeginCall();
        (Func<ValueTask<StepResult>>? sent, NextResult) = (NextResult, null);
        ReplicatedReader reader = sent is not null
            ? ReaderOf(await sent().ConfigureAwait(false))
            : await Texts.RunAsync(sql, parameters, call).ConfigureAwait(false);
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

    /// <summary>Runs statements in the transaction, as a query, or as a write of their own.</summary>
    public ValueTask<ReplicatedReader> RunAsync(SqlText text, StateParameters parameters, Call call) =>
        Transactions.Current is { } transaction
            ? new(transaction.Execute(text, parameters, call.Token))
            : ExecuteAloneAsync(text, parameters, call);

    /// <summary>The call gets its time anew after the first connection, which may have waited for the start of the node.</summary>
    /// <remarks>A node that start-up code has started stops when that of the host replaces it.</remarks>
    public async ValueTask<(DatabaseClient Client, Call Call)> ConnectAsync(Call call) => _client is { HasStopped: false, Startup: null }
        ? (_client, call)
        : (_client = await Source.ConnectAsync(call, isMigration: false).ConfigureAwait(false), call.Restart(call.Limit));

    /// <summary>Sends steps as one command.</summary>
    public async ValueTask<Outcome> WriteAsync(Step[] steps, Call call)
    {
        (DatabaseClient client, call) = await ConnectAsync(call).ConfigureAwait(false);
        using IDisposable? running = client.Startup?.BeginCall();

        // Later reads must see it, even if its outcome is unknown.
        _view = null;
        WriteRequest write = new(steps) { Counters = Client.Counters };
        Outcome outcome = await new AutocommitWrite(this, client, write, call).RunAsync().ConfigureAwait(false);
        Client.Counters = outcome.Counters;
        Client.SetOption(SqlOptions.DefersForeignKeys, isOn: false);
        if (outcome.Verdict == Verdict.Done)
        {
            OnWritten();
        }

        return outcome;
    }

    public void OnWritten() => AppliedWrites++;

    /// <summary>Runs the statements that the open readers of a transaction have not reached, which its end would drop.</summary>
    public void FinishReadersOf(IReaderSource source) => _readers.ForEach(reader => reader.FinishIfOf(source));

    public void OnTransactionEnded() => _view = null;

    protected override DbCommand CreateDbCommand() =>
        new ReplicatedCommand { Connection = this, CommandTimeout = timeout() ?? Call.DefaultSeconds };

    protected override DbTransaction BeginDbTransaction(IsolationLevel isolationLevel) =>
        Call.ResultOf(BeginAsync(BeginCall(isAsync: false)));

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

    private static ReplicatedReader ReaderOf(StepResult result) => new(new ResultReader(result.Checked()));

    private ValueTask<ConnectionTransaction> BeginAsync(Call call)
    {
        CheckOpen();
        return Transactions.BeginAsync(call);
    }

    private async ValueTask<ReplicatedReader> ExecuteAloneAsync(SqlText text, StateParameters parameters, Call call)
    {
        (DatabaseClient client, call) = await ConnectAsync(call).ConfigureAwait(false);

        // Temporary tables exist only in a draft, so a query of them takes the way of a write that changes nothing.
        if (!text.IsWrite && !Client.NeedsTemporary(text.Sql))
        {
            if (_view?.Serves(Client.Functions) != true || !_readers.Exists(open => open.IsReading(_view)))
            {
                _view = new(await client.OpenViewAsync(call, Client.Functions.Signature).ConfigureAwait(false));
            }

            if (_view.TryRead(text.Sql, parameters, Client, call.Token) is { } reader)
            {
                return reader;
            }
        }

        DbParameter[] all = [.. parameters.Cast<DbParameter>()];
        Step step = new(text.Sql, Array.ConvertAll(all, static p => p.ParameterName), Array.ConvertAll(all, SqlValues.ToStored));
        return ReaderOf((await WriteAsync([step], call).ConfigureAwait(false)).Results[0]);
    }

    /// <summary>As with another file, the application's own functions stay, and what SQL has set does not.</summary>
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
        Client = new() { Functions = Client.Functions };
        _source = null;
        _client = null;
        _texts = null;
    }

    private void CheckOpen()
    {
        Guard.Check();
        Transactions.CheckNotRolledBack();
        if (_state != ConnectionState.Open)
        {
            throw new InvalidOperationException("The connection is not open.");
        }
    }

    private void ChangeState(ConnectionState state)
    {
        (ConnectionState before, _state) = (_state, state);
        if (before != state)
        {
            OnStateChange(new StateChangeEventArgs(before, state));
        }
    }
}
