using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Operations;

[Trait("Tier", "Full")]
public sealed class StreamNamesSpec
{
    [Fact]
    public async Task Tool_must_find_streams_by_name_whatever_their_ids_are()
    {
        using TemporaryFolder folder = new();
        int port = FreePort.Next();
        await using HostedNode node = await HostedNode.StartAsync(
            HostedNode.Configure(folder.Path, 1, [port]),
            akka => akka.WithRaftStream<Counter>("stock", s => s.Id = 7).WithRaftStream<Counter>("2024"));
        string at = $"127.0.0.1:{port} --system shop --timeout 60";

        foreach (string name in new[] { "stock", "2024" })
        {
            RaftStream stream = await node.ReadyAsync(name);
            Assert.False((await stream.GetStatusAsync()).IsReadOnly);
            (await Child.ToolAsync(folder.Path, $"readonly on --stream {name} --node {at}")).MustBe(0);
            Assert.True((await stream.GetStatusAsync()).IsReadOnly);
        }

        Outcome status = await Child.ToolAsync(folder.Path, $"status --stream stock --nodes {at}");
        Assert.Single(status.MustBe(0, "\"stream_id\":7,").Output.Split('\n'));
        (await Child.ToolAsync(folder.Path, $"snapshot --stream stok --node {at}")).MustBe(1, "no stream 'stok'; it has stock, 2024");
    }
}
