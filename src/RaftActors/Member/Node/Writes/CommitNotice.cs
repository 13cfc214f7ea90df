using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Members.Node.Writes;

/// <summary>
/// Makes a leader tell its followers the commit index when no further append carries it. Under load the next append follows at once, so the
/// notice waits a few milliseconds for one. Runs in the node's actor.
/// </summary>
internal sealed class CommitNotice(INode node)
{
    /// <summary>
    /// The key of the timer that sends <see cref="CommitNoticeDue"/>, at which a leader tells its followers the commit index.
    /// </summary>
    private static readonly object Key = new();

    /// <summary>
    /// How long a leader waits before it tells its followers a new commit index in a message of its own. Clients' next proposals may arrive
    /// meanwhile, and their append carries that index anyway.
    /// </summary>
    private static readonly TimeSpan Delay = TimeSpan.FromMilliseconds(5);

    /// <summary>
    /// If this much time has passed since the previous write, the next is unlikely to come within <see cref="Delay"/>. The leader then
    /// tells its followers the commit index at once, and does not wait for an append to carry it.
    /// </summary>
    private static readonly TimeSpan SparseGap = Delay * 4;

    /// <summary>
    /// When entries were last applied. The time since then shows whether writes are so sparse that followers should be told the commit
    /// index at once. The initial value makes the first write count as sparse.
    /// </summary>
    private TimeSpan _appliedAt = -SparseGap;

    /// <summary>
    /// True while the timer runs at which this leader will tell its followers the commit index, so that it is not started twice.
    /// </summary>
    private bool _isScheduled;

    /// <summary>
    /// Makes a leader tell its followers the commit index after entries were applied: at once if writes are sparse, and otherwise after
    /// <see cref="Delay"/>, because the clients that were just answered may propose again. Does nothing on a follower, or if that notice is
    /// scheduled already.
    /// </summary>
    public void OnApplied()
    {
        bool isSparse = node.Core.Now - _appliedAt >= SparseGap;
        _appliedAt = node.Core.Now;
        if (_isScheduled || node.Core.Role != Role.Leader)
        {
            return;
        }

        if (isSparse)
        {
            Send();
        }
        else
        {
            _isScheduled = true;
            node.Timers.StartSingleTimer(Key, CommitNoticeDue.Instance, Delay);
        }
    }

    /// <summary>
    /// Tells the followers the commit index now if that notice is scheduled, because one of them has asked for a read index. The follower
    /// answers its client only when it has applied that far, and should not wait for the rest of the delay.
    /// </summary>
    public void OnReadIndexRequest()
    {
        if (_isScheduled)
        {
            node.Step(new RaftInput.TellCommits());
        }
    }

    /// <summary>Has the core send the commit index to idle followers now.</summary>
    public void Send()
    {
        _isScheduled = false;
        node.Step(new RaftInput.TellCommits());
    }
}

/// <summary>
/// The tick of <see cref="CommitNotice"/>'s timer. It queues behind clients' requests, so that proposals which have arrived meanwhile are
/// handled first.
/// </summary>
internal sealed record CommitNoticeDue : IBehindClients
{
    public static CommitNoticeDue Instance { get; } = new();
}
