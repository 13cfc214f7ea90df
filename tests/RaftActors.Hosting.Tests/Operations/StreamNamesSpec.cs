using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Operations;

[Collection(VirtualTime.Name)]
public sealed class StreamNamesSpec
{
    [Fact]
    public async Task Tool_must_find_streams_by_name_whatever_their_ids_are()
    {
        await using VirtualHosts cluster = new(
            1, streams: akka => akka.WithRaftStream<Counter>("stock", s => s.Id = 7).WithRaftStream<Counter>("2024"));
        await cluster.StartAllAsync();
        await cluster.ElectAsync();
        string at = $"{cluster.Address(1)} --system {cluster.Name} --timeout 60";

        foreach (string name in new[] { "stock", "2024" })
        {
            RaftStream stream = cluster.Stream(1, name);
            Assert.False((await stream.GetStatusAsync()).IsReadOnly);
            await RunAsync($"readonly on --stream {name} --node {at}", 0);
            Assert.True((await stream.GetStatusAsync()).IsReadOnly);
        }

        string status = await RunAsync($"status --stream stock --nodes {at}", 0);
        Assert.Contains("\"stream_id\":7,", Assert.Single(status.Split('\n', StringSplitOptions.RemoveEmptyEntries)));
        Assert.Contains("no stream 'stok'; it has stock, 2024", await RunAsync($"snapshot --stream stok --node {at}", 1));

        async Task<string> RunAsync(string arguments, int expectedCode)
        {
            (int code, string output) = await cluster.RunToolAsync(arguments.Split(' '));
            Assert.True(code == expectedCode, $"'{arguments}' exited with {code}: {output}");
            return output;
        }
    }
}
