using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Hosting.Tests.Operations;

public sealed class StreamNamesSpec
{
    [Fact]
    public async Task Tool_must_find_streams_by_name_whatever_their_ids_are()
    {
        using TemporaryFolder folder = new();
        await using HostCluster cluster = new(
            1, streams: akka => akka.WithRaftStream<Counter>("stock", s => s.Id = 7).WithRaftStream<Counter>("2024"));
        await cluster.StartAllAsync();
        await cluster.ElectAsync();
        string at = $"{cluster.Address(1)} --system {cluster.Name} --timeout 60";

        foreach (string name in new[] { "stock", "2024" })
        {
            RaftStream stream = cluster.Stream(1, name);
            Assert.False((await stream.GetStatusAsync()).IsReadOnly);
            (await Tool.RunAsync($"readonly on --stream {name} --node {at}".Split(' '))).MustBe(0);
            Assert.True((await stream.GetStatusAsync()).IsReadOnly);
        }

        ProcessResult status = await Tool.RunAsync($"status --stream stock --nodes {at}".Split(' '));
        Assert.Single(status.MustBe(0, "\"stream_id\":7,").Lines);
        (await Tool.RunAsync($"snapshot --stream stok --node {at}".Split(' ')))
            .MustBe(1, "no stream 'stok'; it has stock, 2024");
    }
}
