using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Contract;

/// <summary>Four nodes with a declared stream and a catalog, and every way to call them from node 1.</summary>
public sealed class ContractCluster : IAsyncLifetime
{
    public const string Declared = "journal";

    private const string Settings = "raft-actors.stream-defaults { stop-timeout = 500ms, state-check-interval = 1s }";

    /// <summary>Virtual for a test of the collection <see cref="VirtualTime"/>. Other tests get real threads and TCP.</summary>
    internal HostCluster Hosts { get; } = Sandbox.IsInside
        ? new VirtualHosts(4, AddServices, AddStreams) { Settings = Settings }
        : new HostCluster(4, AddServices, AddStreams) { Settings = Settings };

    internal Dictionary<string, Caller> Callers { get; } = [];

    public async Task InitializeAsync()
    {
        await Hosts.StartAllAsync();
        await Hosts.ElectAsync();
        await Hosts.ReadyAsync();
        RaftStream<Write> stream = Hosts[1].GetRequiredService<RaftStream<Write>>();
        RaftSession<Write, object?> session = await stream.OpenSessionAsync();
        Func<object, Task<object>> query = q => stream.QueryAsync<object>(q);
        Callers["stream"] = new(Declared, (c, token) => stream.ProposeAsync(c, null, token), query);
        Callers["stream, keyed"] = new(Declared, (c, token) => stream.ProposeOnceAsync(NewKey(), c, null, token), query);
        Callers["session"] = new(Declared, (c, token) => session.ProposeAsync(c, null, token), query);

        ActorSystem system = Hosts.System(1);
        StreamClientOptions others = new() { Stream = stream.Stream.Id, Members = [Hosts.Address(2), Hosts.Address(3), Hosts.Address(4)] };
        Callers["client of a member"] = Of(ActorRegistry.For(system).Get<Write>());
        Callers["remote client"] = Of(system.ActorOf(StreamClient.Props<Write>(system, others)));

        CatalogStream<Write> near = await Catalog(1).CreateAsync("near", [new NodeId(2), new NodeId(1), new NodeId(3)]);
        CatalogStream<Write> far = await Catalog(1).CreateAsync("far", [new NodeId(2), new NodeId(3), new NodeId(4)]);
        Callers["catalog, replica here"] = Of(near);
        Callers["catalog, replicas elsewhere"] = Of(far);
        Callers["catalog, keyed"] = Of(far) with { Propose = (c, token) => far.ProposeOnceAsync(NewKey(), c, token) };
    }

    public async Task DisposeAsync() => await Hosts.DisposeAsync();

    /// <summary>The replica on that node, if it holds one.</summary>
    internal async Task<RaftStream<Write>?> ReplicaAsync(int node, string stream) =>
        stream == Declared ? Hosts[node].GetRequiredService<RaftStream<Write>>() : (await Catalog(node).FindAsync(stream))!.Local;

    private static void AddServices(IHostApplicationBuilder host) =>
        host.Services.AddSingleton<Skew>().AddRaftStream<Write>(Declared).AddRaftCatalog<Logbook, Write>("journals");

    private static void AddStreams(AkkaConfigurationBuilder akka) => akka.WithRaftStream<Logbook>(Declared).WithRaftClient<Write>(Declared);

    private static string NewKey() => Guid.NewGuid().ToString();

    private static Caller Of(CatalogStream<Write> stream) =>
        new(stream.Name, (c, token) => stream.ProposeAsync(c, token), q => stream.QueryAsync<object>(q)) { IsRouted = true };

    private static Caller Of(IActorRef client) =>
        new(Declared, (c, token) => client.Ask<int>(c, token), q => client.Ask<object>(new StreamQuery(q)))
        {
            IsRouted = true,
            IsActor = true,
        };

    private RaftCatalog<Write> Catalog(int node) => Hosts[node].GetRequiredService<RaftCatalog<Write>>();
}
