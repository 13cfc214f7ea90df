using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.Coordination;
using RaftActors.Hosting;
using RaftActors.Persistence.Tests.Support;
using RaftActors.Tests.Shared;

namespace RaftActors.Persistence.Tests.Operations;

/// <summary>The restore that the manual shows, in a host whose extensions start streams by themselves.</summary>
public sealed class RestoreFromCodeSpec
{
    private static readonly RestoreOptions AsProduction = new() { Purpose = RestorePurpose.Production };

    [Theory]
    [InlineData("as a startup")]
    [InlineData("with the actors")]
    [InlineData("without waiting for it")]
    public async Task Journal_locks_and_catalogs_must_be_restored_before_they_start(string how)
    {
        string? file = null;
        IActorRef diary = ActorRefs.Nobody;
        await using HostCluster cluster = new(1, AddCatalogAfterAkka, akka =>
        {
            _ = file is null ? akka
                : how == "as a startup" ? akka.AddStartup((system, _) => RaftBackup.RestoreAsync(system, [file], AsProduction))
                : how == "with the actors" ? akka.WithActors((system, _) => RaftBackup.RestoreAsync(system, [file], AsProduction))
                : akka.WithActors((system, registry) => { _ = RaftBackup.RestoreAsync(system, [file], AsProduction); });
            akka.WithRaftLease().WithRaftPersistence().WithActors((system, _) => diary = Diary.Start(system, "diary"));
        });
        await cluster.StartAllAsync();
        await diary.Ask<long>("kept", Poll.Limit);
        long token = await LockAsync(cluster);
        await (await Tenants(cluster).CreateAsync("tenant")).ProposeAsync(new Count());
        await RaftBackup.WriteAsync(cluster.System(1), file = cluster.Folder.File("all.backup"));
        await cluster.StopAsync(1);
        Directory.Delete(cluster.DataOf(1), recursive: true);

        await cluster.StartAsync(1);

        Assert.Equal(["kept"], await diary.Ask<string[]>(new Diary.Read(), Poll.Limit));
        Assert.Equal(2, await diary.Ask<long>("new", Poll.Limit));
        Assert.True(await LockAsync(cluster) > token);
        Assert.Equal(2, await (await Tenants(cluster).GetAsync("tenant")).ProposeAsync(new Count()));
    }

    private static void AddCatalogAfterAkka(IHostApplicationBuilder host) => host.ConfigureContainer(
        new DefaultServiceProviderFactory(), services => services.AddRaftCatalog<Counter, Count>("tenants"));

    private static RaftCatalog<Count> Tenants(HostCluster cluster) => cluster[1].GetRequiredService<RaftCatalog<Count>>();

    private static async Task<long> LockAsync(HostCluster cluster)
    {
        await using RaftLock held = await RaftLocks.Get(cluster.System(1)).AcquireAsync("door").WaitAsync(Poll.Limit);
        return held.FencingToken;
    }

    private sealed record Count : ICommand<int>;

    private sealed class Counter : IStateMachine<Count>, IApply<Count, int>
    {
        private int _count;

        public int Apply(Count command) => ++_count;
    }
}
