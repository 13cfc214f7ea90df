using System.Diagnostics;
using RaftActors.EntityFrameworkCore.Writes;

namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>
/// Watches a <see cref="NodeTurn"/> until it ends. It renews the ticket, ends a turn that is unused or whose holder hangs, and tells health
/// about a holder that is slow. It has a thread of its own, because blocking callers that wait for this very lock may exhaust the pool.
/// </summary>
internal sealed class TurnKeeper(NodeTurn turn)
{
    private static readonly TimeSpan WarnAfter = TimeSpan.FromSeconds(10);

    // Less than the default timeout of those who wait, so that only the idle transaction fails.
    private static readonly TimeSpan MaxIdle = TimeSpan.FromSeconds(20);

    private readonly DatabaseClient _client = turn.Client;
    private long _renewedAt = Stopwatch.GetTimestamp();

    // The holder at the last look, and the timestamp since which other writers have been waiting for it.
    private LockHold? _holder;
    private long? _awaitedSince;
    private bool _hasWarned;

    public void Run()
    {
        while (!turn.Ended.IsCompleted)
        {
            // A turn that may linger has to notice at once that another node joins the queue.
            StoredQueue.Publication published = _client.Queue.Published;
            Look();
            Task signal = turn.FollowsOwnTurn && !turn.IsAwaited ? published.Replaced.Task : turn.Ended;
            bool isLongHold = _holder is { Kind: not HoldKind.Transaction };
            signal.Wait(isLongHold ? WriteLock.RenewalInterval(_client.Link.Settings) : NodeTurn.Length, CancellationToken.None);
        }

        ClearWarning();
    }

    private static string DescribeDelay(LockHold holder) => holder.Kind switch
    {
        HoldKind.Startup => "the start-up code of this node has held up that of other nodes for over 10 s",
        HoldKind.Migration => $"a migration of {holder.Owner} on this node has held up all other writers for over 10 s",
        _ => $"a transaction of {holder.Owner} on this node has held up all other writers for over 10 s",
    };

    private void Look()
    {
        if (turn.Holder != _holder)
        {
            _holder = turn.Holder;
            _awaitedSince = null;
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
            Watch(_holder);
        }
        else if (_client.Lock.IsIdle && (turn.IsAwaited || Stopwatch.GetElapsedTime(turn.ReleasedAt) >= NodeTurn.Length))
        {
            turn.EndIfHolderIs(holder: null, whyLost: null);
        }
        else
        {
            RenewIfDue();
        }
    }

    private void Watch(LockHold holder)
    {
        _awaitedSince = turn.IsAwaited || holder.HasFollowers ? _awaitedSince ?? Stopwatch.GetTimestamp() : null;
        if (_awaitedSince is not { } since)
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

    private bool IsIdle(LockHold holder) => holder.Kind switch
    {
        // Without the start-up lock, nothing tells a seeding that hangs from a long statement.
        HoldKind.Migration => _client.Startup?.IsStalled(MaxIdle) == true,
        HoldKind.Startup => false,
        _ => holder.IdleTime > MaxIdle,
    };

    private void RenewIfDue()
    {
        if (Stopwatch.GetElapsedTime(_renewedAt) >= WriteLock.RenewalInterval(_client.Link.Settings))
        {
            _renewedAt = Stopwatch.GetTimestamp();
            turn.Renew();
        }
    }

    private void ClearWarning()
    {
        if (_hasWarned)
        {
            _hasWarned = false;
            _client.Link.ClientWarning = null;
        }
    }
}
