using System.Diagnostics;
using System.Text.Json.Nodes;
using RaftActors.Persistence.Client;
using RaftActors.Persistence.Format;
using RaftActors.Persistence.Tests.Contract;
using RaftActors.Persistence.Tests.Migration;
using RaftActors.Persistence.Tests.Store;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.Persistence.Tests.Records;

/// <remarks>Alone, because it times writes, and a test of overload can stall the whole process.</remarks>
[Collection(Alone.Name)]
[Trait("Tier", "Extended")]
public sealed class ManyIdsSpec(ITestOutputHelper output)
{
    [Fact]
    public async Task A_million_ids_must_be_ranked_while_an_actor_writes()
    {
        await using MovingCluster cluster = await MovingCluster.StartNewAsync(voters: 1);
        Connection journal = RaftPersistence.Get(cluster.System(1)).Client.Connection;
        foreach (int[] ids in Enumerable.Range(0, 1_000_000).Chunk(Limits.OperationsInCommand))
        {
            await journal.ProposeAsync([.. ids.Select(i =>
                LocalJournal.Write($"cart-{i:D7}", 1, [LocalJournal.Record(Content.Of(new byte[i == 765_432 ? 99 : 20]))]).Encode())]);
        }

        Incarnation actor = new(cluster.System(1), "writer");
        List<double> waits = [];
        Stopwatch total = Stopwatch.StartNew();
        Task<ProcessResult> ranking = cluster.RunAsync("ids", "--prefix", "cart-", "--top", "bytes", "--limit", "2");
        while (!ranking.IsCompleted)
        {
            long start = Stopwatch.GetTimestamp();
            await actor.WriteAsync("event");
            waits.Add(Stopwatch.GetElapsedTime(start).TotalMilliseconds);
        }

        waits.Sort();
        output.WriteLine($"Ranked in {total.Elapsed.TotalSeconds:0.0} s, beside {waits.Count} writes: 99% within "
            + $"{waits[waits.Count * 99 / 100]:0} ms, all within {waits[^1]:0} ms.");
        Assert.Equal(
            ["cart-0765432", "cart-0000000"], (await ranking).MustBe(0).Lines.Select(line => (string?)JsonNode.Parse(line)!["id"]));
        Assert.InRange(waits[^1], 0, total.Elapsed.TotalMilliseconds / 2);
    }
}
