using System.Data.Common;
using Dapper;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.StandIn;

/// <summary>A connection that is used on two threads, as when a request is aborted. Virtual time cannot show these races.</summary>
public sealed class RacingThreadsSpec(DatabaseNode node) : IClassFixture<DatabaseNode>
{
    [Fact]
    public async Task A_rollback_that_races_with_the_commit_must_not_cost_the_next_transaction_its_update()
    {
        Random random = new(TestSeed.Fresh());
        await using DbConnection first = node.OpenEmpty(), second = node.Open();
        await first.ExecuteAsync("CREATE TABLE counter (value); INSERT INTO counter VALUES (0)");
        int acknowledged = 0;
        for (int round = 0; round < 300; round++)
        {
            DbTransaction racing = await first.BeginTransactionAsync();
            await IncrementAsync(first);

            // They make the commit take longer.
            await first.ExecuteAsync(string.Concat(Enumerable.Repeat("UPDATE counter SET value = value;", 50)));
            Task next = IncrementInTransactionAsync(second);
            bool isCommitted = await CommitBesideRollbackAsync(racing, spins: random.Next(1500));
            await next;

            acknowledged += isCommitted ? 2 : 1;
            Assert.Equal(acknowledged, await second.ExecuteScalarAsync<int>("SELECT value FROM counter"));
        }
    }

    private static async Task IncrementAsync(DbConnection connection)
    {
        int value = await connection.ExecuteScalarAsync<int>("SELECT value FROM counter") + 1;
        await connection.ExecuteAsync("UPDATE counter SET value = @value", new { value });
    }

    private static async Task IncrementInTransactionAsync(DbConnection connection)
    {
        await using DbTransaction transaction = await connection.BeginTransactionAsync();
        await IncrementAsync(connection);
        await transaction.CommitAsync();
    }

    private static async Task<bool> CommitBesideRollbackAsync(DbTransaction transaction, int spins)
    {
        using Barrier start = new(2);
        Thread rollback = new(() =>
        {
            start.SignalAndWait();
            Thread.SpinWait(spins);
            transaction.Dispose();
        });
        rollback.Start();
        start.SignalAndWait();
        try
        {
            await transaction.CommitAsync();
            return true;
        }
        catch (Exception e) when (e is InvalidOperationException or DbException)
        {
            return false;
        }
        finally
        {
            rollback.Join();
        }
    }
}
