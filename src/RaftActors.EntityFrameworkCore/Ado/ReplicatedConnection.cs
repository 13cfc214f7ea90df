using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using Microsoft.Data.Sqlite;
using RaftActors.EntityFrameworkCore.Client;
using RaftActors.EntityFrameworkCore.Writes;
using RaftActors.Sqlite.Ado;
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
    private ReplicatedTransaction? _transaction;
    private SharedView? _view;
    private ConnectionState _state;

    public string Owner => owner;

    public bool IsInTransaction => _transaction is not null;

    /// <summary>The next command does not run, but gets this: it has been sent already, as a step of a larger write.</summary>
    public StepResult? NextResult { get; set; }

    /// <inheritdoc cref="Session.Counters"/>
    public (long Changes, long LastRowid) Counters { get; set; }

    /// <summary>What <c>PRAGMA legacy_alter_table</c> has last set. Each draft begins with it.</summary>
    public bool IsLegacyAlter { get; set; }

    public long AppliedWrites { get; private set; }

    /// <summary>It names no file, and cannot be changed.</summary>
    [AllowNull]
    public override string ConnectionString { get => ConnectionStrings.Of(name); set => ConnectionStrings.Check(value, name); }

    public override string Database => "main";

    public override string DataSource => name;

    public override string ServerVersion => SqliteLibrary.NameOf(SqliteLibrary.Version);

    public override ConnectionState State => _state;

    public override void ChangeDatabase(string databaseName) => throw new NotSupportedException("A connection belongs to one stream.");

    public override void Open() => ChangeState(ConnectionState.Open);

    public override void Close()
    {
        _transaction?.Rollback();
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
        ReplicatedReader reader;
        try
        {
            reader = sent is not null ? ReaderOf(sent)
                : _transaction is { } transaction ? transaction.Execute(SqlText.Of(sql, isInTransaction: true), parameters, call.Token)
                : await ExecuteAloneAsync(SqlText.Of(sql, isInTransaction: false), parameters, call).ConfigureAwait(false);
        }
        catch (SqliteException e) when (e.Message == StatementRules.OwnTransaction)
        {
            throw Rejections.Refusal("Begin and end a transaction with BeginTransaction, Commit and Rollback. A savepoint needs one.");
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

    /// <summary>Sends steps as one command.</summary>
    public async ValueTask<Outcome> WriteAsync(Step[] steps, Call call)
    {
        (DatabaseClient client, call) = await ConnectAsync(call).ConfigureAwait(false);

        // Later reads must see it, even if its outcome is unknown.
        _view = null;
        WriteRequest write = new(steps) { Counters = Counters };
        Outcome outcome = await new AutocommitWrite(this, client, write, call).RunAsync().ConfigureAwait(false);
        Counters = outcome.Counters;
        if (outcome.Verdict == Verdict.Done)
        {
            OnWritten();
        }

        return outcome;
    }

    public void OnWritten() => AppliedWrites++;

    /// <summary>Runs the statements that the open readers of a transaction have not reached, which its end would drop.</summary>
    public void FinishReadersOf(IReaderSource source) => _readers.ForEach(reader => reader.FinishIfOf(source));

    public void OnTransactionEnded() => (_transaction, _view) = (null, null);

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

    private async ValueTask<(DatabaseClient Client, Call Call)> ConnectAsync(Call call) => _client is not null
        ? (_client, call)
        : (_client = await find().ConnectAsync(call, isMigration: false).ConfigureAwait(false), call.Restart(call.Limit));

    private async ValueTask<ReplicatedTransaction> BeginAsync(Call call)
    {
        CheckOpen();
        if (IsInTransaction)
        {
            throw new InvalidOperationException("The connection is in a transaction already. Use a savepoint.");
        }

        (DatabaseClient client, call) = await ConnectAsync(call).ConfigureAwait(false);
        return _transaction = await ReplicatedTransaction.BeginAsync(this, client, call).ConfigureAwait(false);
    }

    private async ValueTask<ReplicatedReader> ExecuteAloneAsync(SqlText text, StateParameters parameters, Call call)
    {
        if (text.Verb.Length == 0)
        {
            return ReaderOf(text.IsUpkeep ? StepResult.Unchanged : StepResult.None);
        }

        (DatabaseClient client, call) = await ConnectAsync(call).ConfigureAwait(false);
        if (!text.IsWrite)
        {
            if (_view is not { IsOpen: true } || !_readers.Exists(open => open.IsReading(_view)))
            {
                _view = new(await client.OpenViewAsync(call).ConfigureAwait(false));
            }

            if (_view.TryRead(text.Sql, parameters, Counters, call.Token) is { } reader)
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
