using System.Collections.ObjectModel;
using Akka.Actor;
using Akka.Actor.Setup;

namespace RaftActors.Internal.Members;

/// <summary>Lets a package that does not reference RaftActors.Hosting start a declared stream before the host does.</summary>
/// <param name="start">Starts the stream of that name, unless that has happened. Null if none is declared.</param>
internal sealed class HostedStreams(Func<ActorSystem, string, HostedStreams.Started?> start) : Setup
{
    /// <summary>Implements <see cref="FindSystem"/>. It is null until RaftActors.Hosting has been loaded.</summary>
    public static Func<IServiceProvider?, string, ActorSystem?>? Locator { get; set; }

    /// <summary>
    /// Whether the node that a caller means is the single node of a developer, which EF Core's tools may start. It takes the arguments of
    /// <see cref="FindSystem"/>, and creates no actor system. It is null until RaftActors.Hosting has been loaded.
    /// </summary>
    public static Func<IServiceProvider?, string, bool>? IsDevelopmentNode { get; set; }

    /// <summary>The actor system of the node that a caller means, which is created now if need be; null if there is none.</summary>
    /// <param name="services">The caller's services, if it has any.</param>
    /// <param name="name">The stream that it needs.</param>
    /// <exception cref="InvalidOperationException">Several hosts have such a stream, and nothing tells which is meant.</exception>
    public static ActorSystem? FindSystem(IServiceProvider? services, string name)
    {
        if (Locator is { } locator)
        {
            return locator(services, name);
        }

        return services is null ? null : SystemOf(services);
    }

    /// <summary>The container's own actor system, which is created now if need be; null if it has none.</summary>
    public static ActorSystem? SystemOf(IServiceProvider services)
    {
        _ = services.GetService(typeof(Preparation));
        return (ActorSystem?)services.GetService(typeof(ActorSystem));
    }

    public static Started? Start(ActorSystem system, string name) =>
        system.Settings.Setup.Get<HostedStreams>() is { HasValue: true } streams ? streams.Value.StartIn(system, name) : null;

    private Started? StartIn(ActorSystem system, string name) => start(system, name);

    /// <summary>A stream, and the life cycle of its host.</summary>
    public sealed record Started(Task<RaftStream> Stream, CancellationToken HostStarted, CancellationToken HostStopping)
    {
        /// <summary>For the type of context in which the host stores its data protection keys, and only once; otherwise null.</summary>
        public Func<Type, IFirstKey?>? FirstKeyIn { get; init; }

        /// <summary>The name and the state machine's class of each stream that the host declares.</summary>
        public IReadOnlyDictionary<string, Type> Declared { get; init; } = ReadOnlyDictionary<string, Type>.Empty;

        /// <summary>If start-up code has started this node and it has ended, the actor system that replaces it; else null.</summary>
        public Func<ActorSystem?>? Successor { get; init; }

        /// <summary>Tells whether start-up code has started this node, so that the host's own will replace it.</summary>
        public Func<bool>? IsEarly { get; init; }

        /// <summary>The phase of the application, which outlasts a node that is replaced; null without an application.</summary>
        public HostPhase? Phase { get; init; }
    }

    /// <summary>The key with which ASP.NET Core protects cookies. Both methods block.</summary>
    public interface IFirstKey
    {
        bool IsMissing();

        /// <summary>True if it has created one.</summary>
        bool CreateIfMissing();
    }

    /// <summary>A service whose creation has to precede that of the actor system.</summary>
    public sealed class Preparation;
}
