using System.Text;
using System.Text.Json;
using RaftActors.Administration;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Operations.Nodes;

/// <summary>The status of more streams than fit into one frame.</summary>
[Collection(Alone.Name)]
public sealed class ManyStreamsStatusSpec
{
    private const int Streams = 1000;
    private static readonly TimeSpan Wait = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task Node_with_a_thousand_streams_tells_the_status_of_each()
    {
        await using TestCluster cluster = await TestCluster.StartRemotingAsync();
        TestNode node = cluster.Nodes.First();
        RaftStreams streams = RaftStreams.Get(node.System);
        uint first = cluster.Stream.Value + 100_000;
        await Task.WhenAll(Enumerable.Range(0, Streams).Select(i => streams.StartStreamAsync(new StreamDefinition
        {
            Id = new StreamId(first + (uint)i),
            NodeId = node.Stream.NodeId,
            Members = [cluster.Members.Single(m => m.Id == node.Stream.NodeId)],
            StateMachine = static () => new RecordingStateMachine(),
        })));
        string address = cluster.Members.Single(m => m.Id == node.Stream.NodeId).Address;
        RaftAdmin admin = new(cluster.Nodes.Last().System);

        IReadOnlyList<string> lines = await admin.GetStatusAsync(address, "tests", Wait);

        uint[] ids = [.. lines.Select(line => JsonDocument.Parse(line).RootElement.GetProperty("stream_id").GetUInt32())];
        Assert.Equal([cluster.Stream.Value, .. Enumerable.Range(0, Streams).Select(i => first + (uint)i)], ids);

        // A client that knows nothing of pages gets the first, and is told that there is more.
        AdminReply old = await Akka.Actor.Futures.Ask<AdminReply>(streams.Supervisor, new AdminRequest("status"), Wait);
        Assert.True(old.Accepted);
        Assert.InRange(old.Lines.Sum(Encoding.UTF8.GetByteCount), 30_000, 120_000);
        JsonElement left = JsonDocument.Parse(old.Lines[^1]).RootElement.GetProperty("streams_left");
        Assert.Equal(Streams + 1 - (old.Lines.Count - 1), left.GetInt32());
    }
}
