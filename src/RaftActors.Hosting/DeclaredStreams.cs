using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.DependencyInjection;
using Akka.Hosting;
using RaftActors.Hosting.Problems;
using RaftActors.Hosting.Starting;
using RaftActors.Internal.Members;

namespace RaftActors.Hosting;

/// <summary>
/// The streams of <c>WithRaftStream</c>, by name. The host constructs all hosted services before it starts any, so the container must
/// be able to hand out a stream that has not started yet.
/// </summary>
internal sealed class DeclaredStreams : Setup
{
    private readonly ConcurrentDictionary<string, TaskCompletionSource<RaftStream>> _starts = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, Func<ActorSystem, Task<RaftStream>>> _steps = new(StringComparer.Ordinal);
    private readonly AbsentStreams _absent = new();

    /// <summary>Throws if the node's configuration is wrong. It precedes the start of a stream.</summary>
    public Action<ActorSystem>? CheckNode { get; set; }

    public static DeclaredStreams Of(AkkaConfigurationBuilder builder)
    {
        if (builder.Setups.OfType<DeclaredStreams>().FirstOrDefault() is not { } declared)
        {
            declared = new DeclaredStreams();
            builder.AddSetup(declared).AddSetup(declared._absent).AddSetup(new HostedStreams(declared.StartEarly));
        }

        return declared;
    }

    /// <summary>Returns the step that starts the stream. It finds that done if a client has needed the stream earlier.</summary>
    public Func<ActorSystem, Task<RaftStream>> Declare(string name, Func<ActorSystem, Task<RaftStream>> start)
    {
        _absent.Add(name);
        TaskCompletionSource<RaftStream> started =
            _starts.GetOrAdd(name, static _ => new(TaskCreationOptions.RunContinuationsAsynchronously));
        Lazy<Task<RaftStream>>? once = null;
        return _steps[name] = system => LazyInitializer.EnsureInitialized(ref once, () => new(() => StartAsync(system))).Value;

        async Task<RaftStream> StartAsync(ActorSystem system)
        {
            RaftStream stream = await start(system).ConfigureAwait(false);
            started.TrySetResult(stream);
            return stream;
        }
    }

    public static bool Has(AkkaConfigurationBuilder builder, string name) =>
        builder.Setups.OfType<DeclaredStreams>().Any(declared => declared._starts.ContainsKey(name));

    public static bool Has(ActorSystem system, string name) =>
        system.Settings.Setup.Get<DeclaredStreams>() is { HasValue: true } declared && declared.Value._starts.ContainsKey(name);

    /// <exception cref="StreamNotFoundException">No such stream is declared or running.</exception>
    public static RaftStream<TCommand, TResult> Resolve<TCommand, TResult>(ActorSystem system, string name)
        where TCommand : notnull =>
        system.Settings.Setup.Get<DeclaredStreams>() is { HasValue: true } declared
        && declared.Value._starts.GetValueOrDefault(name) is { Task.IsCompletedSuccessfully: false } start
            ? UnlessAbandoned(start, system, name).Typed<TCommand, TResult>(system)
            : Running(system, name).Typed<TCommand, TResult>(system);

    private HostedStreams.Started? StartEarly(ActorSystem system, string name)
    {
        if (!_steps.TryGetValue(name, out Func<ActorSystem, Task<RaftStream>>? start))
        {
            return null;
        }

        IServiceProvider services = ((ServiceProviderDependencyResolver)DependencyResolver.For(system).Resolver).ServiceProvider;
        HostShutdown host = HostShutdown.Of(system);
        return new(StartAsync(), host.Started, host.Stopping) { FirstKeyIn = new FirstKey(services).TakeFor };

        async Task<RaftStream> StartAsync()
        {
            try
            {
                CheckNode?.Invoke(system);
                return await start(system).ConfigureAwait(false);
            }
            catch (Exception e)
            {
                StartExit.OnThrown(services, e);
                throw;
            }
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
