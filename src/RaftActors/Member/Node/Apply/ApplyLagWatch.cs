using Akka.Actor;
using RaftActors.Features.Answers;

namespace RaftActors.Internal.Members.Node.Apply;

/// <summary>
/// Sends a leader <see cref="ApplyLags"/>. The check runs on the scheduler, so a stream that keeps up gets no message: with many streams,
/// an actor's timer would cost as much as the write.
/// </summary>
internal sealed class ApplyLagWatch(INode node, IActorRef self, IActionScheduler scheduler, MachineView machine, Applying applying)
{
    private readonly TimeSpan _interval = ApplyLags.After(node.Link.Settings.ToFeatureOptions());
    private readonly Lock _lock = new();
    private Action? _check;
    private LogIndex _committed;

    // What has to be applied at the next check; null while none is scheduled.
    private LogIndex? _due;

    /// <summary>To be called after each commit, and after each report of a lag.</summary>
    public void Watch()
    {
        if (node.Core.Role != Role.Leader || machine.Typed is null || node.Link.Settings.StopOnException || applying.HasStopped)
        {
            return;
        }

        lock (_lock)
        {
            _committed = node.Core.CommitIndex;
            if (_due is null)
            {
                Schedule();
            }
        }
    }

    private void Schedule()
    {
        _due = _committed;
        scheduler.ScheduleOnce(_interval, _check ??= Check);
    }

    private void Check()
    {
        lock (_lock)
        {
            (LogIndex applied, LogIndex? due, _due) = (node.Link.Status.AppliedIndex, _due, null);
            if (applied < due)
            {
                self.Tell(new ApplyLags(), ActorRefs.NoSender);
            }
            else if (applied < _committed)
            {
                Schedule();
            }
        }
    }
}
