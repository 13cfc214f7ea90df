using Akka.Actor;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Contract;

/// <summary>Four nodes with a declared stream and a catalog, and every way to call them from node 1.</summary>
public sealed class ContractCluster : IAsyncLifetime
{
    public const string Declared = "journal";

    internal HostCluster Hosts { get; } = new(
        4,
        builder => builder.Services.AddSingleton<Skew>().AddRaftStream<Write>(Declared).AddRaftCatalog<Logbook, Write>("journals"),
        akka => akka.WithRaftStream<Logbook>(Declared).WithRaftClient<Write>(Declared))
    {
        Settings = "raft-actors.stream-defaults { stop-timeout = 500ms, state-check-interval = 1s }",
    };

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
        Callers["client of a member"] = Of(Akka.Hosting.ActorRegistry.For(system).Get<Write>());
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
