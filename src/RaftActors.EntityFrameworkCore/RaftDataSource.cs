using System.Data.Common;
using RaftActors.EntityFrameworkCore.Ado;
using RaftActors.EntityFrameworkCore.Client;

namespace RaftActors.EntityFrameworkCore;

/// <summary>
/// Opens connections to a <see cref="RaftDatabase"/> of this process, for Dapper and other code without a context. They behave like that
/// of a context with <c>UseRaft</c>. It is thread-safe, and holds nothing that has to be disposed.
/// </summary>
public sealed class RaftDataSource : DbDataSource
{
    private readonly string _name;
    private readonly IServiceProvider? _services;

    /// <summary>Creates a data source. The database is first needed by a command or a transaction.</summary>
    /// <param name="name">The name given to <c>AddRaftDatabase</c> or <c>WithRaftStream&lt;RaftDatabase&gt;</c>.</param>
    /// <param name="services">The application's services; null for the one host in this process that has the database.</param>
    public RaftDataSource(string name, IServiceProvider? services = null)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        _name = name;
        _services = services;
    }

    /// <summary>It names the database for <see cref="RaftProviderFactory"/>, and is no valid path.</summary>
    public override string ConnectionString => ConnectionStrings.Of(_name);

    /// <summary>
    /// Runs a migration tool on one node at a time. It waits without a limit for a majority and for the write lock, and holds that lock
    /// for all connections and contexts that <paramref name="migrate"/> uses. Their transactions commit one by one.
    /// </summary>
    /// <param name="migrate">Applies the migrations that are missing. It runs on every node that calls this method.</param>
    public void Migrate(Action migrate)
    {
        ArgumentNullException.ThrowIfNull(migrate);
        CallContext.ResultOf(RunExclusivelyAsync(
            CallContext.Begin(isAsync: false, seconds: null),
            () =>
            {
                migrate();
                return Task.CompletedTask;
            }));
    }

    /// <inheritdoc cref="Migrate"/>
    /// <param name="migrate">Applies the migrations that are missing. It runs on every node that calls this method.</param>
    /// <param name="cancellationToken">Ends the wait for a majority and for the lock.</param>
    public Task MigrateAsync(Func<Task> migrate, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(migrate);
        return RunExclusivelyAsync(CallContext.Begin(isAsync: true, seconds: null, cancellationToken), migrate).AsTask();
    }

    /// <inheritdoc/>
    protected override DbConnection CreateDbConnection() =>
        new ReplicatedConnection(_name, nameof(RaftDataSource), name => DatabaseSource.Find(_services, name), static () => null);

    private async ValueTask<bool> RunExclusivelyAsync(CallContext call, Func<Task> migrate)
    {
        DatabaseSource source = DatabaseSource.Find(_services, _name);
        source.Choose();
        DatabaseClient client = await source.ConnectAsync(call, isMigration: true).ConfigureAwait(false);
        bool hasBegun = false;
        try
        {
            return await client.Lock.MigrateAsync(nameof(RaftDataSource), call, RunAsync).ConfigureAwait(false);
        }
        catch (ProposalFailedException e) when (!hasBegun && WriteLock.IsUnavailable(e))
        {
            // Nobody can write now. A node whose database is up to date must start all the same.
            return await RunAsync().ConfigureAwait(false);
        }

        async ValueTask<bool> RunAsync()
        {
            hasBegun = true;
            await migrate().ConfigureAwait(false);
            return true;
        }
    }
}
