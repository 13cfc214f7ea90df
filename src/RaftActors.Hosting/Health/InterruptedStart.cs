using System.Diagnostics;
using Akka.Actor;
using Microsoft.Extensions.Hosting;

namespace RaftActors.Hosting.Health;

/// <summary>
/// A host's start that does not finish, because it fails or the host is told to stop: loading a large snapshot can take minutes.
/// </summary>
/// <remarks>
/// When a host is stopped during its start, <c>Run</c> throws the <see cref="OperationCanceledException"/> of whichever service was
/// starting. Few programs catch it, so the process would abort with exit code 134, and its supervisor would report a crash. A program that
/// does catch it is not affected.
/// </remarks>
internal sealed class InterruptedStart
{
    private readonly ActorSystem _system;
    private readonly CancellationToken _stopping;
    private readonly TaskCompletionSource<Exception> _cause = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public InterruptedStart(ActorSystem system, CancellationToken stopping, CancellationToken started)
    {
        _system = system;
        _stopping = stopping;
        stopping.Register(() => _cause.TrySetResult(new OperationCanceledException(stopping)));
        _ = system.WhenTerminated.ContinueWith(_ => _cause.TrySetResult(new OperationCanceledException()), TaskScheduler.Default);
        ExitCleanly(stopping, started);
    }

    /// <summary>Starts a stream, and stops waiting for it when the host is told to stop.</summary>
    public async Task<RaftStream> StartAsync(Func<RaftStreams, StreamDefinition> define)
    {
        try
        {
            _stopping.ThrowIfCancellationRequested();
            RaftStreams streams = RaftStreams.Get(_system);
            return await streams.StartStreamAsync(define(streams), _stopping).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            _cause.TrySetResult(e);
            throw;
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

    // Static, so that the process keeps nothing of a host that has never started.
    private static void ExitCleanly(CancellationToken stopping, CancellationToken started)
    {
        UnhandledExceptionEventHandler exit = (_, unhandled) =>
        {
            if (stopping.IsCancellationRequested && unhandled.ExceptionObject is Exception e && IsCancellation(e) && CameFromHost(e))
            {
                Environment.Exit(Environment.ExitCode);
            }
        };
        AppDomain.CurrentDomain.UnhandledException += exit;
        started.Register(() => AppDomain.CurrentDomain.UnhandledException -= exit);
    }

    // Any other cancellation that nobody catches is a crash, and must look like one. The state machine of an async method is a nested type.
    private static bool CameFromHost(Exception e) => new StackTrace(e).GetFrames()
        .Any(static frame => frame.GetMethod()?.DeclaringType?.DeclaringType?.IsAssignableTo(typeof(IHost)) == true);

    private static bool IsCancellation(Exception? e) => e switch
    {
        OperationCanceledException => true,
        AggregateException all => all.InnerExceptions.All(IsCancellation),
        _ => e is not null && IsCancellation(e.InnerException),
    };
}
