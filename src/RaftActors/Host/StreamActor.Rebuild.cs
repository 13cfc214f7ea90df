using RaftActors.Features.Rebuilds;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members.Node;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Host;

// A node without a usable state is asked to rebuild it, as an operator would ask, until it has restarted.
internal sealed partial class StreamActor
{
    private static readonly object RebuildKey = new();

    // Long enough for any state. A copy that makes no progress ends after snapshot-timeout, and any other at a change of leader.
    private static readonly TimeSpan RebuildTimeout = TimeSpan.FromDays(1);

    private static readonly TimeSpan MinRebuildPause = TimeSpan.FromSeconds(10);

    private PendingFeatureRequest<RepairAnswer>? _rebuild;
    private TimeSpan _rebuildBackoff;
    private TimeSpan _rebuildBegan;
    private TimeSpan _rebuildPauseEnds;

    /// <summary>Schedules a rebuild. One that may recur waits for the pause after the last, because each costs the leader a copy.</summary>
    private void OnStateLost(StateLost lost) =>
        ScheduleRebuild(lost.MayRecur && _rebuildPauseEnds > Now ? _rebuildPauseEnds - Now : _link.Settings.HeartbeatInterval);

    private void ScheduleRebuild(TimeSpan wait) => Timers.StartSingleTimer(RebuildKey, new RebuildDue(), wait);

    private void CancelRebuild()
    {
        Timers.Cancel(RebuildKey);
        _rebuildPauseEnds = _rebuild is null ? _rebuildPauseEnds : Now + Backoff.AfterAttempt(Now - _rebuildBegan, MinRebuildPause);
        (_rebuild, _rebuildBackoff) = (null, TimeSpan.Zero);
    }

    private void Rebuild()
    {
        if (_rebuild?.Task is { IsCompleted: true, Result: { Outcome: not RepairOutcome.Done } answer })
        {
            // Each attempt may cost the leader a snapshot.
            _rebuild = null;
            _rebuildBackoff = Longer(_rebuildBackoff);
            StorageLogLines.RebuildRetried(_log, _link.Id, _link.Self, _rebuildBackoff, answer.Reason);
            ScheduleRebuild(_rebuildBackoff);
            return;
        }

        if (_rebuild is null && _link.Status.Leader is { Leader: { IsNone: false } leader } && leader != _link.Self)
        {
            _rebuild = new(new RebuildRequest(), RepairAnswer.Of) { Deadline = Now + RebuildTimeout };
            _rebuildBegan = Now;
            _link.Gate.Submit(_rebuild);
        }

        ScheduleRebuild(_link.Settings.HeartbeatInterval);
    }
}
