using System.Text;
using Akka.Actor;
using Akka.Event;
using RaftActors.Coordination.Table;
using RaftActors.Logs;

namespace RaftActors.Coordination.Holder;

/// <summary>Runs a <see cref="HolderSession"/> in real time. It is thread-safe, and does nothing before the first claim.</summary>
/// <remarks>
/// It has a thread of its own instead of an actor's timer. Akka's scheduler and .NET's timers need the thread pool, and a node whose pool
/// is exhausted must still learn that its locks are lost before another node gets them.
/// </remarks>
internal sealed class LockClient(HolderSession session, Func<byte[], Task<byte[]>> propose, ILoggingAdapter log)
{
    private readonly object _gate = new();
    private readonly RateLimitedLog _failures = new(TimeSpan.FromSeconds(30));
    private readonly TaskCompletionSource _emptied = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Thread? _thread;
    private bool _isClosing;
    private bool _isStopped;

    /// <summary>Why a lock cannot have this name; null if it can.</summary>
    public static string? WhyInvalid(string name)
    {
        try
        {
            int bytes = LockFormat.Utf8.GetByteCount(name);
            return bytes is > 0 and <= LockLimits.NameBytes
                ? null
                : $"The name of a lock must have 1 to {LockLimits.NameBytes} bytes in UTF-8, and this one has {bytes}.";
        }
        catch (EncoderFallbackException)
        {
            return "The name of a lock must be valid Unicode, and this one has an unpaired surrogate.";
        }
    }

    public Task<bool> Acquire(Claim claim)
    {
        lock (_gate)
        {
            session.Acquire(claim, MonotonicClock.Read());
            if (_thread is null && !_isClosing)
            {
                _thread = new Thread(Run) { IsBackground = true, Name = "raft-locks" };
                _thread.UnsafeStart();
            }

            Monitor.Pulse(_gate);
            return claim.Outcome.Task;
        }
    }

    /// <summary>If the claim is still waiting or held, gives it this callback (unless null) and returns true.</summary>
    public bool TryKeep(Claim claim, Action<Exception>? onLost)
    {
        lock (_gate)
        {
            if (session.StateOf(claim, MonotonicClock.Read()) is not (ClaimState.Waiting or ClaimState.Held))
            {
                return false;
            }

            claim.OnLost = onLost ?? claim.OnLost;
            return true;
        }
    }

    /// <inheritdoc cref="HolderSession.Release"/>
    public Task<bool> Release(Claim claim)
    {
        lock (_gate)
        {
            Monitor.Pulse(_gate);
            Task<bool> confirmed = session.Release(claim, MonotonicClock.Read());
            return _isStopped && !confirmed.IsCompleted ? Task.FromResult(false) : confirmed;
        }
    }

    public bool IsHeld(Claim claim)
    {
        lock (_gate)
        {
            return session.StateOf(claim, MonotonicClock.Read()) == ClaimState.Held;
        }
    }

    public long? TokenOf(string name)
    {
        lock (_gate)
        {
            return session.TokenOf(name, MonotonicClock.Read());
        }
    }

    public LockCounts Count()
    {
        lock (_gate)
        {
            return session.Count(MonotonicClock.Read());
        }
    }

    public void Wake(WakeUp wakeUp)
    {
        lock (_gate)
        {
            session.Wake(wakeUp, MonotonicClock.Read());
            Monitor.Pulse(_gate);
        }
    }

    /// <summary>Tells the holders to stop, and gives them this long to release. What is left expires with the session.</summary>
    public async Task CloseAsync(TimeSpan limit)
    {
        lock (_gate)
        {
            _isClosing = true;
            session.Close(MonotonicClock.Read());
            if (_thread is null)
            {
                return;
            }

            Monitor.Pulse(_gate);
        }

        await _emptied.Task.WaitAsync(limit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_gate)
        {
            _isStopped = true;
            Monitor.Pulse(_gate);
        }
    }

    private void Run()
    {
        while (WaitForWork() is var (losses, request))
        {
            losses.ForEach(Report);
            if (request is not null)
            {
                _ = SendAsync(request);
            }
        }
    }

    private (List<HolderSession.Loss> Losses, LockCommand.Renew? Request)? WaitForWork()
    {
        lock (_gate)
        {
            while (true)
            {
                TimeSpan now = MonotonicClock.Read();
                LockCommand.Renew? request = _isStopped ? null : session.NextRequest(now);
                List<HolderSession.Loss> losses = session.TakeLosses();
                if (request is not null || losses.Count > 0)
                {
                    return (losses, request);
                }

                if (_isStopped || (_isClosing && session.IsEmpty))
                {
                    _emptied.SetResult();
                    return null;
                }

                Monitor.Wait(_gate, (int)Math.Clamp(Math.Ceiling((session.WakeAt - now).TotalMilliseconds), 1, int.MaxValue));
            }
        }
    }

    private void Report(HolderSession.Loss loss)
    {
        foreach (Claim claim in loss.Claims)
        {
            try
            {
                claim.OnLost?.Invoke(loss.Reason);
            }
            catch (Exception e)
            {
                LogLines.CallbackFailed(log, e, claim.Name);
            }
        }

        if (loss.IsNews)
        {
            LogLines.LocksLost(log, loss.Claims.Count, loss.Reason.Message);
        }
    }

    private async Task SendAsync(LockCommand.Renew request)
    {
        RenewResult result;
        try
        {
            result = LockFormat.DecodeResult(await propose(LockFormat.Encode(request)).ConfigureAwait(false));
        }
        catch (Exception e)
        {
            // An unknown outcome needs no explanation here, because the next request settles it.
            string reason = e is ProposalFailedException { IsCertainlyNotApplied: false } or AskTimeoutException
                ? "no majority of the voters answered in time"
                : e.Message;
            lock (_gate)
            {
                session.Failed(request, reason, MonotonicClock.Read());
                Monitor.Pulse(_gate);
            }

            if (_failures.MayWrite(MonotonicClock.Read(), out _))
            {
                LogLines.VotersUnavailable(log, reason);
            }

            return;
        }

        lock (_gate)
        {
            session.Answered(request, result, MonotonicClock.Read());
            Monitor.Pulse(_gate);
        }
    }
}
