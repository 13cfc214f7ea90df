using System.Data;
using System.Data.Common;
using RaftActors.EntityFrameworkCore.Client;
using RaftActors.Sqlite.Ado;

namespace RaftActors.EntityFrameworkCore.Ado;

/// <summary>
/// A command of a <see cref="ReplicatedConnection"/>. It runs in that connection's transaction, whether or not it is given it.
/// </summary>
internal sealed class ReplicatedCommand : TextCommand
{
    // The reader of the last execution. It ends with the command, or else it would keep its connection on an old state.
    private ReplicatedReader? _reader;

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
    /// How long it waits for the other nodes and for the write lock. As on a plain file, it does not limit a running query.
    /// </summary>
    public override int CommandTimeout { get; set; } = Call.DefaultSeconds;

    public override int ExecuteNonQuery() => ChangesOf(Call.ResultOf(ExecuteAsync(default, isAsync: false, default)));

    public override async Task<int> ExecuteNonQueryAsync(CancellationToken cancellationToken) =>
        ChangesOf(await ExecuteAsync(default, isAsync: true, cancellationToken).ConfigureAwait(false));

    public override object? ExecuteScalar() => ScalarOf(Call.ResultOf(ExecuteAsync(default, isAsync: false, default)));

    public override async Task<object?> ExecuteScalarAsync(CancellationToken cancellationToken) =>
        ScalarOf(await ExecuteAsync(default, isAsync: true, cancellationToken).ConfigureAwait(false));

    protected override DbDataReader ExecuteDbDataReader(CommandBehavior behavior) =>
        Call.ResultOf(ExecuteAsync(behavior, isAsync: false, default));

    protected override async Task<DbDataReader> ExecuteDbDataReaderAsync(CommandBehavior behavior, CancellationToken cancellationToken) =>
        await ExecuteAsync(behavior, isAsync: true, cancellationToken).ConfigureAwait(false);

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _reader?.Dispose();
        }

        base.Dispose(disposing);
    }

    private async ValueTask<ReplicatedReader> ExecuteAsync(CommandBehavior behavior, bool isAsync, CancellationToken token)
    {
        ReplicatedConnection connection = DbConnection as ReplicatedConnection
            ?? throw new InvalidOperationException("The command has no connection.");
        if (DbTransaction is not null && DbTransaction.Connection != connection)
        {
            throw new InvalidOperationException("The command's transaction has ended, or belongs to another connection.");
        }

        Call call = Call.Begin(isAsync, CommandTimeout, token);
        StateParameters parameters = connection.NextResult is null ? ClientParameters.Resolve(CommandText, Arguments) : Arguments;
        bool closesConnection = behavior.HasFlag(CommandBehavior.CloseConnection);
        return _reader = await connection.ExecuteAsync(CommandText, parameters, closesConnection, call).ConfigureAwait(false);
    }
}
