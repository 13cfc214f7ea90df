using Akka.Actor;

namespace RaftActors.Internal.Client.Readers;

/// <summary>
/// Ends each <see cref="RemoteWatch"/> with the actor system, or some time after the host has begun to stop, which waits for its open
/// requests. See <see cref="Subscription.IsOver"/> for the same on a member. Thread-safe.
/// </summary>
internal sealed class WatchLimit(ActorSystem system) : IExtension
{
    private readonly TaskCompletionSource<TimeSpan> _limit = new();
    private readonly Lock _gate = new();
    private CancellationToken? _end;

    public static WatchLimit Of(ActorSystem system) => system.WithExtension<WatchLimit, Provider>();

    public void BeginShutdown(TimeSpan limit) => _limit.TrySetResult(limit);

    /// <summary>The end of a watch that begins now. It gets the time again if that is up, so that a caller's loop does not spin.</summary>
    public CancellationToken Next(Task? stopped)
    {
        CancellationToken limit;
        lock (_gate)
        {
            limit = _end is { IsCancellationRequested: false } open
                ? open
                : (_end = CancelledBy(Task.WhenAny(AfterLimitAsync(), system.WhenTerminated))).Value;
        }

        return stopped is null ? limit : CancelledBy(stopped.WaitAsync(limit));
    }

    private static CancellationToken CancelledBy(Task task)
    {
        // Never disposed: it has no timer, and watches hold its token.
        CancellationTokenSource end = new();
        _ = task.ContinueWith(_ => end.Cancel(), TaskScheduler.Default);
        return end.Token;
    }

    private async Task AfterLimitAsync()
    {
        TimeSpan limit = await _limit.Task.ConfigureAwait(false);
        await system.WhenTerminated.WaitAsync(limit, CancellationToken.None)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private sealed class Provider : ExtensionIdProvider<WatchLimit>
    {
        public override WatchLimit CreateExtension(ExtendedActorSystem system) => new(system);
    }
}
