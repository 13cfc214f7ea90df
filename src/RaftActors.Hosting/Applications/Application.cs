using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using RaftActors.Hosting.Testing;
using RaftActors.Internal.Members;

namespace RaftActors.Hosting.Applications;

/// <summary>All containers that are built from the services of one host builder, and the one node that they share. Thread-safe.</summary>
/// <remarks>
/// Start-up code may call <c>BuildServiceProvider</c> before the host exists, and so start an <i>early node</i>. The host cannot take that
/// over, because its actors would get the services, the log and the lifetime of a container that is incomplete or disposed. So the host
/// stops the early node, and starts its own on the same data. From then on, all containers use the host's.
/// </remarks>
internal sealed class Application
{
    // The key is the HostBuilderContext, which is the same object in all those containers. Without a host builder, it is Akka's builder.
    private static readonly ConditionalWeakTable<object, Application> Known = [];

    // Held while an early node starts or stops, so that only one has the port and the data.
    private readonly Lock _gate = new();
    private readonly bool _hasHostBuilder;
    private volatile ApplicationNode? _node;
    private volatile BuiltHost? _host;

    // Set from AddRaftDatabase until Build. Code that has no container can start an early node with these services.
    private volatile IServiceCollection? _unbuilt;

    private Application(bool hasHostBuilder) => _hasHostBuilder = hasHostBuilder;

    public static IEnumerable<Application> All => Known.Select(static known => known.Value);

    /// <summary>The newest actor system, which may have ended; null until the first is created.</summary>
    public ApplicationNode? Node
    {
        get => _node;
        set => _node = value;
    }

    public HostPhase Phase { get; } = new();

    /// <summary>The host that can stop the node after its own stop; null before <c>Build</c>, or if RaftActors has not seen that.</summary>
    public NodeHost? Host { get; private set; }

    /// <summary>Its node runs, or can be started.</summary>
    public bool IsAlive => _host is { } host
        ? host.IsAlive
        : IsUnbuilt || (_node is { } node && (node.IsRunning || (_hasHostBuilder && !node.IsHosted)));

    /// <summary>It has a host or a node, and not only a host builder, which may have been abandoned.</summary>
    public bool HasBegun => _host is not null || _node is not null;

    /// <summary>It is between <see cref="AllowEarlyNode"/> and <c>Build</c>.</summary>
    public bool IsUnbuilt => _unbuilt is not null;

    public bool HasStarted => _host?.Lifetime.ApplicationStarted.IsCancellationRequested == true;

    public bool HasTestNode => _host?.HasTestNode == true;

    /// <summary>Null if the services come from no host builder.</summary>
    public static Application? Of(IServiceProvider services) => Of(services.GetService<HostBuilderContext>());

    /// <inheritdoc cref="Of(IServiceProvider)"/>
    public static Application? Of(IServiceCollection services) =>
        Of(services.LastOrDefault(IsFor<HostBuilderContext>)?.ImplementationInstance as HostBuilderContext);

    public static Application WithoutHost(AkkaConfigurationBuilder builder) =>
        Known.GetValue(builder, static _ => new(hasHostBuilder: false));

    /// <summary>Lets the host replace an early node, if there has been one. Call it when all services are registered.</summary>
    public void PrepareHost(IServiceCollection services)
    {
        _unbuilt = null;
        AkkaAdditions.Attach(services);
        NodeHost.AddTo(services, this);
        if (_node is not { } early || services.LastOrDefault(IsFor<ActorSystem>)?.ImplementationFactory is not { } createSystem)
        {
            return;
        }

        // Akka.Hosting would run the callback of AddAkka again on the same builder, and then start each actor twice.
        services.AddSingleton(provider =>
        {
            _ = provider.GetService<TestNodeOwner>();
            return early.Builder;
        });
        services.AddSingleton(provider =>
        {
            StopEarlyNode();
            return (ActorSystem)createSystem(provider);
        });
    }

    /// <summary>
    /// Until <c>Build</c>, the calling code can then use a database without a container, as a context from <c>new</c> does.
    /// </summary>
    public void AllowEarlyNode(IServiceCollection services)
    {
        _unbuilt = services;
        CurrentApplication.OnConfiguring(this);
        Phase.EnterProgram();
    }

    /// <summary>Called within <c>Build</c>, which is synchronous, so the code after it gets the mark of the program.</summary>
    public void OnHostBuilt(IHost host)
    {
        _host = new BuiltHost(host.Services, Phase);
        _unbuilt = null;
        Follow(_host.Lifetime);
        if (host is NodeHost decorated)
        {
            Host = decorated;
            Phase.EnterProgram();
        }
    }

    /// <inheritdoc cref="HostPhase.Follow"/>
    public void Follow(IHostApplicationLifetime host) =>
        Phase.Follow(host.ApplicationStarted, host.ApplicationStopping, host.ApplicationStopped);

