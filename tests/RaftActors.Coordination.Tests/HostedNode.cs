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

/// <summary>An application in the test's process.</summary>
internal sealed class HostedNode(IHost host) : IAsyncDisposable
{
    private bool _isStopped;

    public ActorSystem System => host.Services.GetRequiredService<ActorSystem>();

    public RaftLocks Locks => host.Services.GetRequiredService<RaftLocks>();

    public IHostApplicationLifetime Lifetime => host.Services.GetRequiredService<IHostApplicationLifetime>();

    public static async Task<HostedNode> StartAsync(Action<AkkaConfigurationBuilder, IConfiguration> configure, params string[] settings)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings { Args = settings });
        builder.Services.AddAkka("shop", akka => configure(
            akka.AddHocon("akka { loglevel = OFF, stdout-loglevel = OFF }", HoconAddMode.Prepend), builder.Configuration));
        builder.Services.AddRaftLocks();
        IHost host = builder.Build();
        try
        {
            await host.StartAsync();
            return new HostedNode(host);
        }
        catch
        {
            host.Dispose();
            throw;
        }
    }

    public static Task<HostedNode> StartVoterAsync(TemporaryFolder folder, int id, int[] ports, params string[] settings) => StartAsync(
        (akka, configuration) => akka.WithRaft(configuration.GetSection("Raft")).WithRaftLease(configuration.GetSection("Lease")),
        [
            $"Raft:NodeId={id}", $"Raft:DataPath={folder.File($"{id}")}",
            .. ports.Select((port, i) => $"Raft:Nodes:{i + 1}=127.0.0.1:{port}"), .. settings,
        ]);

    public static Task<HostedNode> StartClientAsync(int[] voters, params string[] settings) => StartAsync(
        (akka, configuration) => akka
            .AddHocon("akka.remote.retry-gate-closed-for = 200ms", HoconAddMode.Prepend)
            .WithRemoting("127.0.0.1", FreePort.Next())
            .WithRaftLease(configuration.GetSection("Lease")),
        [.. voters.Select((port, i) => $"Lease:Voters:{i}=127.0.0.1:{port}"), .. settings]);

    /// <summary>Every node gives the same owner name, as a restarted node does.</summary>
    public RaftLease Lease(string name) => (RaftLease)LeaseProvider.Get(System).GetLease(name, RaftLease.Option.ConfigPath, "shop@host:1");

    public async ValueTask DisposeAsync()
    {
        if (!_isStopped)
        {
            _isStopped = true;
            await host.StopAsync();
            host.Dispose();
        }
    }
}
