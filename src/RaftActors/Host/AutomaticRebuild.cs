using Akka.Actor;
using Akka.Event;
using RaftActors.Features.Rebuilds;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members.Node;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Host;

/// <summary>Asks a member without a usable state to rebuild it, as an operator would, until its node has restarted.</summary>
internal sealed class AutomaticRebuild(StreamLink link, RaftClock clock, ITimerScheduler timers, ILoggingAdapter log)
{
    private static readonly object RebuildKey = new();

    // Long enough for any state. A copy that makes no progress ends after snapshot-timeout, and any other at a change of leader.
    private static readonly TimeSpan RebuildTimeout = TimeSpan.FromDays(1);

    private static readonly TimeSpan MinRebuildPause = TimeSpan.FromSeconds(10);

    private PendingFeatureRequest<RepairAnswer>? _rebuild;
    private TimeSpan _backoff;
    private TimeSpan _began;
    private TimeSpan _pauseEnds;

    /// <summary>Schedules a rebuild. One that may recur waits for the pause after the last, because each costs the leader a copy.</summary>
    public void OnStateLost(StateLost lost) =>
        Schedule(lost.MayRecur && _pauseEnds > clock.Now ? _pauseEnds - clock.Now : link.Settings.HeartbeatInterval);

    public void Cancel()
    {
        timers.Cancel(RebuildKey);
        _pauseEnds = _rebuild is null ? _pauseEnds : clock.Now + Backoff.AfterAttempt(clock.Now - _began, MinRebuildPause);
        (_rebuild, _backoff) = (null, TimeSpan.Zero);
    }

    public void OnDue()
    {
        if (_rebuild?.Task is { IsCompleted: true, Result: { Outcome: not RepairOutcome.Done } answer })
        {
            // Each attempt may cost the leader a snapshot.
            _rebuild = null;
            _backoff = link.Settings.RestartBackoffAfter(_backoff);
            StorageLogLines.RebuildRetried(log, link.Id, link.Self, _backoff, answer.Reason);
            Schedule(_backoff);
            return;
        }

        if (_rebuild is null && link.Status.Leader is { Leader: { IsNone: false } leader } && leader != link.Self)
        {
            _rebuild = new(new RebuildRequest(), RepairAnswer.Of) { Deadline = clock.Now + RebuildTimeout };
            _began = clock.Now;
            link.Gate.Submit(_rebuild);
        }

        Schedule(link.Settings.HeartbeatInterval);
    }

    private void Schedule(TimeSpan wait) => timers.StartSingleTimer(RebuildKey, new RebuildDue(), wait);
}
