using System.Collections.Immutable;
using Akka.Actor;
using Akka.Configuration;
using RaftActors.Tests.Shared;

namespace RaftActors.Tests.Support;

/// <summary>
/// Three <see cref="TestNode"/>s on real threads, over loopback remoting or in memory. Use <see cref="VirtualCluster"/> unless sockets or
/// threads matter. The leader is elected at once and stays on a busy machine, unless a test asks for short election timeouts.
/// </summary>
internal sealed class TestCluster : IAsyncDisposable
{
    // Tests stop the leader and expect it to transfer its leadership.
    private static readonly Config Handover = ConfigurationFactory.ParseString("raft-actors.stream-defaults.stop-timeout = 3s")
        .WithFallback(InProcessCluster.Steady);

    // Somebody waits for the next leader.
    private static readonly Config Brief = ConfigurationFactory.ParseString("election-timeout-min = 1s, election-timeout-max = 2s");

    private readonly InProcessCluster _hosts = new(3) { Name = "tests" };
    private readonly SortedDictionary<NodeId, TestNode> _nodes = [];
    private readonly Config _extra;
    private readonly Config _settings;
    private readonly Func<NodeId, IStreamObserver>? _observers;
    private readonly bool _isInMemory;

    private TestCluster(Config? extra, Config? settings, Func<NodeId, IStreamObserver>? observers, bool isInMemory) =>
        (_extra, _settings, _observers, _isInMemory) = (extra ?? Config.Empty, settings ?? Config.Empty, observers, isInMemory);

    public StreamId Stream { get; } = TestConfig.NewStream();

    public ImmutableArray<Member> Members => _hosts.Members;

    public IEnumerable<TestNode> Nodes => _nodes.Values;

    public TestNode this[NodeId id] => _nodes[id];

    /// <param name="extra">For the actor systems.</param>
    /// <param name="settings">For the stream.</param>
    /// <param name="observers">One for each member.</param>
    /// <param name="brief">Election timeouts are short: the test waits for something that is measured in them.</param>
    public static Task<TestCluster> StartRemotingAsync(
        Config? extra = null, Config? settings = null, Func<NodeId, IStreamObserver>? observers = null, bool brief = false) =>
        new TestCluster(extra, brief ? (settings ?? Config.Empty).WithFallback(Brief) : settings, observers, false).StartAllAsync();

    public static Task<TestCluster> StartInMemoryAsync(Config? settings = null, Func<NodeId, IStreamObserver>? observers = null) =>
        new TestCluster(null, settings, observers, true).StartAllAsync();

    public async Task<TestNode> Start(NodeId id, NodeId firstLeader = default) => _nodes[id] = await TestNode.StartAsync(
        StartSystem(id), Stream, id, Members, _settings, observer: _observers?.Invoke(id), firstLeader: firstLeader);

    /// <summary>Starts a node that knows nothing and waits to be added.</summary>
    public async Task<Member> StartJoining(int node)
    {
        Member member = _hosts.Voter(node);
        _nodes[member.Id] = await TestNode.StartAsync(StartSystem(member.Id), Stream, member.Id, [], _settings, join: true);
        return member;
    }

    /// <summary>A node that is not among the <see cref="Members"/>.</summary>
    public Member Voter(int node) => _hosts.Voter(node);

    /// <summary>Gives a stopped node another address.</summary>
    public void Move(NodeId id) => _hosts.Move((int)id.Value);

    /// <summary>Starts only the node's actor system.</summary>
    public ActorSystem StartSystem(NodeId id)
    {
        int node = (int)id.Value;
        Config network = _isInMemory
            ? TestConfig.InMemoryNetwork($"net-{Stream}", _hosts.Address(node))
            : ConfigurationFactory.ParseString("raft-actors.stream-defaults.heartbeat-interval = 100ms");
        return _hosts.StartSystem(node, _extra.WithFallback(Handover).WithFallback(network).WithFallback(TestConfig.Fast));
    }

    public Task Stop(NodeId id)
    {
        _nodes.Remove(id);
        return _hosts.StopAsync((int)id.Value);
    }

    /// <summary>The leader, when it is ready to serve.</summary>
    /// <param name="other">Not this one: a member that is about to step down may not have done so yet.</param>
    public async Task<TestNode> Leader(TestNode? other = null) =>
        _nodes[(await Elections.LeaderAsync([.. Nodes.Where(node => node != other).Select(node => node.Stream)])).NodeId];

    public async Task<TestNode> Follower()
    {
        TestNode leader = await Leader();
        TestNode follower = _nodes.Values.First(n => n != leader);
        await follower.Until(s => s.Leader == leader.Stream.NodeId);
        return follower;
    }

    /// <summary>Waits until every running member has applied the same and has the same state.</summary>
    public Task Converged() => Poll.UntilAsync(
        Statuses,
        all => all.All(s => s.AppliedIndex == s.LastEntry.Index) && all.DistinctBy(s => (s.AppliedIndex, s.StateHash)).Count() == 1);

    /// <summary>Starts another stream on all nodes. Its members stop together, so its leader waits only briefly for a successor.</summary>
    public Task<TestNode[]> AddStream()
    {
        StreamId stream = TestConfig.NewStream();
        Config settings = ConfigurationFactory.ParseString("stop-timeout = 200ms").WithFallback(_settings);
        NodeId first = FirstLeaderOf(stream);
        return Task.WhenAll(
            Nodes.Select(n => TestNode.StartAsync(n.System, stream, n.Stream.NodeId, Members, settings, firstLeader: first)));
    }

    public async ValueTask DisposeAsync()
    {
        // A leader that stops together with its followers would spend the whole stop timeout trying to transfer leadership.
        Task steppedDown = Task.WhenAll(Nodes.Select(n => n.Stream.StepDownAsync()));
        await steppedDown.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _hosts.DisposeAsync();
    }

    // Naming one saves an election timeout. It varies, so that no test comes to depend on it.
    private static NodeId FirstLeaderOf(StreamId stream) => new((stream.Value % 3) + 1);

    private async Task<TestCluster> StartAllAsync()
    {
        // The first leader starts last, so that its first vote requests find the others listening.
        NodeId first = FirstLeaderOf(Stream);
        foreach (Member member in Members.OrderBy(m => m.Id == first))
        {
            await Start(member.Id, first);
        }

        await Poll.UntilAsync(Statuses, all => all.All(s => s.IsReady));
        return this;
    }

    private Task<StreamStatus[]> Statuses() => Task.WhenAll(Nodes.Select(n => n.Stream.GetStatusAsync()));
}
