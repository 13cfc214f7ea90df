using Akka.Actor;
using RaftActors.Hosting.Logs;

namespace RaftActors.Hosting.Health;

/// <summary>
/// A host's start that does not finish, because it fails or the host is told to stop: loading a large snapshot can take minutes.
/// </summary>
internal sealed class InterruptedStart
{
    private readonly ActorSystem _system;
    private readonly CancellationToken _stopping;
    private readonly TaskCompletionSource<Exception> _cause = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public InterruptedStart(ActorSystem system, CancellationToken stopping)
    {
        _system = system;
        _stopping = stopping;
        stopping.Register(() => _cause.TrySetResult(new OperationCanceledException(stopping)));
        _ = system.WhenTerminated.ContinueWith(_ => _cause.TrySetResult(new OperationCanceledException()), TaskScheduler.Default);
    }

    /// <summary>Starts a stream, and stops waiting for it when the host is told to stop.</summary>
    public async Task<RaftStream> StartAsync(Func<RaftStreams, StreamDefinition> define)
    {
        TaskCompletionSource<Exception?> failure = new();
        (_system.Settings.StdoutLogger as HostLogger)?.LeaveToHost(failure.Task);
        try
        {
            _stopping.ThrowIfCancellationRequested();
            RaftStreams streams = RaftStreams.Get(_system);
            return await streams.StartStreamAsync(define(streams), _stopping).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            _cause.TrySetResult(e);
            failure.SetResult(e);
            throw;
        }
        finally
        {
            failure.TrySetResult(null);
        }
    }

    /// <summary>Calls back with the reason once a stream that has not started yet never will.</summary>
    /// <param name="what">What waits for its start, such as "stream stock".</param>
    /// <param name="abandon">Also called for what has started long ago, and must then do nothing.</param>
    public void OnAbandoned(string what, Action<RaftActorsException> abandon) => _ = _cause.Task.ContinueWith(
        cause => abandon(new RaftActorsException(
            cause.Result is OperationCanceledException
                ? $"The host stopped before {what} started."
                : $"The host failed before {what} started: {cause.Result.Message}",
            cause.Result)),
        TaskScheduler.Default);
}
