using System.Collections.Immutable;
using Akka.Configuration;
using RaftActors.Tests.Shared;

namespace RaftActors.Tests.Support;

/// <summary>
/// Three members on real threads, over loopback remoting or in memory. Use <see cref="VirtualCluster"/> unless sockets or threads
/// matter. The leader is elected at once and stays on a busy machine, unless a test asks for short election timeouts.
/// </summary>
internal sealed class TestCluster : IAsyncDisposable
{
    // Longer than any pause of a machine that others use too.
    private static readonly Config Steady = ConfigurationFactory.ParseString("election-timeout-min = 5s, election-timeout-max = 10s");

    // Somebody waits for the next leader. Proposals wait for one for four seconds at the most.
    private static readonly Config Brief = ConfigurationFactory.ParseString("election-timeout-min = 1s, election-timeout-max = 2s");

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    private readonly Func<Member, Config> _config;
    private readonly Config _settings;
    private readonly SortedDictionary<NodeId, TestNode> _nodes = [];

    private TestCluster(StreamId stream, ImmutableArray<Member> members, Func<Member, Config> config, Config settings)
    {
        Stream = stream;
        Members = members;
        _config = config;
        _settings = settings;
    }

    public StreamId Stream { get; }

    private Func<NodeId, IStreamObserver>? Observers { get; init; }

    public ImmutableArray<Member> Members { get; }

    public IEnumerable<TestNode> Nodes => _nodes.Values;

    public InMemoryNetwork Network => InMemoryNetwork.Named($"net-{Stream}");

    public TestNode this[NodeId id] => _nodes[id];

    /// <param name="extra">For the actor systems.</param>
    /// <param name="settings">For the stream.</param>
    /// <param name="observers">One for each member.</param>
    /// <param name="brief">Election timeouts are short: the leader is taken away in this test, or it waits for something else that is measured in them.</param>
    public static Task<TestCluster> StartRemotingAsync(Config? extra = null, Config? settings = null, Func<NodeId, IStreamObserver>? observers = null, bool brief = false)
    {
        ImmutableArray<Member> members = [.. Enumerable.Range(1, 3).Select(i => new Member(new NodeId((uint)i), MemberKind.Voter, $"127.0.0.1:{FreePort.Next()}"))];
        return StartAsync(members, m => (extra ?? Config.Empty).WithFallback(TestConfig.Remoting(int.Parse(m.Address.Split(':')[1], System.Globalization.CultureInfo.InvariantCulture))), settings, brief, observers: observers);
    }

    /// <param name="extra">For the actor systems.</param>
    /// <param name="settings">For the stream.</param>
    /// <param name="observers">One for each member.</param>
    /// <param name="brief">Election timeouts are short: the leader is taken away in this test, or it waits for something else that is measured in them.</param>
    public static Task<TestCluster> StartInMemoryAsync(Config? extra = null, Config? settings = null, Func<NodeId, IStreamObserver>? observers = null, bool brief = false)
    {
        StreamId stream = TestConfig.NewStream();
        ImmutableArray<Member> members = [.. Enumerable.Range(1, 3).Select(i => new Member(new NodeId((uint)i), MemberKind.Voter, $"n{i}:1"))];
        return StartAsync(members, m => (extra ?? Config.Empty).WithFallback(TestConfig.InMemoryNetwork($"net-{stream}", m.Address)), settings, brief, stream, observers);
    }

    public async Task<TestNode> Start(NodeId id, NodeId firstLeader = default)
    {
        Member member = Members.Single(m => m.Id == id);
        TestNode node = await TestNode.StartAsync(
            Stream, id, Members, _config(member), _settings, observer: Observers?.Invoke(id), firstLeader: firstLeader)
            .ConfigureAwait(false);
        _nodes[id] = node;
        return node;
    }

    /// <summary>Starts a node that knows nothing and waits to be added.</summary>
    public async Task<Member> StartJoining(uint id)
    {
        Member member = new(new NodeId(id), MemberKind.Voter, $"127.0.0.1:{FreePort.Next()}");
        _nodes[member.Id] = await TestNode.StartAsync(Stream, member.Id, [], _config(member), _settings, join: true).ConfigureAwait(false);
        return member;
    }

    public async Task Stop(NodeId id)
    {
        if (_nodes.Remove(id, out TestNode? node))
        {
            await node.DisposeAsync().ConfigureAwait(false);
        }
    }

    /// <summary>The leader, when it is ready to serve.</summary>
    /// <param name="other">Not this one: a member that is about to step down may not have done so yet.</param>
    public async Task<TestNode> Leader(TestNode? other = null)
    {
        StreamStatus[] all = await Poll.UntilAsync(Statuses, statuses => statuses.Any(Leads), Limit).ConfigureAwait(false);
        return _nodes[all.First(Leads).Node];

        bool Leads(StreamStatus status) => status is { Role: Role.Leader, IsReady: true } && _nodes[status.Node] != other;
    }

    public async Task<TestNode> Follower()
    {
        TestNode leader = await Leader().ConfigureAwait(false);
        TestNode follower = _nodes.Values.First(n => n != leader);
        await follower.Until(s => s.Leader == leader.Stream.NodeId).ConfigureAwait(false);
        return follower;
    }

    /// <summary>Waits until every running member has applied the same and has the same state.</summary>
    public Task Converged() => Poll.UntilAsync(
        Statuses,
        all => all.All(s => s.AppliedIndex == s.LastEntry.Index) && all.DistinctBy(s => (s.AppliedIndex, s.StateHash)).Count() == 1,
        Limit);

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
        await Task.WhenAll(Nodes.Select(n => n.DisposeAsync().AsTask())).ConfigureAwait(false);
    }

    private static async Task<TestCluster> StartAsync(ImmutableArray<Member> members, Func<Member, Config> config, Config? settings, bool brief, StreamId? stream = null, Func<NodeId, IStreamObserver>? observers = null)
    {
        TestCluster cluster = new(stream ?? TestConfig.NewStream(), members, config, (settings ?? Config.Empty).WithFallback(brief ? Brief : Steady)) { Observers = observers };

        // The first leader starts last, so that its first vote requests find the others listening.
        NodeId first = FirstLeaderOf(cluster.Stream);
        foreach (Member member in members.OrderBy(m => m.Id == first))
        {
            await cluster.Start(member.Id, first).ConfigureAwait(false);
        }

        await Poll.UntilAsync(cluster.Statuses, all => all.All(s => s.IsReady), Limit).ConfigureAwait(false);
        return cluster;
    }

    // Naming one saves an election timeout. It varies, so that no test comes to depend on it.
    private static NodeId FirstLeaderOf(StreamId stream) => new((stream.Value % 3) + 1);

    private Task<StreamStatus[]> Statuses() => Task.WhenAll(Nodes.Select(n => n.Stream.GetStatusAsync()));
}
