using Akka;
using Akka.Actor;
using RaftActors.Hosting;
using RaftActors.Persistence.Tests.Support;
using RaftActors.Tests.Shared;

namespace RaftActors.Persistence.Tests.Sharding;

/// <summary>Shards and singletons stop late in Akka's coordinated shutdown, and persist until then.</summary>
[Trait("Tier", "Quick")]
public sealed class StopOrderSpec
{
    [Fact]
    public async Task The_journal_must_serve_while_the_cluster_is_left_and_other_streams_have_stopped_by_then()
    {
        await using HostCluster cluster = new(1, streams: akka => akka.WithRaftPersistence().WithRaftStream<Idle>("other"))
        {
            Settings = "akka.coordinated-shutdown { default-phase-timeout = 2m, phases.cluster-exiting.timeout = 2m }",
        };
        await cluster.StartAllAsync();
        await cluster.ElectAsync();
        ActorSystem system = cluster.System(1);
        RaftStreams streams = RaftStreams.Get(system);
        IActorRef diary = Diary.Start(system, "diary");
        (long Number, StreamId[] Running) late = (0, []);
        CoordinatedShutdown.Get(system).AddTask(CoordinatedShutdown.PhaseClusterExiting, "write", async () =>
        {
            Assert.NotEmpty(streams.Streams);
            late = (await diary.Ask<long>("last words", Poll.Limit), [.. streams.Streams]);
            await RaftPersistence.Get(system).Client.Connection.PauseAfterAsync("a normal stop", CancellationToken.None);
            return Done.Instance;
        });

        await cluster.StopAllAsync();

        Assert.Equal(1, late.Number);
        Assert.Equal([RaftStreamOptions.IdOf("raft-persistence")], late.Running);
        Assert.Empty(streams.Streams);
        Assert.DoesNotContain(cluster.Log, line => $"{line.Message}".Contains("a normal stop", StringComparison.Ordinal));
    }

    private sealed class Idle : IStateMachine<string, int>
    {
        public int Apply(string command) => 0;
    }
}
