using Akka.Actor;
using Akka.DependencyInjection;
using Akka.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using RaftActors.Hosting.Health;
using RaftActors.Hosting.Leaders;
using RaftActors.Hosting.Starting;
using RaftActors.Hosting.Testing;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Internal.Members.Node.Jobs;

namespace RaftActors.Hosting;

/// <summary>Replicated streams for applications that are set up with Akka.Hosting.</summary>
public static class RaftHostingExtensions
{
    /// <summary>
    /// Makes this actor system a node that can run streams: remoting at its address, a write-ahead log and snapshot files below its data
    /// path, health checks "raft-live" and "raft-ready". The application's own configuration takes precedence; docs/reference/hosting.md
    /// lists every change. When the host stops, readiness fails, leaderships move, open requests finish, and the actor system stops last.
    /// </summary>
    /// <param name="builder">The actor system's builder.</param>
    /// <param name="configure">Sets the node's id, the nodes and the data path.</param>
    /// <exception cref="RaftConfigurationException">An option is missing or invalid.</exception>
    public static AkkaConfigurationBuilder WithRaft(this AkkaConfigurationBuilder builder, Action<RaftNodeOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(configure);
        RaftNodeOptions options = new();
        configure(options);
        return NodeSetup.Add(builder, options);
    }

    /// <summary>The same with options from the application's configuration, for instance the section <c>Raft</c> of appsettings.json.</summary>
    /// <param name="builder">The actor system's builder.</param>
    /// <param name="section">A section with <c>NodeId</c>, <c>Nodes</c>, <c>DataPath</c>.</param>
    /// <exception cref="RaftConfigurationException">An option is unknown, missing or invalid.</exception>
    public static AkkaConfigurationBuilder WithRaft(this AkkaConfigurationBuilder builder, IConfiguration section)
    {
        ArgumentNullException.ThrowIfNull(section);
        return builder.WithRaft(options => NodeConfiguration.Bind(section, options));
    }

    /// <summary>
    /// Starts a stream when the actor system is up. The host's start completes once the stream's journal is recovered. The application's
    /// container creates the state machine.
    /// </summary>
    /// <typeparam name="TStateMachine">An <see cref="IStateMachine{TCommand, TResult}"/> or <see cref="IStateMachine"/>.</typeparam>
    /// <param name="builder">The actor system's builder.</param>
    /// <param name="name">The stream's name, the same on every node.</param>
    /// <param name="configure">Changes the stream's options; null for the defaults.</param>
    public static AkkaConfigurationBuilder WithRaftStream<TStateMachine>(this AkkaConfigurationBuilder builder, string name, Action<RaftStreamOptions>? configure = null)
        where TStateMachine : class
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        RaftStreamOptions options = new();
        configure?.Invoke(options);
        if (options.Import is { } import && !typeof(TStateMachine).IsAssignableTo(typeof(IImportsFiles)))
        {
            throw new RaftConfigurationException(
                $"{nameof(options.ImportFrom)} of stream {name}", import.Path, "needs a SqliteStateMachine");
        }

        if (TestNode.Current is not null)
        {
            (options.Members, options.Join, options.Import) = (null, false, null);
        }

        if (options.Members is { } members)
        {
            DeclaredStreams.Of(builder).Members.Streams[options.IdFor(name)] = [.. members];
        }

