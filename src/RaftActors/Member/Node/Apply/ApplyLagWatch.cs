using Akka.Actor;
using RaftActors.Features.Answers;

namespace RaftActors.Internal.Members.Node.Apply;

/// <summary>
/// Sends a leader's node <see cref="ApplyLags"/> when a committed entry has waited too long for the state machine. The leader then logs how
/// far it has answered clients, so that a successor can skip a command that throws. The check runs on the scheduler, so a stream that keeps
/// up gets no message: with many streams, an actor's timer would cost as much as the write.
/// </summary>
internal sealed class ApplyLagWatch(INode node, IActorRef self, IActionScheduler scheduler, MachineView machine, Applying applying)
{
    /// <summary>How long a committed entry may wait for the state machine before that counts as a lag.</summary>
    private readonly TimeSpan _interval = ApplyLags.After(node.Link.Settings.ToFeatureOptions());

    /// <summary>Guards the two indexes, which the node's actor and the scheduler's thread both use.</summary>
    private readonly Lock _lock = new();

    /// <summary>The delegate of <see cref="Check"/>, cached so that scheduling it does not allocate one each time.</summary>
    private Action? _check;

    /// <summary>
    /// The commit index at the last <see cref="Watch"/>. It is a copy, because the scheduler's thread must not read the core.
    /// </summary>
    private LogIndex _committed;

    /// <summary>
    /// The index that has to be applied by the next check, or the node is told that the state machine lags; null while no check is
    /// scheduled.
    /// </summary>
    private LogIndex? _due;

    /// <summary>
    /// Notes the commit index, and schedules a check that the state machine reaches it in time, unless one is pending. Called after each
    /// commit and each report of a lag. Does nothing except on a leader with a running typed state machine that may skip commands.
    /// </summary>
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

    /// <summary>
    /// Schedules a check that everything committed so far has been applied one interval from now. The caller holds the lock.
    /// </summary>
    private void Schedule()
    {
        _due = _committed;
        scheduler.ScheduleOnce(_interval, _check ??= Check);
    }

    /// <summary>
    /// Reports a lag to the node if the index that was due is not applied. Otherwise it schedules the next check, if later commits are
    /// still unapplied. Runs on the scheduler's thread.
    /// </summary>
    private void Check()
    {
        lock (_lock)
        {
            LogIndex applied = node.Link.Status.AppliedIndex;
            LogIndex? due = _due;
            _due = null;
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
