using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.Hosting;
using RaftActors.Tests.Shared;
using Xunit.Abstractions;

namespace RaftActors.Sqlite.Tests.Moves;

/// <summary>The move to SQLite on real hosts. The life-cycle test has it under load, with faults and restores.</summary>
public sealed class HostedMoveSpec(ITestOutputHelper output)
{
    private const string Name = "bank";

    private readonly ConcurrentDictionary<int, Type> _builds = new();

    [Fact]
    public async Task Session_and_reader_must_continue_after_the_move_and_a_restart()
    {
        await using HostCluster cluster = Hosts(1, isCatalog: false);
        await cluster.StartAllAsync();
        await cluster.ElectAsync();
        await Stream(cluster, 1).HoldLogAsync("audit", LogIndex.Zero);
        RaftSession<IBankCommand, object?> session =
            await Stream(cluster, 1).OpenSessionAsync(new() { Timeout = TimeSpan.FromMinutes(10) });
        await session.ProposeAsync(new Deposit("a", 1));
        await Assert.ThrowsAsync<CommandRejectedException>(() => Stream(cluster, 1).ProposeAsync(new Deposit("a", -1)));
        await Stream(cluster, 1).ProposeAsync(new Deposit("a", 10));
        Assert.IsType<SnapshotCompleted>(await Stream(cluster, 1).Stream.TakeSnapshotAsync());

        await DeployAsync<MovedBank>(cluster, 1);
        await cluster.LoggedAsync("has moved its state");
        await DeployAsync<MovedBank>(cluster, 1);

        // A repetition is answered from the session, so its bytes are never decoded.
        ProposeOptions repetition = new() { Session = new SessionSerial(session.Session.Id, 1) };
        Assert.IsType<ProposalCommitted>(await Stream(cluster, 1).Stream.ProposeAsync(new byte[] { 1 }, repetition));
        Assert.Equal(111, await Stream(cluster, 1).ProposeAsync(new Deposit("a", 100)));
        using CancellationTokenSource limit = new(Poll.Limit);
        long[] read = await Stream(cluster, 1).SubscribeAsync(LogIndex.Zero, limit.Token)
            .Select(applied => ((Deposited)applied.Events.Single()).Amount).Take(3).ToArrayAsync(limit.Token);
        Assert.Equal([1, 10, 100], read);
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Tenants_must_move_and_a_swapped_class_must_keep_its_node_from_being_ready()
    {
        await using HostCluster cluster = Hosts(4, isCatalog: true);
        await cluster.StartAllAsync();
        foreach (int n in Enumerable.Range(1, 4))
        {
            await (await Catalog(1).CreateAsync($"t{n}")).ProposeOnceAsync("first", new Deposit("a", n));
        }

        await RestartAsync<Bank>(cluster, 4);
        await Poll.UntilAsync(
            () => ReadinessAsync(cluster, 4),
            report => report.Status == HealthStatus.Unhealthy && report.Entries.Values.Any(e => $"{e.Description}".Contains("IMovedFrom")));

        await DeployAsync<MovedBank>(cluster, 4, 3, 2);
        await (await Catalog(2).CreateAsync("t5")).ProposeOnceAsync("first", new Deposit("a", 5));
        await DeployAsync<MovedBank>(cluster, 1);
        await Poll.UntilAsync(async () => await (await Catalog(1).FindAsync("t1"))!.QueryAsync(new IsInSqlite()));
        await (await Catalog(2).CreateAsync("t6")).ProposeOnceAsync("first", new Deposit("a", 6));
        foreach (int n in Enumerable.Range(1, 6))
        {
            CatalogStream<IBankCommand> tenant = (await Catalog(3).FindAsync($"t{n}"))!;
            await Poll.UntilAsync(() => tenant.QueryAsync(new IsInSqlite()));
            Assert.Equal(n, await tenant.ProposeOnceAsync("first", new Deposit("a", n)));
            Assert.Equal(n, await tenant.QueryAsync(new Holdings()));
        }

        RaftCatalog<IBankCommand> Catalog(int node) => cluster[node].GetRequiredService<RaftCatalog<IBankCommand>>();
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Backups_from_before_and_after_the_move_must_be_restored_by_the_new_build()
    {
        await using HostCluster old = Hosts(1, isCatalog: false);
        await old.StartAllAsync();
        await Elections.RetryAsync(() => Stream(old, 1).ProposeOnceAsync("first", new Deposit("a", 1)));
        await RaftBackup.WriteAsync(old.System(1), old.Folder.File("before"));
        await DeployAsync<MovedBank>(old, 1);
        await old.LoggedAsync("has moved its state");
        await RaftBackup.WriteAsync(old.System(1), old.Folder.File("after"));
        await old.StopAllAsync();

        foreach (string file in (string[])["before", "after"])
        {
            await using HostCluster restored = Hosts(1, isCatalog: false);
            await restored.StartHostAsync(1, null, (akka, _) => akka.WithRaft(raft =>
            {
                (raft.NodeId, raft.DataPath) = (1, restored.DataOf(1));
                raft.Nodes = restored.Founders.ToDictionary(id => $"{id}", restored.Address);
            }));
            await RaftBackup.RestoreAsync(restored.System(1), [old.Folder.File(file)], new() { Purpose = RestorePurpose.Production });
            await DeployAsync<MovedBank>(restored, 1);

            await Poll.UntilAsync(() => Elections.RetryAsync(() => Stream(restored, 1).QueryAsync(new IsInSqlite())));
            Assert.Equal(1, await Stream(restored, 1).ProposeOnceAsync("first", new Deposit("a", 1)));
            Assert.Equal(1, await Stream(restored, 1).QueryAsync(new Holdings()));
        }
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Million_records_must_move()
    {
        await using HostCluster cluster = Hosts(3, isCatalog: false);
        await cluster.StartAllAsync();
        await cluster.ElectAsync();
        for (int first = 0; first < 1_000_000; first += 100_000)
        {
            await Stream(cluster, 1).WriteAsync<IBankCommand, object?>(new OpenAccounts(first, 100_000));
        }

        await DeployAsync<MovedBank>(cluster, 1, 2);
        await RestartAsync<MovedBank>(cluster, 3);
        (long written, TimeSpan longest) = (0, TimeSpan.Zero);
        for (bool hasMoved = false; !hasMoved; written++)
        {
            hasMoved = cluster.Log.Count(line => $"{line.Message}".Contains("has moved its state", StringComparison.Ordinal)) == 3;
            long began = Stopwatch.GetTimestamp();
            await DepositAsync(began);
            longest = TimeSpan.FromTicks(Math.Max(longest.Ticks, Stopwatch.GetElapsedTime(began).Ticks));
        }

        foreach (int node in cluster.Running)
        {
            Assert.True(await Elections.RetryAsync(() => Stream(cluster, node).QueryAsync(new IsInSqlite())));
            Assert.Equal(1_000_000 + written, await Elections.RetryAsync(() => Stream(cluster, node).QueryAsync(new Holdings())));
        }

        output.WriteLine($"The longest write took {longest.TotalSeconds:0.0} s.");
        output.WriteLine(string.Join('\n', cluster.Log.Select(line => $"{line.Message}").Where(line => line.Contains("has moved"))));

        // Beside other tests, three imports on two cores take longer than a write is usually repeated.
        async Task DepositAsync(long began)
        {
            try
            {
                await Elections.RetryAsync(() => Stream(cluster, 1).ProposeOnceAsync($"deposit {written}", new Deposit("a", 1)));
            }
            catch (ProposalFailedException e) when (e.IsCertainlyNotApplied && Stopwatch.GetElapsedTime(began).TotalMinutes < 5
                && e.Message.Contains("is migrating", StringComparison.Ordinal))
            {
                await DepositAsync(began);
            }
        }
    }

    private static RaftStream<IBankCommand> Stream(HostCluster cluster, int node) => cluster.System(node).GetRaftStream<IBankCommand>(Name);

    private static Task<HealthReport> ReadinessAsync(HostCluster cluster, int node) =>
        cluster[node].GetRequiredService<HealthCheckService>().CheckHealthAsync(check => check.Tags.Contains("ready"));

    private HostCluster Hosts(int founders, bool isCatalog)
    {
        // A host is configured on the flow that starts it.
        AsyncLocal<Type> build = new();
        return new(
            founders,
            builder =>
            {
                Type own = _builds.GetValueOrDefault(int.Parse(builder.Configuration["Raft:NodeId"]!, CultureInfo.InvariantCulture))
                    ?? typeof(OldBank);
                build.Value = own;
                builder.Services.AddHealthChecks();
                _ = !isCatalog ? null
                    : own == typeof(OldBank) ? builder.Services.AddRaftCatalog<OldBank, IBankCommand>(Name)
                    : own == typeof(Bank) ? builder.Services.AddRaftCatalog<Bank, IBankCommand>(Name)
                    : builder.Services.AddRaftCatalog<MovedBank, IBankCommand>(Name);
            },
            akka => _ = isCatalog ? null
                : build.Value == typeof(OldBank) ? akka.WithRaftStream<OldBank>(Name)
                : akka.WithRaftStream<MovedBank>(Name))
        {
            Timeouts = founders == 1 || isCatalog ? InProcessCluster.QuickElections : InProcessCluster.ProductDefaults,
            Settings = founders == 1 ? "raft-actors.stream-defaults { snapshot-reserved-entries = 0, snapshot-reserved-bytes = 0 }" : "",
        };
    }

    private async Task RestartAsync<TBuild>(HostCluster cluster, int node)
    {
        await cluster.StopAsync(node);
        _builds[node] = typeof(TBuild);
        await cluster.StartAsync(node);
    }

    private async Task DeployAsync<TBuild>(HostCluster cluster, params int[] nodes)
    {
        foreach (int node in nodes)
        {
            await RestartAsync<TBuild>(cluster, node);
            await Poll.UntilAsync(() => ReadinessAsync(cluster, node), report => report.Status != HealthStatus.Unhealthy);
        }
    }
}
