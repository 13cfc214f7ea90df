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

    private ValueTask<ReplicatedReader> ExecuteAsync(CommandBehavior behavior, bool isAsync, CancellationToken token) =>
        (DbConnection as ReplicatedConnection ?? throw new InvalidOperationException("The command has no connection.")).ExecuteAsync(
            CommandText, Arguments, behavior.HasFlag(CommandBehavior.CloseConnection), Call.Begin(isAsync, CommandTimeout, token));
}
