using System.Collections.Concurrent;
using System.Diagnostics;
using Akka.Actor;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests;

/// <summary>What three nodes together tell a collector.</summary>
[Trait("Tier", "Quick")]
public sealed class ClusterTelemetrySpec(ClusterTelemetrySpec.Cluster cluster) : IClassFixture<ClusterTelemetrySpec.Cluster>
{
    [Fact]
    public async Task Trace_of_a_write_must_go_from_the_client_s_node_to_the_disks_of_the_leader_and_of_the_followers()
    {
        ConcurrentQueue<Activity> ended = new();
        using ActivityListener listener = Spans.Listen(ended);
        uint leader = (await cluster.Hosts.Stream(1).GetStatusAsync()).Leader.Value;

        using Activity request = new Activity("request").SetIdFormat(ActivityIdFormat.W3C).Start();
        await cluster.Hosts.Counter(leader == 1 ? 2 : 1).ProposeAsync(new Add(1));
        Assert.Same(request, Activity.Current);

        Activity[] spans = await UntilAsync(ended, 4, a => a.TraceId == request.TraceId);
        Activity proposal = Assert.Single(spans, a => a.OperationName == "raftactors.propose");
        Assert.Equal((request.SpanId, leader == 1 ? 2 : 1), (proposal.ParentSpanId, NodeOf(proposal)));
        Activity[] appends = [.. spans.Where(a => a.OperationName == "raftactors.append").OrderBy(NodeOf)];
        Assert.Equal([1, 2, 3], appends.Select(NodeOf));
        Assert.All(appends, a => Assert.Equal(proposal.SpanId, a.ParentSpanId));
    }

    [Fact]
    public async Task Trace_of_a_command_by_way_of_an_actor_must_begin_at_the_actor()
    {
        ActorSystem node = cluster.Hosts.System(1);
        StreamStatus status = await cluster.Hosts.Stream(1).GetStatusAsync();
        IActorRef client = node.ActorOf(StreamClient.Props<Add>(node, new StreamClientOptions
        {
            Stream = status.Stream,
            Members = [RaftStreams.Get(node).Settings.Nodes[status.Leader]],
        }));
        ConcurrentQueue<Activity> ended = new();
        using ActivityListener listener = Spans.Listen(ended);

        // The first command also opens the session. The listener hears the clients of other tests too, which use other streams.
        await client.Ask<long>(new Add(1));
        await client.Ask<long>(new Add(1));
        Activity[] commands = await UntilAsync(
            ended, 2, a => a.OperationName == "raftactors.command" && a.GetTagItem("raftactors.stream.id") as long? == status.Stream.Value);
        Assert.Equal(2, commands.Length);
        Activity command = commands.MaxBy(a => a.StartTimeUtc)!;
        Assert.Equal((default, ActivityStatusCode.Unset), (command.ParentSpanId, command.Status));
        Activity[] spans = await UntilAsync(ended, 5, a => a.TraceId == command.TraceId);
        Activity proposal = Assert.Single(spans, a => a.OperationName == "raftactors.propose");
        Assert.Equal((command.SpanId, (long)status.Leader.Value), (proposal.ParentSpanId, NodeOf(proposal)));
        Assert.Equal(3, spans.Count(a => a.ParentSpanId == proposal.SpanId));
    }

    private static Task<Activity[]> UntilAsync(ConcurrentQueue<Activity> ended, int count, Func<Activity, bool> wanted) =>
        Poll.UntilAsync(() => Task.FromResult(ended.Where(wanted).ToArray()), found => found.Length >= count);

    private static long NodeOf(Activity activity) => (long)activity.GetTagItem("raftactors.node.id")!;

    /// <summary>Three nodes in this process, so that one collector hears them all.</summary>
    public sealed class Cluster : IAsyncLifetime
    {
        internal HostCluster Hosts { get; } = CounterApp.Cluster();

        public async Task InitializeAsync()
        {
            await Hosts.StartAllAsync();
            await Hosts.ElectAsync();
        }

        public async Task DisposeAsync() => await Hosts.DisposeAsync();
    }
}
