using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Hosting;
using RaftActors.Hosting.Problems;
using RaftActors.Internal.Members;

namespace RaftActors.Hosting;

/// <summary>
/// The streams of <c>WithRaftStream</c>, by name. The host constructs all hosted services before it starts any, so the container must
/// be able to hand out a stream that has not started yet.
/// </summary>
internal sealed class DeclaredStreams : Setup
{
    private readonly ConcurrentDictionary<string, TaskCompletionSource<RaftStream>> _starts = new(StringComparer.Ordinal);
    private readonly AbsentStreams _absent = new();

    /// <summary>The caller completes the result when the stream has started.</summary>
    public static TaskCompletionSource<RaftStream> Declare(AkkaConfigurationBuilder builder, string name)
    {
        if (builder.Setups.OfType<DeclaredStreams>().FirstOrDefault() is not { } declared)
        {
            declared = new DeclaredStreams();
            builder.AddSetup(declared).AddSetup(declared._absent);
        }

        declared._absent.Add(name);
        return declared._starts.GetOrAdd(name, static _ => new(TaskCreationOptions.RunContinuationsAsynchronously));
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
