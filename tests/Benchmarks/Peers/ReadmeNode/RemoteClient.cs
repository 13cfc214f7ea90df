using Akka.Actor;
using Akka.Hosting;
using RaftActors;
using RaftActors.Hosting;

namespace Peers;

/// <summary>A process without a replica that writes orders through a <see cref="StreamClient"/>.</summary>
internal sealed class RemoteClient(IActorRef client, NodeArguments arguments) : IMeasuredNode
{
    /// <summary>The last of the ports is this client's, the others are those of the members.</summary>
    public static async Task RunAsync(NodeArguments arguments)
    {
        HostApplicationBuilder builder = Host.CreateApplicationBuilder(["--Logging:LogLevel:Default=Warning"]);
        string remoting = $"akka.actor.provider = remote, akka.remote.dot-netty.tcp {{ hostname = 127.0.0.1, port = {arguments.Port} }}";
        builder.Services.AddAkka("orders", akka => akka
            .AddHocon(remoting, HoconAddMode.Prepend)
            .WithCounters(arguments)
            .WithRaftClient<Order>("orders", client => client.Members = [.. arguments.Ports[..^1].Select(port => $"127.0.0.1:{port}")]));
        using IHost host = builder.Build();
        await host.StartAsync();
        RemoteClient node = new(host.Services.GetRequiredService<IRequiredActor<Order>>().ActorRef, arguments);
        CancellationToken stopping = host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
        await new ControlServer(node, Counters.ToJson).ServeAsync(arguments.Port, stopping);
        await host.StopAsync();
    }

    public Task<long> EntriesAsync() => Task.FromResult(0L);

    public Task<NodeState> StateAsync() => Task.FromResult(default(NodeState));

    public Func<ValueTask> Writer(int bytes)
    {
        Order order = Order.OfSize(bytes);
        return arguments.Has("--ask") ? () => new ValueTask(client.Ask<long>(order)) : () => new ValueTask(client.ProposeAsync(order));
    }
}
