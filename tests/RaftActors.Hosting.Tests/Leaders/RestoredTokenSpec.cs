using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Internal.Host.Catalogs;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Leaders;

/// <summary>The token that a tenant's leader service gets after a restore.</summary>
[Trait("Tier", "Quick")]
[Collection(VirtualTime.Name)]
public sealed class RestoredTokenSpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly RecordedService.Runs _runs = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Catalog_that_is_founded_while_a_node_is_down_must_have_small_tokens()
    {
        await using VirtualHosts cluster = new(3, builder => AddCatalog(builder.Services))
        {
            Settings = "raft-actors.stream-defaults.wait-for-all-founders = off",
        };
        await Task.WhenAll(cluster.StartAsync(1), cluster.StartAsync(2));
        await cluster.Catalog(1).CreateAsync("ann", [new(1), new(2)]);
        await cluster.StartAsync(3);

        Assert.InRange(await TokenAfterRestoreAsync(cluster), 1L << 52, (1L << 53) - 1);
    }

    // It may have given out large ones since the backup, by a restore of another file or with release 0.4.0.
    [Fact]
    public async Task Catalog_of_an_earlier_release_must_not_get_small_tokens_from_a_backup_of_this_one()
    {
        bool isUpgraded = false;
        await using VirtualHosts cluster = new(
            1,
            builder => _ = isUpgraded ? AddCatalog(builder.Services) : null,
            akka => _ = isUpgraded ? null : akka.WithRaftStream<EarlierCatalog>("accounts"));
        await cluster.StartAllAsync();
        CatalogCommand survey = new CatalogCommand.Survey(CatalogState.DefaultFirstId("accounts"), 3, []);
        RaftStream catalog = RaftStreams.Get(cluster.System(1)).GetStream(RaftStreamOptions.IdOf("accounts"));
        Assert.IsType<ProposalCommitted>(await catalog.ProposeAsync(CatalogStateMachine.Encode(survey)));
        await cluster.StopAsync(1);
        isUpgraded = true;
        await cluster.StartAllAsync();
        await cluster.ReadyAsync();
        await cluster.Catalog(1).CreateAsync("ann");

        Assert.InRange(await TokenAfterRestoreAsync(cluster), 1L << 62, long.MaxValue);
    }

    private IServiceCollection AddCatalog(IServiceCollection services)
    {
        services.AddRaftCatalog<Account, Deposit>("accounts", options => options.Replicas = 2);
        services.AddSingleton(_runs).AddRaftLeaderService<RecordedService>("accounts");
        return services;
    }

    private async Task<long> TokenAfterRestoreAsync(VirtualHosts old)
    {
        string file = _folder.File("accounts.backup");
        Term before = (await _runs.OnlyAsync()).Leader.Term;
        await RaftBackup.WriteAsync(old.System(1), file);
        await old.StopAsync([.. old.Running]);

        // The restore has to come before the catalog starts, so it gets a start of its own.
        bool isRestored = false;
        await using VirtualHosts fresh = new(
            1,
            builder => _ = isRestored ? AddCatalog(builder.Services) : null,
            akka => _ = isRestored ? null : akka.WithActors(
                (system, _) => RaftBackup.RestoreAsync(system, [file], new() { Purpose = RestorePurpose.Production })));
        await fresh.StartAllAsync();
        await fresh.StopAsync(1);
        isRestored = true;
        await fresh.StartAllAsync();
        return (await _runs.OnlyAsync(before)).Leader.FencingToken;
    }

    private sealed class EarlierCatalog : IStateMachine
    {
        public void Apply(CommittedEntries entries)
        {
            foreach (CommittedEntry entry in entries)
            {
                entry.Reply(default);
            }
        }
    }
}
