using Akka.Actor;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>A node from one start to its end.</summary>
internal sealed record NodeProcess(ServiceNode Node, Machine Machine, ActorSystem System)
{
    public bool IsEnding =>
        Machine.IsKilled || !Node.IsRunning || Node.Machine != Machine || CoordinatedShutdown.Get(System).ShutdownReason is not null;

    /// <exception cref="RaftActorsException">It starts no more actors.</exception>
    public ActorSystem RunningSystem => IsEnding ? throw new RaftActorsException($"{Node} is stopping.") : System;

    public static NodeProcess Of(ServiceNode node) => new(node, node.Machine!, node.Get<ActorSystem>());
}
