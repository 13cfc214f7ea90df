extern alias Node;

using System.Collections.Concurrent;
using System.Net;
using System.Text;
using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.TestHost;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.Hosting.Tests;

/// <summary>A <see cref="HostCluster"/> with its network and disks in memory, for the collection <see cref="VirtualTime"/>.</summary>
internal sealed class VirtualHosts(
    int founders, Action<IHostApplicationBuilder>? services = null, Action<AkkaConfigurationBuilder>? streams = null)
    : HostCluster(founders, services, streams)
{
    private readonly MemoryNetwork _network = new();
    private readonly ConcurrentDictionary<int, MemoryDisk> _disks = new();
    private readonly ConcurrentQueue<Machine> _machines = new();

    /// <summary>More settings for the tool's <c>--config</c>.</summary>
    public string ToolHocon { get; set; } = "";

    public override Task<IServiceProvider> StartHostAsync(
        int node, Action<IHostApplicationBuilder>? prepare, Action<AkkaConfigurationBuilder, IConfiguration> configure) =>
        base.StartHostAsync(
            node, prepare, (akka, settings) => configure(akka.AddHocon(NewMachine(node).Hocon, HoconAddMode.Prepend), settings));

    /// <summary>For faults of a running node.</summary>
    public Machine MachineOf(int node) => Machine.Of(System(node));

    /// <summary>The node has an empty disk at its next start.</summary>
    public void LoseDisk(int node) => Assert.True(_disks.TryRemove(node, out _));

    /// <summary>The node has this disk at its next start.</summary>
    public void Mount(int node, MemoryDisk disk) => _disks[node] = disk;

    /// <summary>Takes an image of a node's disk, to <see cref="Mount"/> later.</summary>
    public MemoryDisk ImageOf(int node)
    {
        MemoryDisk disk = _disks[node];
        MemoryDisk image = new() { States = disk.States };
        image.DetachStates();
        Copy(disk.Events, image.Events);
        Copy(disk.Snapshots, image.Snapshots);
        return image;

        static void Copy(Dictionary<string, MemoryDisk.Shelf> from, Dictionary<string, MemoryDisk.Shelf> to)
        {
            foreach ((string id, MemoryDisk.Shelf items) in from)
            {
                to[id] = new() { Highest = items.Highest };
                items.ToList().ForEach(stored => to[id].Add(stored.Key, stored.Value));
            }
        }
    }

    /// <summary>Runs the <c>raftactors</c> program on a machine of its own.</summary>
    public Task<(int Code, string Output)> RunToolAsync(params string[] arguments) => RunToolAsync(NewOutsider(), ToolHocon, arguments);

    /// <summary>Runs <c>raftactors restore</c> on the disk of a founder that is stopped, by default as production.</summary>
    public Task<(int Code, string Output)> RestoreAsync(int node, params string[] arguments) => RestoreWithoutPurposeAsync(
        node, arguments.Intersect(["--as", "--copy"]).Any() ? arguments : [.. arguments, "--as", "production"]);

    /// <summary>The same with no other arguments than these.</summary>
    public Task<(int Code, string Output)> RestoreWithoutPurposeAsync(int node, params string[] arguments) => RunToolAsync(
        node,
        $"raft-actors {{ node-id = {node}, nodes {{ {string.Join(", ", Founders.Select(n => $"{n} = \"{Address(n)}\""))} }} }}",
        ["restore", .. arguments]);

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        foreach (Machine machine in _machines)
        {
            machine.Forget();
        }
    }

    protected override int NextPort() => _network.NextPort();

    // The default builder would watch files and open a socket.
    protected override WebApplicationBuilder NewWebBuilder()
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseTestServer(server => server.PreserveExecutionContext = true);
        builder.Services.AddRouting();
        return builder;
    }

    // Requests come from the loopback address, as those of a HostCluster do. HttpClient's timeout would run on the real clock.
    protected override HttpClient ClientOf(WebApplication app) =>
        new(app.GetTestServer().CreateHandler(request => request.Connection.RemoteIpAddress = IPAddress.Loopback))
        {
            BaseAddress = new Uri("http://localhost"),
            Timeout = Timeout.InfiniteTimeSpan,
        };

    private async Task<(int Code, string Output)> RunToolAsync(int machine, string hocon, string[] arguments)
    {
        string config = Folder.File($"{machine}.conf");
        File.WriteAllText(config, $"{NewMachine(machine).Hocon}\n{hocon}");
        StringBuilder output = new();
        int code = await ConsoleCapture.RunAsync(() => Node::RaftActors.Node.Program.Main([.. arguments, "--config", config]), output)
            .WaitAsync(TimeSpan.FromMinutes(5));
        return (code, output.ToString());
    }

    private Machine NewMachine(int node)
    {
        Assert.True(Sandbox.IsInside, $"Put the test's class into the collection {nameof(VirtualTime)}.");
        Machine machine = new(_network, _disks.GetOrAdd(node, _ => new MemoryDisk { States = Folder.File(Path.GetRandomFileName()) }));
        _machines.Enqueue(machine);
        return machine;
    }
}
