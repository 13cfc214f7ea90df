using Akka.Actor;
using Akka.Event;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Members.Log;

/// <summary>A node whose streams are gone when it ends says so, before somebody finds out.</summary>
[Trait("Tier", "Quick")]
public sealed class JournalInMemorySpec
{
    [Fact]
    public async Task Journal_in_memory_must_be_told_once_for_all_streams()
    {
        await using InProcessCluster cluster = new(1);
        ActorSystem system = cluster.StartSystem(1, TestConfig.Fast);
        StreamId first = TestConfig.NewStream();
        await cluster.StartStreamAsync(1, first, () => new ChainedHashStateMachine());
        await cluster.StartStreamAsync(1, TestConfig.NewStream(), () => new ChainedHashStateMachine());

        // Warnings come in the order in which they were written.
        system.EventStream.Publish(new Warning("test", GetType(), "the last warning"));
        await cluster.WarnedAsync("the last warning");
        string[] warnings = [.. cluster.Log.OfType<Warning>().Select(w => $"{w.Message}")];
        Assert.Single(warnings, w => w.Contains($"Stream {first} node 1: its journal is in memory", StringComparison.Ordinal));
        Assert.Single(warnings, w => w.Contains("journal is in memory", StringComparison.Ordinal));
    }
}
