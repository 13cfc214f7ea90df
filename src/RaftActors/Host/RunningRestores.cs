using System.Collections.Concurrent;
using Akka.Actor;

namespace RaftActors.Internal.Host;

/// <summary>Holds back the starts of streams during a restore: some start by themselves, and would write into its storage.</summary>
internal sealed class RunningRestores : IExtension
{
    private readonly ConcurrentDictionary<Task<Exception?>, bool> _running = new();

    public static RunningRestores Of(ActorSystem system) => system.WithExtension<RunningRestores, Provider>();

    public async Task<T> RunAsync<T>(Func<Task<T>> restore)
    {
        TaskCompletionSource<Exception?> ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
        _running[ended.Task] = true;
        Exception? failure = null;
        try
        {
            return await restore().ConfigureAwait(false);
        }
        catch (Exception e)
        {
            failure = e;
            throw;
        }
        finally
        {
            _running.TryRemove(ended.Task, out _);
            ended.SetResult(failure);
        }
    }

    /// <summary>Begins a restore that no caller waits for. If it fails, no stream starts, not even later.</summary>
    public void Require(Func<Task> restore)
    {
        _running[Task.Run(RunToEndAsync)] = true;

        async Task<Exception?> RunToEndAsync()
        {
            try
            {
                await restore().ConfigureAwait(false);
                return null;
            }
            catch (Exception e)
            {
                return e;
            }
        }
    }

    /// <exception cref="StreamStartException">A restore has failed meanwhile, so the stream would start empty.</exception>
    public async Task WaitAsync(StreamDefinition starting, CancellationToken cancellation)
    {
        foreach (Task<Exception?> restore in _running.Keys)
        {
            if (await restore.WaitAsync(cancellation).ConfigureAwait(false) is { } failure)
            {
                throw new StreamStartException(starting, $"the restore of this node has failed: {failure.FullMessage()}", failure);
            }
        }
    }

    private sealed class Provider : ExtensionIdProvider<RunningRestores>
    {
        public override RunningRestores CreateExtension(ExtendedActorSystem system) => new();
    }
}
