using Akka.Actor;
using RaftActors.Configuration;

namespace RaftActors.Internal.Readers;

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
    public CancellationToken Next()
    {
        lock (_gate)
        {
            return _end is { IsCancellationRequested: false } open ? open : (_end = Start()).Value;
        }
    }

    private CancellationToken Start()
    {
        // Never disposed: it has no timer, and watches hold its token.
        CancellationTokenSource end = new();
        _ = Task.WhenAny(AfterLimitAsync(), system.WhenTerminated).ContinueWith(_ => end.Cancel(), TaskScheduler.Default);
        return end.Token;

        async Task AfterLimitAsync()
        {
            TimeSpan limit = await _limit.Task.ConfigureAwait(false);
            await Task.Delay(limit, new RaftClock(system.Scheduler, calendar: false).Timers, end.Token).ConfigureAwait(false);
        }
    }

    private sealed class Provider : ExtensionIdProvider<WatchLimit>
    {
        public override WatchLimit CreateExtension(ExtendedActorSystem system) => new(system);
    }
}
