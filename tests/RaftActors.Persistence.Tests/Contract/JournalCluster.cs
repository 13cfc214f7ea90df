using Akka.Actor;
using Akka.Hosting;
using Akka.Remote.Hosting;
using RaftActors.Tests.Shared;

namespace RaftActors.Persistence.Tests.Contract;

/// <summary>Three voters and two clients with the <see cref="Samples"/>. The tests that share them run one at a time.</summary>
[CollectionDefinition(Name)]
public sealed class JournalCluster : IAsyncLifetime, ICollectionFixture<JournalCluster>
{
    public const string Name = "journal cluster";
    public const string OnVoter = "voter";
    public const string OnClient = "client";
    public const string SmallFrames = "client with the smallest frames";

    private readonly HostCluster _hosts = new(3, streams: akka => Samples.AddTo(akka).WithRaftPersistence());
    private readonly Dictionary<string, ActorSystem> _nodes = [];

    public static TheoryData<string> Nodes => [OnVoter, OnClient, SmallFrames];

    public ActorSystem[] All => [.. _hosts.Founders.Select(_hosts.System), this[OnClient], this[SmallFrames]];

    public ActorSystem this[string node] => _nodes[node];

    public static string NewId() => $"shard/{Guid.NewGuid():N}/ü";

    public async Task InitializeAsync()
    {
        await _hosts.StartAllAsync();
        await _hosts.ElectAsync();
        _nodes[OnVoter] = _hosts.System(2);
        _nodes[OnClient] = await StartClientAsync("");
        _nodes[SmallFrames] = await StartClientAsync("akka.remote.dot-netty.tcp.maximum-frame-size = 32000b");
    }

    public async Task DisposeAsync() => await _hosts.DisposeAsync();

    private async Task<ActorSystem> StartClientAsync(string hocon)
    {
        int node = _hosts.NewOutsider();
        await _hosts.StartHostAsync(node, null, (akka, _) => Samples.AddTo(akka)
            .AddHocon($"{hocon}\nakka.remote.retry-gate-closed-for = 200ms", HoconAddMode.Prepend)
            .WithRemoting("127.0.0.1", _hosts.Port(node))
            .WithRaftPersistence(options => options.Voters = [.. _hosts.Founders.Select(_hosts.Address)]));
        return _hosts.System(node);
    }
}
