using System.Data.Common;

namespace RaftActors.EntityFrameworkCore.Tests.Stores;

/// <summary>A fixture's database.</summary>
/// <param name="name">The fixture's name for it.</param>
/// <param name="connection">The shared connection.</param>
/// <param name="autocommits">Tests run without their surrounding transaction, and the rows are put back afterwards.</param>
public abstract class Store(string name, DbConnection connection, bool autocommits) : RelationalTestStore(name, shared: false, connection)
{
    private SeedRows? _seed;

    public static Store Of(TestStore store) => (Store)store;

    /// <summary>The suites' <c>UseTransaction</c>.</summary>
    public static void Join(DatabaseFacade database, IDbContextTransaction? transaction)
    {
        if (transaction is IInfrastructure<DbTransaction> real)
        {
            database.UseTransaction(real.Instance);
        }
    }

    /// <summary>The <c>UseTransaction</c> of suites that always begin a transaction. They call <see cref="RestoreRows"/> later.</summary>
    public void JoinOrEnd(DatabaseFacade database, IDbContextTransaction transaction)
    {
        if (autocommits)
        {
            transaction.Dispose();
        }
        else
        {
            Join(database, transaction);
        }
    }

    /// <summary>Undoes what a test has committed.</summary>
    public void RestoreRows() => _seed?.Restore();

    /// <summary>The suites' <c>BeginTransaction</c>. Disposing of the result undoes the test's changes.</summary>
    public IDbContextTransaction Begin(DatabaseFacade database) => autocommits ? new NoTransaction(_seed!) : database.BeginTransaction();

    /// <summary>The suites' <c>ExecuteWithStrategyInTransactionAsync</c>: runs each step on a new context, and undoes them all.</summary>
    public async Task RunAsync<TContext>(Func<TContext> createContext, params Func<TContext, Task>?[] steps)
        where TContext : DbContext
    {
        if (!autocommits)
        {
            await TestHelpers.ExecuteWithStrategyInTransactionAsync(
                createContext, Join, steps[0]!, steps.ElementAtOrDefault(1), steps.ElementAtOrDefault(2), steps.ElementAtOrDefault(3));
            return;
        }

        using NoTransaction undo = new(_seed!);
        foreach (Func<TContext, Task> step in steps.OfType<Func<TContext, Task>>())
        {
            using TContext context = createContext();
            await step(context);
        }
    }

    /// <summary>Contexts share one connection where the suite passes a transaction from one to another.</summary>
    public override DbContextOptionsBuilder AddProviderOptions(DbContextOptionsBuilder builder) =>
        (autocommits || UseConnectionString ? ConnectSeparately(builder) : builder.UseSqlite(Connection))
            .UseSqlite(sqlite => sqlite.UseQuerySplittingBehavior(QuerySplittingBehavior.SingleQuery));

    /// <summary>Options for a context that has a connection of its own.</summary>
    public abstract DbContextOptionsBuilder ConnectSeparately(DbContextOptionsBuilder builder);

    public override async Task CleanAsync(DbContext context)
    {
        CloseConnection();
        await context.Database.EnsureDeletedAsync();
        await context.Database.EnsureCreatedAsync();
        await OpenConnectionAsync();
    }

    protected override async Task InitializeAsync(Func<DbContext> createContext, Func<DbContext, Task>? seed, Func<DbContext, Task>? clean)
    {
        await base.InitializeAsync(createContext, seed, clean);
        if (autocommits)
        {
            using DbContext context = createContext();
            _seed = new SeedRows(context, Connection);
        }
    }

    private sealed class NoTransaction(SeedRows seed) : IDbContextTransaction
    {
        public Guid TransactionId => Guid.Empty;

        public void Commit() => throw new NotSupportedException();

        public Task CommitAsync(CancellationToken cancellationToken = default) => throw new NotSupportedException();

        public void Rollback() => throw new NotSupportedException();

        public Task RollbackAsync(CancellationToken cancellationToken = default) => throw new NotSupportedException();

        public void Dispose() => seed.Restore();

        public ValueTask DisposeAsync() => throw new NotSupportedException();
    }
}
