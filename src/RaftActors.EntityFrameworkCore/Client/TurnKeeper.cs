using System.Diagnostics;
using RaftActors.EntityFrameworkCore.Writes;

namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>
/// Watches a <see cref="NodeTurn"/>, one period of this node with the write lock, until it ends. It renews the lock, ends a turn that is
/// unused or whose holder hangs, and tells health about a holder that is slow. It has a thread of its own, because blocking callers that
/// wait for this very lock may exhaust the pool.
/// </summary>
internal sealed class TurnKeeper(NodeTurn turn)
{
    /// <summary>How long other writers may wait for one holder of the lock before this node's health shows a warning.</summary>
    private static readonly TimeSpan WarnAfter = TimeSpan.FromSeconds(10);

    /// <summary>
    /// How long a holder may be idle while other writers wait, before it loses the lock. It is less than the default timeout of the
    /// waiters, so that only the idle transaction fails.
    /// </summary>
    private static readonly TimeSpan MaxIdle = TimeSpan.FromSeconds(20);

    private readonly DatabaseClient _client = turn.Client;

    /// <summary>
    /// The <see cref="Stopwatch"/> timestamp at which the last renewal of the write lock was sent, or at which this keeper was created.
    /// Renewals show waiting nodes that this one is alive.
    /// </summary>
    private long _renewedAt = Stopwatch.GetTimestamp();

    /// <summary>
    /// The writer that was using this node's write lock at the last check; null if there was none. A different one restarts the measurement
    /// of how long others have been waiting.
    /// </summary>
    private LockHold? _holder;

    /// <summary>
    /// The <see cref="Stopwatch"/> timestamp since which other writers have been waiting for the current holder of the write lock; null
    /// while none waits. A long wait causes a health warning, and costs an idle holder the lock.
    /// </summary>
    private long? _contendedSince;

    /// <summary>True while the health warning about a slow holder is set, which this keeper then has to clear.</summary>
    private bool _hasWarned;

    /// <summary>
    /// The loop of the keeper's thread: checks this node's hold on the write lock periodically until that ends, to renew it or give it up.
    /// If the node may keep the lock while it is unused, each change of the lock's queue causes a check too, so that another node gets it
    /// at once.
    /// </summary>
    public void Run()
    {
        while (!turn.Ended.IsCompleted)
        {
            // A turn that may linger has to notice at once that another node joins the queue.
            StoredQueue.Publication published = _client.Queue.Published;
            CheckTurn();
            Task signal = turn.FollowsOwnTurn && !turn.IsContended ? published.Replaced.Task : turn.Ended;
            bool isLongHold = _holder is { Kind: not HoldKind.Transaction };
            signal.Wait(isLongHold ? WriteLock.RenewalInterval(_client.Link.Settings) : NodeTurn.TimeSlice, CancellationToken.None);
        }

        ClearWarning();
    }

    /// <summary>Returns the text of the health warning about a holder that has kept other writers waiting for too long.</summary>
    private static string DescribeDelay(LockHold holder) => holder.Kind switch
    {
        HoldKind.Startup => "the start-up code of this node has held up that of other nodes for over 10 s",
        HoldKind.Migration => $"a migration of {holder.Owner} on this node has held up all other writers for over 10 s",
        _ => $"a transaction of {holder.Owner} on this node has held up all other writers for over 10 s",
    };

    /// <summary>
    /// Checks this node's turn with the write lock once. It gives the lock up if the member has stopped, if the node was evicted, or if the
    /// lock is unused and either has been so for a while or is wanted by others. Otherwise it checks the holder, and keeps the lock
    /// renewed.
    /// </summary>
    private void CheckTurn()
    {
        if (turn.Holder != _holder)
        {
            _holder = turn.Holder;
            _contendedSince = null;
            ClearWarning();
        }

        if (_client.HasStopped)
        {
            turn.End(Failures.Stopped);
        }
        else if (turn.IsOutOfQueue)
        {
            turn.End(Failures.Evicted);
        }
        else if (_holder is not null)
        {
            CheckHolder(_holder);
        }
        else if (_client.Lock.IsIdle && !MayLinger())
        {
            turn.EndIfHolderIs(holder: null, whyLost: null);
        }
        else
        {
            RenewIfDue();
        }
    }

    /// <summary>
    /// True if the node may keep its unused write lock for a next transaction: nobody else waits, and its last use was recent.
    /// </summary>
    private bool MayLinger() => !turn.IsContended && Stopwatch.GetElapsedTime(turn.ReleasedAt) < NodeTurn.TimeSlice;

    /// <summary>
    /// Checks the writer that holds the lock. If it hangs while others wait, it loses the lock. Otherwise the lock is renewed (unless the
    /// holder is idle and nobody waits), and a holder that has kept others waiting for long causes a health warning.
    /// </summary>
    private void CheckHolder(LockHold holder)
    {
        bool hasWaiters = turn.IsContended || holder.HasLocalWaiters;
        _contendedSince = hasWaiters ? _contendedSince ?? Stopwatch.GetTimestamp() : null;
        if (_contendedSince is not { } since)
        {
            // An idle holder that nobody waits for is not worth an entry in the log.
            if (!IsIdle(holder))
            {
                RenewIfDue();
            }

            return;
        }

        TimeSpan waited = Stopwatch.GetElapsedTime(since);
        string? whyHung = IsIdle(holder) && waited > MaxIdle
            ? $"it has held up other writers for {MaxIdle.TotalSeconds} s without finishing a statement. Keep transactions short"
            : holder.WhyHung?.Invoke(waited);
        if (whyHung is not null)
        {
            turn.EndIfHolderIs(holder, whyHung);
            return;
        }

        RenewIfDue();
        if (!_hasWarned && waited > WarnAfter)
        {
            _hasWarned = true;
            _client.Link.ClientWarning = DescribeDelay(holder);
        }
    }

    /// <summary>
    /// True if the holder of the write lock has shown no activity for <see cref="MaxIdle"/>. A migration counts as idle only when its
    /// start-up code has stalled. The start-up lock never does, because it has its own <see cref="LockHold.WhyHung"/>.
    /// </summary>
    private bool IsIdle(LockHold holder) => holder.Kind switch
    {
        // Without the start-up lock, nothing tells a seeding that hangs from a long statement.
        HoldKind.Migration => _client.Startup?.IsStalled(MaxIdle) == true,
        HoldKind.Startup => false,
        _ => holder.IdleTime > MaxIdle,
    };

    /// <summary>Renews this node's write lock if the renewal interval has passed, so that waiting nodes do not evict it.</summary>
    private void RenewIfDue()
    {
        if (Stopwatch.GetElapsedTime(_renewedAt) >= WriteLock.RenewalInterval(_client.Link.Settings))
        {
            _renewedAt = Stopwatch.GetTimestamp();
            turn.Renew();
        }
    }

    /// <summary>Removes the health warning about a slow holder, if this keeper has set it.</summary>
    private void ClearWarning()
    {
        if (_hasWarned)
        {
            _hasWarned = false;
            _client.Link.ClientWarning = null;
        }
    }
}
