using Akka.Actor;
using RaftActors.Internal.NodeParts;
using RaftActors.Internal.StateMachine;
using RaftActors.Internal.Tables;
using RaftActors.Internal.Versions;

namespace RaftActors.Internal.Replicas;

/// <summary>
/// On the leader: waits for the earliest replicated timer, and appends the commands of due timers, one batch at a time. A timer that is
/// appended twice, or cancelled meanwhile, is dropped when the entry is applied.
/// </summary>
internal sealed class TimerFiring(INode node, LeaderTime time, Applying applying, MachineTraits machine, IActorRef stateMachine)
{
    private static readonly TimeSpan LongestWait = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan ShortestWait = TimeSpan.FromMilliseconds(1);

    private long? _plannedFor;
    private LogIndex? _appended;
    private bool _isCollecting;

    private bool MayFire => node.Core.Role == Role.Leader && applying.Failure is null;

    /// <summary>A new leader plans when it has applied the first entry of its term.</summary>
    public void OnRoleChanged() => (_plannedFor, _appended) = (null, null);

    public void OnApplied(TableStatus status)
    {
        if (MayFire && (status.NextDue != _plannedFor || _appended is not null))
        {
            Plan();
        }
    }

    public void OnTimer()
    {
        if (MayFire)
        {
            // Keeps the estimate honest during a long wait: the voters' clocks may have been set since the last poll.
            time.Prepare();
            Plan();
        }
    }

    public void Plan()
    {
        if (!MayFire || _isCollecting || node.Core.AppliedIndex < _appended)
        {
            return;
        }

        (_plannedFor, _appended) = (machine.Tables?.Status?.NextDue, null);
        if (_plannedFor is not { } due)
        {
            node.Timers.Cancel(ReplicaTimer.Firing);
        }
        else if (time.Estimate is { } now && now < due)
        {
            ReplicaTimer.Firing.Start(node, TimeSpan.FromTicks(Math.Clamp(due - now, ShortestWait.Ticks, LongestWait.Ticks)));
        }
        else if (!node.Link.Status.IsReadOnly && time.Prepare())
        {
            _isCollecting = true;
            stateMachine.Tell(new CollectTimers(time.Now()));
        }
        else
        {
            TryLater();
        }
    }

    public void OnCollected(TimersCollected collected)
    {
        _isCollecting = false;
        if (!MayFire)
        {
            return;
        }

        LogIndex before = node.Core.LastEntry.Index;
        if (collected.Entries.Count > 0 && !node.Link.Status.IsReadOnly && time.Prepare())
        {
            // Without the flag for a full table: a timer may always schedule its successor.
            long now = time.Now();
            ProposedEntry[] entries =
                [.. collected.Entries.Select(e => new ProposedEntry(EntryKind.Normal, CommandEnvelope.Stamp(e, now, 0, default)))];
            node.Step(new RaftInput.Propose(0, entries));
        }

        if (node.Core.LastEntry.Index > before)
        {
            _appended = node.Core.LastEntry.Index;
        }
        else
        {
            TryLater();
        }
    }

    private void TryLater() => ReplicaTimer.Firing.Start(node, node.Link.Settings.HeartbeatInterval);
}
