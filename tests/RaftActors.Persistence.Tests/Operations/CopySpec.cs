using System.Text.Json;
using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Hosting;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using RaftActors.Persistence.Tests.Sharding;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Persistence.Tests.Operations;

/// <summary>A copy of an application with <c>WithRaftCluster</c> and remembered entities, beside its production cluster.</summary>
public sealed class CopySpec
{
    [Fact]
    public async Task A_copy_must_serve_the_events_and_neither_found_nor_join_a_cluster()
    {
        await using ShardedHosts hosts = new(voters: 1) { UsesOneCall = true, Settings = ShardedHosts.QuickStop, Shards = 2 };
        await hosts.ServeAsync(1);
        (string backup, string settings) = (hosts.Folder.File("journal.backup"), hosts.Folder.File("appsettings.json"));
        await RaftBackup.WriteAsync(hosts.System(1), backup);
        long stored = await CountEventsAsync(hosts.System(1));
        await File.WriteAllTextAsync(
            settings, JsonSerializer.Serialize(new { Raft = new { Nodes = new Dictionary<int, string> { [1] = hosts.Address(1) } } }));
        (await Tool.RunAsync("restore", "--from", backup, "--config", settings, "--copy", hosts.Address(2), "--data-path", hosts.DataOf(2)))
            .MustBe(0);
        await hosts.WriteAsync(1, "1");

        // Node 2 has the settings of a member that is no voter. At its second start, seed nodes override those of the copy.
        foreach (bool hasSeeds in (bool[])[false, true])
        {
            ClusterOptions seeds = new() { SeedNodes = [$"akka.tcp://{hosts.Name}@{hosts.Address(1)}"] };
            hosts.Finish = hasSeeds ? (_, akka) => akka.WithClustering(seeds) : null;
            await hosts.StartNodesAsync(2);

            Assert.Equal(stored, await CountEventsAsync(hosts.System(2)));
            (await Tool.RunAsync("persistence", "events", "--nodes", hosts.Address(2), "--id", "entity-1")).MustBe(0, "entity-1");
            await Poll.UntilAsync(() => hosts.IsReadyAsync(2));
            await Assert.ThrowsAsync<AskTimeoutException>(() => hosts.WriteAsync(2, "1", TimeSpan.FromSeconds(1)));
            Assert.Empty(Cluster.Get(hosts.System(2)).State.Members);
            Assert.DoesNotContain(hosts.Entities.Keys, entity => entity.Node == 2);
            await hosts.UntilMembersAsync(1);
            await hosts.StopAsync(2);
        }

        Assert.Equal(2, hosts.CountLogged($"Node 1 at {hosts.Address(2)} is a copy"));
        Assert.Equal(stored + 2, await hosts.WriteAsync(1, "1"));
        Assert.DoesNotContain(hosts.Log, line => line is Akka.Event.Error && !line.LogSource.Contains("HealthCheck"));
    }

    private static Task<long> CountEventsAsync(ActorSystem system) => system.ReadJournalFor<RaftReadJournal>(RaftReadJournal.Identifier)
        .CurrentEventsByPersistenceId("entity-1", 0, long.MaxValue).RunAggregate(0L, (count, _) => count + 1, system.Materializer());
}
