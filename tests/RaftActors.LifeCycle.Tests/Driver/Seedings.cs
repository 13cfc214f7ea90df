using System.Data.Common;
using Dapper;
using RaftActors.EntityFrameworkCore;
using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Model;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>All nodes start together, with code that inserts a row unless it is there. The first to find none may fail just then.</summary>
internal sealed class Seedings(Cluster cluster, NodeChanges changes)
{
    private const string Count = "SELECT count(*) FROM Seeds WHERE Round = @Round";

    private object? _round;
    private Fault _fault;

    private enum Fault
    {
        None,
        Hang,
        Freeze,
        Partition,
        Kill,
    }

    /// <summary>The second start always has a partition, after which the code goes on although it has lost its turn.</summary>
    public async Task RestartAllAsync(int pick)
    {
        await RestartAllAsync((Fault)(pick % 5), kill: pick >= 60);
        await RestartAllAsync(Fault.Partition, kill: false);
    }

    private async Task RestartAllAsync(Fault fault, bool kill)
    {
        await changes.GrowAndSettleAsync(3);
        _round = new { Round = $"{EventLoop.Current.Now}" };
        (_fault, cluster.AtStart) = (fault, SeedAsync);
        await Task.WhenAll(cluster.Nodes.Select(node => node.StopAsync(kill)));
        await (cluster.Turmoil = Task.WhenAll(cluster.Nodes.Select(StartAsync)));
        cluster.AtStart = null;

        await Cluster.RetryAsync("the seeds cannot be read", async () =>
        {
            await using DbConnection database = new RaftDataSource(StartupCode.Database, cluster.AnyNode().Get<IServiceProvider>())
                .CreateConnection();
            int rows = await database.ExecuteScalarAsync<int>(Count, _round);
            ViolationException.ThrowUnless(rows == 1, "not seeded once", () => $"there are {rows} rows");
        });
    }

    // A supervisor restarts a process whose start has failed.
    private async Task StartAsync(ServiceNode node)
    {
        for (int attempt = 1; await node.TryStartAsync() is { } failure; attempt++)
        {
            ViolationException.ThrowUnless(attempt < 3, "node does not start", () => $"{node}: {failure}");
        }

        await (node.Machine!.IsKilled ? node.RestartAsync(kill: true) : Task.CompletedTask);
    }

    private async Task SeedAsync(ServiceNode node, RaftDataSource source)
    {
        await using DbConnection database = source.CreateConnection();
        if (await database.ExecuteScalarAsync<int>("SELECT count(*) FROM sqlite_master WHERE name = 'Seeds'") == 0)
        {
            await database.ExecuteAsync("CREATE TABLE Seeds (Round TEXT)");
        }

        // After a pause, the next statement has to confirm the lock.
        await EventLoop.DelayAsync(cluster.OneOf(0, 1, 1));
        if (await database.ExecuteScalarAsync<int>(Count, _round) == 0)
        {
            await StrikeAsync(node, Interlocked.Exchange(ref _fault, Fault.None));
            await database.ExecuteAsync("INSERT INTO Seeds VALUES (@Round)", _round);
        }
    }

    private async Task StrikeAsync(ServiceNode node, Fault fault)
    {
        Machine machine = node.Machine!;
        double seconds = fault switch
        {
            Fault.None => 1,
            Fault.Hang => 50 + cluster.UpTo(40),
            _ => cluster.OneOf(2, 6, 6, 12) + cluster.UpTo(20),
        };
        cluster.Trace.Note($"  {node} has found no row, and takes {seconds:0.0} s: {fault}");
        if (fault == Fault.Kill)
        {
            machine.Kill();
            throw new IOException("The process has ended.");
        }

        cluster.Incidents.HasLostContact |= fault is Fault.Freeze or Fault.Partition;
        (machine.IsFrozen, machine.IsPartitioned) = (fault == Fault.Freeze, fault == Fault.Partition);
        await EventLoop.DelayAsync(seconds);
        (machine.IsFrozen, machine.IsPartitioned) = (false, false);
    }
}