        StreamId id = options.IdFor(name);
        Func<ActorSystem, Task<RaftStream>> start = DeclaredStreams.Of(builder).Declare(name, id, typeof(TStateMachine), system =>
        {
            IServiceProvider services = ((ServiceProviderDependencyResolver)DependencyResolver.For(system).Resolver).ServiceProvider;
            Func<IStateMachine> machine = TypedStreams.StateMachineOf(system, () => ActivatorUtilities.CreateInstance<TStateMachine>(services));
            LeaderServiceKey[] leaderServices = [.. services.GetServices<LeaderServiceKey>().Where(key => key.Name == name)];
            IEnumerable<string> readers = leaderServices.Select(key => key.Reader).OfType<string>();

            // Start-up code may start the stream before the host has created its services.
            Array.ForEach(leaderServices, key => LeaderJobs.Of(system).Declare(name, key.JobName));
            return HostShutdown.Of(system).Start
                .StartAsync(streams => options.Define(name, streams.Settings, machine) with { Readers = [.. readers] });
        });
        return HostShutdown.AddTo(builder).AddStartup((system, _) => AkkaStart.RunStepAsync(() => start(system)));
    }

    /// <summary>
    /// For tests only: makes the host a single node on a free loopback port, without TLS, whose data is in a temporary folder and is
    /// <b>deleted when the host stops</b>. It overrides the nodes, addresses and folders that the application configures, and the host's
    /// start waits until the node is ready. The application need not call <c>WithRaft</c>.
    /// </summary>
    /// <param name="services">The services of a <c>WebApplicationFactory</c>, of Akka.Hosting.TestKit, or of any other host.</param>
    public static IServiceCollection AddRaftTestNode(this IServiceCollection services)
    {
        ArgumentNullException.ThrowIfNull(services);
        TestNodeService.AddTo(services);
        return services;
    }

    /// <summary>The health checks alone, for applications that configure their node in another way.</summary>
    /// <param name="builder">The actor system's builder.</param>
    public static AkkaConfigurationBuilder WithRaftHealthChecks(this AkkaConfigurationBuilder builder) => HostShutdown.AddTo(builder)
        .WithHealthCheck("raft-live", RaftHealth.IsLiveAsync, tags: ["raft", "live"])
        .WithHealthCheck("raft-ready", RaftHealth.IsReadyAsync, tags: ["raft", "ready"]);

    /// <summary>A stream that runs here, by its name.</summary>
    /// <param name="system">The actor system.</param>
    /// <param name="name">The name that <see cref="WithRaftStream{TStateMachine}"/> got.</param>
    /// <exception cref="StreamNotFoundException">No stream of that name runs here.</exception>
    public static RaftStream GetRaftStream(this ActorSystem system, string name)
    {
        RaftStreams streams = RaftStreams.Get(system);
        foreach (StreamId id in streams.Streams)
        {
            if (streams.TryGetStream(id, out RaftStream? stream) && string.Equals(stream.Definition.Name, name, StringComparison.Ordinal))
            {
                return stream;
            }
        }

        throw new StreamNotFoundException(RaftStreamOptions.IdOf(name));
    }

    /// <summary>A typed stream that runs here, by its name.</summary>
    /// <typeparam name="TCommand">The base type of all commands.</typeparam>
    /// <typeparam name="TResult">The result type of all commands.</typeparam>
    /// <param name="system">The actor system.</param>
    /// <param name="name">The name that <see cref="WithRaftStream{TStateMachine}"/> got.</param>
    /// <exception cref="StreamNotFoundException">No stream of that name runs here.</exception>
    public static RaftStream<TCommand, TResult> GetRaftStream<TCommand, TResult>(this ActorSystem system, string name)
        where TCommand : notnull => system.GetRaftStream(name).Typed<TCommand, TResult>(system);

    /// <summary>
    /// Lets constructors and endpoints ask for the typed stream, also as <c>[FromKeyedServices(name)]</c>. The key is required when
    /// several streams have the same types. Calls that a hosted service makes before the stream has started wait for it.
    /// </summary>
    /// <typeparam name="TCommand">The base type of all commands.</typeparam>
    /// <typeparam name="TResult">The result type of all commands.</typeparam>
    /// <param name="services">The application's services.</param>
    /// <param name="name">The name that <see cref="WithRaftStream{TStateMachine}"/> got.</param>
    public static IServiceCollection AddRaftStream<TCommand, TResult>(this IServiceCollection services, string name)
        where TCommand : notnull
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        AkkaStart.AddTo(services);
        services.TryAddKeyedSingleton(
            name, (provider, _) => DeclaredStreams.Resolve<TCommand, TResult>(provider.GetRequiredService<ActorSystem>(), name));
        object[] names =
            [.. services.Where(s => s.ServiceType == typeof(RaftStream<TCommand, TResult>)).Select(s => s.ServiceKey).OfType<string>()];
        return services.AddSingleton(provider => names.Length == 1
            ? provider.GetRequiredKeyedService<RaftStream<TCommand, TResult>>(name)
            : throw new InvalidOperationException(
                $"RaftStream<{typeof(TCommand).Name}, {typeof(TResult).Name}> is registered for the streams {string.Join(", ", names)}. "
                + $"Say which one is meant, for instance with [FromKeyedServices(\"{name}\")]."));
    }
}