    /// <inheritdoc cref="HostedStreams.IsDevelopmentNode"/>
    public bool HasDevelopmentNode(IServiceProvider? caller)
    {
        AkkaConfigurationBuilder? builder = _node?.Builder;
        if (builder is null && (_host?.Services ?? caller) is { } services)
        {
            builder = NodeLocator.BuilderOf(services);
        }

        return builder is not null && DeclaredStreams.In(builder)?.IsDevelopmentNode == true;
    }

    /// <summary>Whether the container with this lifetime is the host's.</summary>
    public bool IsHost(IHostApplicationLifetime? lifetime) => _host is { } host && host.Lifetime == lifetime;

    /// <summary>Whether it is not built yet, and a call such as <c>AddRaftDatabase</c> has named this stream.</summary>
    public bool WillAdd(string name) => _unbuilt is { } services && AkkaAdditions.Has(services, name);

    /// <summary>False if it certainly has no such stream. To find out, this runs the callback of <c>AddAkka</c> of a built host.</summary>
    public bool MayHave(string name)
    {
        try
        {
            AkkaConfigurationBuilder? builder = _node?.Builder ?? NodeLocator.BuilderOf(_host!.Services);
            return builder is not null && DeclaredStreams.Has(builder, name);
        }
        catch (Exception)
        {
            // The host's own start reports the mistake. Its code must not reach the database of another host meanwhile.
            return _host!.IsAlive;
        }
    }

    /// <summary>The node's actor system, which is created now if need be; null if the application has none.</summary>
    /// <param name="caller">One of the application's containers, or null.</param>
    public ActorSystem? GetSystem(IServiceProvider? caller)
    {
        if (_host is { } host)
        {
            return HostedStreams.SystemOf(host.Services);
        }

        lock (_gate)
        {
            return _node switch
            {
                null => (caller ?? _unbuilt?.BuildServiceProvider()) is { } services ? HostedStreams.SystemOf(services) : null,
                { IsRunning: false, IsHosted: false } ended when _hasHostBuilder => Restart(ended, caller),
                { } node => node.System,
            };
        }
    }

    /// <inheritdoc cref="HostedStreams.Started.Successor"/>
    public ActorSystem? SuccessorOf(ActorSystem system) =>
        IsEarly(ApplicationNode.Of(system)) && IsAlive && GetSystem(null) is { } next && next != system ? next : null;

    /// <summary>Whether start-up code has started this node, so that the host's own will replace it.</summary>
    public bool IsEarly(ApplicationNode node) => !node.IsHosted && !IsHost(node.Lifetime);

    /// <summary>Waits until the port and the data are free. It never stops the node of a host.</summary>
    public void StopEarlyNode()
    {
        lock (_gate)
        {
            if (_node is { } node && IsEarly(node))
            {
                node.System.Terminate().GetAwaiter().GetResult();
            }
        }
    }

    private static Application? Of(HostBuilderContext? context) =>
        context is null ? null : Known.GetValue(context, static _ => new(hasHostBuilder: true));

    internal static bool IsFor<T>(ServiceDescriptor service) => service.ServiceType == typeof(T) && !service.IsKeyedService;

    /// <summary>
    /// Starts another early node after the container of the last was disposed. The caller's container would run the callback of
    /// <c>AddAkka</c> again, so this builds one that has only Akka's factory and the configured builder.
    /// </summary>
    private static ActorSystem Restart(ApplicationNode ended, IServiceProvider? caller)
    {
        IServiceCollection services = new ServiceCollection().AddAkka(ended.System.Name, static _ => { }).AddSingleton(ended.Builder);
        if (ended.Lifetime is { } lifetime)
        {
            services.AddSingleton(lifetime);
        }

        if (caller?.GetService<ILoggerFactory>() is { } log)
        {
            services.AddSingleton(log);
        }

        return services.BuildServiceProvider().GetRequiredService<ActorSystem>();
    }

    private sealed class BuiltHost(IServiceProvider services, HostPhase phase)
    {
        private volatile bool _isDisposed;

        public IServiceProvider Services => services;

        public IHostApplicationLifetime Lifetime { get; } = services.GetRequiredService<IHostApplicationLifetime>();

        public bool HasTestNode { get; } = services.GetService<TestNode>() is not null;

        public bool IsAlive => !phase.Stopped.IsCompleted && !IsDisposed();

        // A host that is disposed without a stop signals nothing.
        private bool IsDisposed()
        {
            try
            {
                return _isDisposed || services.GetService<HostBuilderContext>() is null;
            }
            catch (ObjectDisposedException)
            {
                _isDisposed = true;
                return true;
            }
        }
    }
}
