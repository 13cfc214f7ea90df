using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using RaftActors.EntityFrameworkCore.Client;
using RaftActors.EntityFrameworkCore.Texts;
using RaftActors.EntityFrameworkCore.Writes;
using RaftActors.Sqlite.Ado;
using RaftActors.Sqlite.Clients;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Sql;

namespace RaftActors.EntityFrameworkCore.Ado;

/// <summary>
/// A context's connection to a <see cref="RaftDatabase"/>, for one caller at a time. Outside of a transaction, a text that only reads runs
/// on this node's replica, and one that writes is a command.
/// </summary>
/// <param name="name">The database's name.</param>
/// <param name="owner">The name of the context.</param>
/// <param name="find">Called at the first use, so that a context which only builds its model needs no node.</param>
/// <param name="timeout">The context's command timeout.</param>
internal sealed class ReplicatedConnection(string name, string owner, Func<DatabaseSource> find, Func<int?> timeout) : DbConnection
{
    private readonly List<ReplicatedReader> _readers = [];
    private DatabaseClient? _client;
    private SharedView? _view;
    private ConnectionState _state;

    public string Owner => owner;

    public bool IsInTransaction => Transactions.Current is not null;

    public TransactionControl Transactions => field ??= new(this);

    /// <summary>The next command does not run, but gets this: it has been sent already, as a step of a larger write.</summary>
    public StepResult? NextResult { get; set; }

    public ClientState Client { get; } = new();

    public long AppliedWrites { get; private set; }

    /// <summary>It names no file, and cannot be changed.</summary>
    [AllowNull]
    public override string ConnectionString { get => ConnectionStrings.Of(name); set => ConnectionStrings.Check(value, name); }

    public override string Database => "main";

    public override string DataSource => name;

    public override string ServerVersion => SqliteLibrary.NameOf(SqliteLibrary.Version);

    public override ConnectionState State => _state;

    private TextRunner Texts => field ??= new(this);

    public override void ChangeDatabase(string databaseName) => throw new NotSupportedException("A connection belongs to one stream.");

    public override void Open() => ChangeState(ConnectionState.Open);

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
        _client = await find().ConnectAsync(call, isMigration: true).ConfigureAwait(false);
        return IsInTransaction ? await work().ConfigureAwait(false)
            : await isNeeded().ConfigureAwait(false) && await WriteLock.MigrateAsync(_client, owner, call, work).ConfigureAwait(false);
    }

    /// <summary>Migrates. If the context then stores data protection keys and has none, one node creates the key for all.</summary>
    public async ValueTask<bool> PrepareAsync(Type context, Call call, Func<ValueTask<bool>> isNeeded, Func<ValueTask<bool>> work)
    {
        bool result = await MigrateAsync(call, isNeeded, work).ConfigureAwait(false);
        if (!IsInTransaction && find().FirstKeyIn(context) is { } key)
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
        (StepResult? sent, NextResult) = (NextResult, null);
        ReplicatedReader reader = sent is not null ? ReaderOf(sent) : await Texts.RunAsync(sql, parameters, call).ConfigureAwait(false);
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
    public async ValueTask<(DatabaseClient Client, Call Call)> ConnectAsync(Call call) => _client is not null
        ? (_client, call)
        : (_client = await find().ConnectAsync(call, isMigration: false).ConfigureAwait(false), call.Restart(call.Limit));

    /// <summary>Sends steps as one command.</summary>
    public async ValueTask<Outcome> WriteAsync(Step[] steps, Call call)
    {
        (DatabaseClient client, call) = await ConnectAsync(call).ConfigureAwait(false);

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
        if (!text.IsWrite && !Client.Temporary.MayBeUsedBy(text.Sql))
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

    private void CheckOpen()
    {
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
