using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.DependencyInjection;
using Akka.Hosting;
using RaftActors.Hosting.Applications;
using RaftActors.Hosting.Problems;
using RaftActors.Hosting.Starting;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Members;
using RaftActors.Internal.Operations.Restoring;

namespace RaftActors.Hosting;

/// <summary>
/// The streams of <c>WithRaftStream</c>, by name. The host constructs all hosted services before it starts any, so the container must
/// be able to hand out a stream that has not started yet. Start-up code may create several actor systems from one builder, one after
/// another, so a stream starts once in each.
/// </summary>
internal sealed class DeclaredStreams : Setup
{
    // The builder's own set of setups cannot be read while another thread creates the actor system.
    private static readonly ConditionalWeakTable<AkkaConfigurationBuilder, DeclaredStreams> ByBuilder = [];

    private readonly ConditionalWeakTable<ActorSystem, ConcurrentDictionary<string, TaskCompletionSource<RaftStream>>> _starts = [];
    private readonly ConcurrentDictionary<string, Func<ActorSystem, Task<RaftStream>>> _steps = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, Type> _classes = new(StringComparer.Ordinal);
    private readonly AbsentStreams _absent = new();

    private DeclaredStreams(AkkaConfigurationBuilder builder) => Builder = builder;

    public AkkaConfigurationBuilder Builder { get; }

    public DeclaredMembers Members { get; } = new();

    /// <summary>
    /// Set when the first actor system is created. If the callback of <c>AddAkka</c> runs after that, it does so for a second container.
    /// </summary>
    public Application? Application { get; set; }

    /// <summary>Throws if the node's configuration is wrong. It precedes the start of a stream.</summary>
    public Action<ActorSystem>? CheckNode { get; set; }

    /// <inheritdoc cref="RaftNodeOptions.IsDevelopmentNode"/>
    public bool IsDevelopmentNode { get; set; }

    public static DeclaredStreams Of(AkkaConfigurationBuilder builder)
    {
        if (In(builder) is not { } declared)
        {
            declared = new DeclaredStreams(builder);
            ByBuilder.Add(builder, declared);
            builder.AddSetup(declared).AddSetup(declared._absent).AddSetup(declared.Members)
                .AddSetup(new HostedStreams(declared.StartEarly)).AddSetup(new RunModes(NodeConfiguration.FindEnvironment));
            ApplicationNode.AddTo(builder);
        }

        return declared;
    }

    /// <summary>Null if the builder configures no node.</summary>
    public static DeclaredStreams? In(AkkaConfigurationBuilder builder) =>
        ByBuilder.TryGetValue(builder, out DeclaredStreams? declared) ? declared : null;

    /// <summary>Returns the step that starts the stream. It finds that done if a client has needed the stream earlier.</summary>
    public Func<ActorSystem, Task<RaftStream>> Declare(
        string name, StreamId id, Type stateMachine, Func<ActorSystem, Task<RaftStream>> start)
    {
        if (Application is not null && _steps.TryGetValue(name, out Func<ActorSystem, Task<RaftStream>>? ofFirstContainer))
        {
            return ofFirstContainer;
        }

        _absent.Declare(name, id);
        _classes[name] = stateMachine;
        ConditionalWeakTable<ActorSystem, Lazy<Task<RaftStream>>> once = [];
        return _steps[name] = system => once.GetValue(system, _ => new(() => StartAsync(system))).Value;

        async Task<RaftStream> StartAsync(ActorSystem system)
        {
            try
            {
                RaftStream stream = await start(system).ConfigureAwait(false);
                StartOf(system, name).TrySetResult(stream);
                return stream;
            }
            catch (StreamStartException e) when (IsDevelopmentNode && NodeDefaults.ExplainFolderInUse(e) is { } explained)
            {
                throw explained;
            }
        }
    }

    public static bool Has(AkkaConfigurationBuilder builder, string name) => In(builder)?._steps.ContainsKey(name) == true;

    public static bool Has(ActorSystem system, string name) =>
        system.Settings.Setup.Get<DeclaredStreams>() is { HasValue: true } declared && declared.Value._steps.ContainsKey(name);

    /// <exception cref="StreamNotFoundException">No such stream is declared or running.</exception>
    public static RaftStream<TCommand, TResult> Resolve<TCommand, TResult>(ActorSystem system, string name)
        where TCommand : notnull =>
        system.Settings.Setup.Get<DeclaredStreams>() is { HasValue: true } declared && declared.Value._steps.ContainsKey(name)
        && declared.Value.StartOf(system, name) is { Task.IsCompletedSuccessfully: false } start
            ? UnlessAbandoned(start, system, name).Typed<TCommand, TResult>(system)
            : Running(system, name).Typed<TCommand, TResult>(system);

    private TaskCompletionSource<RaftStream> StartOf(ActorSystem system, string name) => _starts
        .GetValue(system, static _ => new(StringComparer.Ordinal))
        .GetOrAdd(name, static _ => new(TaskCreationOptions.RunContinuationsAsynchronously));

    private HostedStreams.Started? StartEarly(ActorSystem system, string name)
    {
        if (!_steps.TryGetValue(name, out Func<ActorSystem, Task<RaftStream>>? start))
        {
            return null;
        }

        IServiceProvider services = ((ServiceProviderDependencyResolver)DependencyResolver.For(system).Resolver).ServiceProvider;
        HostShutdown host = HostShutdown.Of(system);
        return new(StartAsync(), host.Started, host.Stopping)
        {
            FirstKeyIn = new FirstKey(services).TakeFor,
            Declared = _classes,
            Successor = () => Application?.SuccessorOf(system),
            IsEarly = () => Application?.IsEarly(ApplicationNode.Of(system)) == true,
            Phase = Application?.Phase,
        };

        async Task<RaftStream> StartAsync()
        {
            CheckNode?.Invoke(system);
            return await start(system).ConfigureAwait(false);
        }
    }

    private static RaftStream Running(ActorSystem system, string name)
    {
        try
        {
            return system.GetRaftStream(name);
        }
        catch (StreamNotFoundException e)
        {
            // The name comes from AddRaftStream, not from a request.
            Problem.BlameProgram(e);
            throw;
        }
    }

    private static Task<RaftStream> UnlessAbandoned(TaskCompletionSource<RaftStream> start, ActorSystem system, string name)
    {
        HostShutdown.Of(system).Start.OnAbandoned($"stream {name}", reason => start.TrySetException(reason));
        return start.Task;
    }
}
