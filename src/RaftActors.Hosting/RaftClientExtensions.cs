using Akka.Actor;
using Akka.Hosting;
using RaftActors.Hosting.Testing;

namespace RaftActors.Hosting;

/// <summary>Clients of streams, also for nodes that have no member.</summary>
public static class RaftClientExtensions
{
    /// <summary>
    /// Starts a <see cref="StreamClient"/>: an actor that takes the commands of a stream, here or elsewhere. Ask for it as
    /// <c>IRequiredActor&lt;TCommand&gt;</c>, or <c>ActorRegistry.Get&lt;TCommand&gt;()</c>. The health check "raft-clients" is degraded
    /// while its calls fail.
    /// </summary>
    /// <typeparam name="TCommand">The base type of all commands.</typeparam>
    /// <param name="builder">The actor system's builder. The system needs remoting: <c>WithRaft</c>, <c>WithRemoting</c> or
    /// <c>WithClustering</c>.</param>
    /// <param name="name">The stream's name.</param>
    /// <param name="configure">Sets the members' addresses and other options; null on a node of <c>WithRaft</c>.</param>
    public static AkkaConfigurationBuilder WithRaftClient<TCommand>(
        this AkkaConfigurationBuilder builder,
        string name,
        Action<RaftClientOptions>? configure = null)
        where TCommand : notnull
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        RaftClientOptions options = new();
        configure?.Invoke(options);
        return builder
            .WithRaftRemoting(options.Tls, options.Secret)
            .WithActors((system, registry) => registry.Register<TCommand>(system.ActorOf(
                StreamClient.Props<TCommand>(system, new StreamClientOptions
                {
                    Stream = options.Id is { } id ? new StreamId(id) : RaftStreamOptions.IdOf(name),
                    Members = options.Members is { Count: > 0 } members && !IsServedHere(system)
                        ? members
                        : [.. RaftStreams.Get(system).Settings.Nodes.Values],
                    Timeout = options.Timeout,
                    MaxOpen = options.MaxOpen,
                }),
                $"raft-client-{Uri.EscapeDataString(name)}")));

        // A test node and a copy have replaced the members that the options name.
        bool IsServedHere(ActorSystem system) =>
            DeclaredStreams.Has(system, name) && (TestNode.IsIn(system) || RaftStreams.Get(system).IsCopy);
    }
}
