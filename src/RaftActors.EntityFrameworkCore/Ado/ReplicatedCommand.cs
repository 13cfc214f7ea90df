using System.Data;
using System.Data.Common;
using RaftActors.EntityFrameworkCore.Client;
using RaftActors.Sqlite.Ado;

namespace RaftActors.EntityFrameworkCore.Ado;

/// <summary>
/// The ADO.NET command of a <see cref="ReplicatedConnection"/>. It runs in that connection's transaction, whether or not its own
/// <c>Transaction</c> is set.
/// </summary>
internal sealed class ReplicatedCommand : TextCommand
{
    /// <summary>
    /// The reader of the last execution. It is disposed with the command, because an open reader would keep its connection on an old state.
    /// </summary>
    private ReplicatedReader? _reader;

    /// <summary>The value of <see cref="CommandTimeout"/>; null while the default of the connection applies.</summary>
    private int? _timeout;

    /// <summary>Always <see cref="CommandType.Text"/>. Setting another type throws, because SQLite has no stored procedures.</summary>
    public override CommandType CommandType
    {
        get => CommandType.Text;
        set
        {
            if (value != CommandType.Text)
            {
                throw new ArgumentException($"SQLite has no commands of the type {value}. Use CommandType.Text.", nameof(value));
            }
        }
    }

    /// <summary>
    /// How many seconds the command waits for the other nodes and for the write lock; 0 for no limit. As on a plain file, it does not limit
    /// a running query.
    /// </summary>
    public override int CommandTimeout
    {
        get => _timeout ?? (DbConnection as ReplicatedConnection)?.KnownKeywords.Timeout ?? CallContext.DefaultSeconds;
        set => _timeout = value;
    }

    /// <summary>Runs the text to its end, and returns the number of changed rows. It blocks while it waits for the cluster.</summary>
    public override int ExecuteNonQuery() => ChangesOf(CallContext.ResultOf(ExecuteAsync(default, isAsync: false, default)));

    /// <summary>Runs the text to its end, and returns the number of changed rows.</summary>
    public override async Task<int> ExecuteNonQueryAsync(CancellationToken cancellationToken) =>
        ChangesOf(await ExecuteAsync(default, isAsync: true, cancellationToken).ConfigureAwait(false));

    /// <summary>
    /// Runs the text, and returns the first value of its first row; null if it has no row. It blocks while it waits for the cluster.
    /// </summary>
    public override object? ExecuteScalar() => ScalarOf(CallContext.ResultOf(ExecuteAsync(default, isAsync: false, default)));

    /// <summary>Runs the text, and returns the first value of its first row; null if it has no row.</summary>
    public override async Task<object?> ExecuteScalarAsync(CancellationToken cancellationToken) =>
        ScalarOf(await ExecuteAsync(default, isAsync: true, cancellationToken).ConfigureAwait(false));

    protected override DbDataReader ExecuteDbDataReader(CommandBehavior behavior) =>
        CallContext.ResultOf(ExecuteAsync(behavior, isAsync: false, default));

    protected override async Task<DbDataReader> ExecuteDbDataReaderAsync(CommandBehavior behavior, CancellationToken cancellationToken) =>
        await ExecuteAsync(behavior, isAsync: true, cancellationToken).ConfigureAwait(false);

    /// <summary>Also disposes the reader of the last execution, which releases the state that it reads.</summary>
    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _reader?.Dispose();
        }

        base.Dispose(disposing);
    }

    /// <summary>
    /// The one implementation of all blocking and asynchronous Execute methods: checks the command's connection and transaction, resolves
    /// its parameters, and runs its text on the connection.
    /// </summary>
    private async ValueTask<ReplicatedReader> ExecuteAsync(CommandBehavior behavior, bool isAsync, CancellationToken token)
    {
        ReplicatedConnection connection = DbConnection as ReplicatedConnection
            ?? throw new InvalidOperationException("The command has no connection.");
        if (DbTransaction is not null && DbTransaction.Connection != connection)
        {
            throw new InvalidOperationException("The command's transaction has ended, or belongs to another connection.");
        }

        CallContext call = connection.BeginCall(isAsync, _timeout, token);
        StateParameters parameters = connection.NextResult is null ? ClientParameters.Resolve(CommandText, Arguments) : Arguments;
        bool closesConnection = behavior.HasFlag(CommandBehavior.CloseConnection);
        ReplicatedReader reader = await connection.ExecuteAsync(CommandText, parameters, closesConnection, call).ConfigureAwait(false);
        _reader = reader;
        return reader;
    }
}
