using System.Diagnostics.Metrics;
using Akka.Actor;
using Akka.Coordination;
using Akka.Hosting;
using Akka.Remote.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.Hosting;
using RaftActors.Tests.Shared;

namespace RaftActors.Coordination.Tests;

/// <summary>An application with leases and locks. Node 1 of its cluster is the only voter. Settings have the form key=value.</summary>
internal sealed class HostedNode(HostCluster cluster, int node)
{
    public ActorSystem System { get; } = cluster.System(node);

    public RaftLocks Locks => cluster[node].GetRequiredService<RaftLocks>();

    public IHostApplicationLifetime Lifetime => cluster[node].GetRequiredService<IHostApplicationLifetime>();

    public static async Task<HostedNode> StartAsync(
        HostCluster cluster, int node, Action<AkkaConfigurationBuilder, IConfiguration> configure, params string[] settings)
    {
        await cluster.StartHostAsync(
            node,
            host =>
            {
                host.Configuration.AddCommandLine(settings);
                host.Services.AddRaftLocks();
            },
            configure);
        return new HostedNode(cluster, node);
    }

    public static Task<HostedNode> StartVoterAsync(HostCluster cluster, params string[] settings) => StartAsync(
        cluster,
        1,
        (akka, configuration) => akka.WithRaft(configuration.GetSection("Raft")).WithRaftLease(configuration.GetSection("Lease")),
        ["Raft:NodeId=1", $"Raft:DataPath={cluster.DataOf(1)}", $"Raft:Nodes:1={cluster.Address(1)}", .. settings]);

    public static Task<HostedNode> StartClientAsync(HostCluster cluster, params string[] settings) => StartAsync(
        cluster,
        cluster.NewOutsider(),
        (akka, configuration) => akka
            .AddHocon("akka.remote.retry-gate-closed-for = 200ms", HoconAddMode.Prepend)
            .WithRemoting("127.0.0.1", cluster.NewPort())
            .WithRaftLease(configuration.GetSection("Lease")),
        [.. cluster.Founders.Select(voter => $"Lease:Voters:{voter - 1}={cluster.Address(voter)}"), .. settings]);

    /// <summary>A metric <c>raftactors.locks.*</c> of all actor systems in this process that have the cluster's name.</summary>
    public static long Metric(HostCluster cluster, string name)
    {
        long? found = null;
        using MeterListener listener = new();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Meter.Name == "RaftActors" && instrument.Name == $"raftactors.locks.{name}")
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<long>((_, value, tags, _) => found = cluster.Name.Equals(tags[0].Value) ? value : found);
        listener.Start();
        listener.RecordObservableInstruments();
        return Assert.NotNull(found);
    }

    /// <summary>Every node gives the same owner name, as a restarted node does.</summary>
    public RaftLease Lease(string name) => (RaftLease)LeaseProvider.Get(System).GetLease(name, RaftLease.Option.ConfigPath, "shop@host:1");

    public Task StopAsync() => cluster.StopAsync(node);
}
