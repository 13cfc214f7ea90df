using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Configuration;
using Akka.Event;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Journal;
using RaftActors.Persistence.Tests.Support;
using RaftActors.Tests.Shared;

namespace RaftActors.Persistence.Tests.Sharding;

/// <summary>Sharding's timeouts have to outlast an election.</summary>
[Trait("Tier", "Quick")]
public sealed class ShardingTimeoutsSpec
{
    // Spelled as Akka's default is.
    private const string Own = "akka.cluster.sharding.updating-state-timeout = 5 s";

    /// <param name="calls">
    /// P is persistence, and C is clustering. The application's own value is in front (F), behind (B), or has sharding's defaults as its
    /// fallback (D).
    /// </param>
    /// <param name="updating">The resulting timeout in seconds.</param>
    [Theory]
    [Trait("Tier", "Full")]
    [InlineData("PC", 10)]
    [InlineData("CP", 10)]
    [InlineData("CPP", 10)]
    [InlineData("FPC", 5)]
    [InlineData("CFP", 5)]
    [InlineData("PCF", 5)]
    [InlineData("BCP", 5)]
    [InlineData("PBC", 5)]
    [InlineData("CPB", 5)]
    [InlineData("DCP", 5)]
    public async Task Hosting_must_raise_those_that_the_application_has_not_set(string calls, int updating)
    {
        await using HostCluster cluster = new(1, streams: akka =>
        {
            foreach (char call in calls)
            {
                _ = call switch
                {
                    'P' => akka.WithRaftPersistence(),
                    'C' => akka.WithClustering(),
                    'D' => akka.AddHocon(((Config)Own).WithFallback(ClusterSharding.DefaultConfig()), HoconAddMode.Prepend),
                    _ => akka.AddHocon(Own, call == 'F' ? HoconAddMode.Prepend : HoconAddMode.Append),
                };
            }
        });
        await cluster.StartAllAsync();

        TuningParameters tuning = ClusterSharding.Get(cluster[1].GetRequiredService<ActorSystem>()).Settings.TuningParameters;

        Assert.Equal((10, updating), (tuning.WaitingForStateTimeout.TotalSeconds, tuning.UpdatingStateTimeout.TotalSeconds));
    }

    [Theory]
    [InlineData("", 1)]
    [InlineData(Own, 0)]
    public async Task HOCON_alone_must_get_one_warning_if_shards_recover_with_the_default(string own, int warnings)
    {
        await using InProcessCluster cluster = new(1);
        ActorSystem system = cluster.StartSystem(1, ConfigurationFactory.ParseString($$"""
            {{own}}
            akka.actor.provider = cluster
            akka.extensions = ["RaftActors.Persistence.RaftPersistenceExtension, RaftActors.Persistence"]
            akka.persistence.journal.plugin = {{RaftPersistence.JournalPluginId}}
            akka.persistence.snapshot-store.plugin = {{RaftPersistence.SnapshotStorePluginId}}
            raft-actors {
              node-id = 1
              nodes.1 = "{{cluster.Address(1)}}"
              journal { plugin = {{RaftJournal.JournalPluginId}}, snapshot-plugin = {{RaftJournal.SnapshotStorePluginId}} }
              journal.wal.directory = {{TestHocon.Quote($"{cluster.DataOf(1)}/log")}}
              snapshot-store.file.directory = {{TestHocon.Quote($"{cluster.DataOf(1)}/snapshots")}}
            }
            """));
        ClusterSharding.Get(system);
        await RaftPersistence.Get(system).Started;
        await cluster.ElectAsync();

        await Diary.Start(system, "/sharding/accountsShard/1").Ask<long>("one", Poll.Limit);
        await Diary.Start(system, "/sharding/accountsShard/2").Ask<long>("two", Poll.Limit);
        system.Log.Warning("The end.");
        await cluster.WarnedAsync("The end.");

        Assert.Equal(warnings, cluster.Log.Count(line => $"{line.Message}".Contains("updating-state-timeout", StringComparison.Ordinal)));
    }
}
