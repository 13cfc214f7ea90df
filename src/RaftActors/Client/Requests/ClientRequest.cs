using RaftActors.Configuration;

namespace RaftActors.Internal.Client.Requests;

/// <summary>
/// A client's request on its way through the actors, carrying its own completion. It is answered exactly once, by the first of them: the
/// actors, its timeout, the mailbox of an actor that ended, or the handle that saw the actor end.
/// </summary>
internal abstract class ClientRequest
{
    protected static readonly TimeSpan ProlongBy = TimeSpan.FromMilliseconds(200);

    private static readonly TimeSpan LongestUndo = TimeSpan.FromMinutes(1);

    private int _answered;
    private RequestGate? _counted;
    private CallOutcomes? _outcomes;

    /// <summary>When the client stops waiting, on the scheduler's clock.</summary>
    public TimeSpan Deadline { get; set; }

    /// <summary>Until when it may wait while the member undoes somebody else's command; zero if its client has named a timeout.</summary>
    public TimeSpan UndoDeadline { get; set; }

    private TimeSpan? _clientDeadline;

    /// <summary>When its client stops waiting, whatever happens here.</summary>
    public TimeSpan ClientDeadline => _clientDeadline ?? Deadline;

    /// <param name="now">The time.</param>
    /// <param name="timeout">The client's; null for <c>client-timeout</c>, which begins again after a long undo.</param>
    /// <param name="settings">The stream's.</param>
    public void SetTimeout(TimeSpan now, TimeSpan? timeout, StreamSettings settings)
    {
        Deadline = now + (timeout ?? settings.ClientTimeout);
        UndoDeadline = timeout is null ? Deadline + LongestUndo : TimeSpan.Zero;
    }

    /// <summary>Extends a deadline that has passed while the member restored its state, or worked off the queue afterwards.</summary>
    public bool TryWaitForUndo(StreamLink link, TimeSpan now)
    {
        if (now < Deadline || now >= UndoDeadline || Deadline != ClientDeadline
            || !(link.Status.RewindsUntil > now - link.Settings.ClientTimeout))
        {
            return false;
        }

        Deadline = now + ProlongBy;
        return true;
    }

    /// <summary>What the request needs is gone: it is answered by then, if its client does not stop waiting before.</summary>
    public void ShortenDeadline(TimeSpan latest)
    {
        if (latest < Deadline)
        {
            _clientDeadline ??= Deadline;
            Deadline = latest;
        }
    }

    /// <summary>What the request needs is there again: it has its client's time.</summary>
    public void RestoreDeadline()
    {
        Deadline = _clientDeadline ?? Deadline;
        _clientDeadline = null;
    }

    /// <summary>Its client awaits the answer in this process, and its code goes on where the answer is given.</summary>
    public virtual bool IsAwaited => false;

    public bool IsAnswered => Volatile.Read(ref _answered) != 0;

    /// <inheritdoc cref="RequestGate.AwaitsResources"/>
    public bool IsMemberRetrying => _counted is { AwaitsResources: true };

    /// <summary>The largest answer or result. It holds in this process too, so that a call works on every node or on none.</summary>
    protected int MaxMessageBytes => _counted?.Context.MaxMessageBytes ?? int.MaxValue;

    /// <summary>Answers that anyone who should have answered is gone.</summary>
    public abstract void Abandon(string reason, RefusalCode code);

    /// <summary>Answers that the time is up.</summary>
    public abstract void TimeOut();

    /// <summary>Called by the node's timer while the request is open.</summary>
    public virtual void Sweep(TimeSpan now)
    {
        if (now >= Deadline)
        {
            TimeOut();
        }
    }

    /// <summary>It is answered, and the node lets go of it. An answer for later must not wait for a slow query of the same batch.</summary>
    public virtual void EnsureDelivered()
    {
    }

    /// <summary>Answers that too much is open already.</summary>
    public abstract void Overload(string reason);

    /// <summary>
    /// Gives the answer that it has for later, if any, on a thread that clients' code may run on: the client goes on there.
    /// </summary>
    public virtual void DeliverLater()
    {
    }

    internal virtual void CountedBy(RequestGate gate) => _counted = gate;

    /// <summary>Its outcome will count for the member's health.</summary>
    internal void WatchedBy(CallOutcomes? outcomes)
    {
        if (outcomes is not null && StreakIn(outcomes) is { } streak)
        {
            streak.OnBegun();
            Volatile.Write(ref _outcomes, outcomes);
            if (IsAnswered)
            {
                streak.OnDismissed();
            }
        }
    }

    /// <summary>Answers that the node whose mailbox this request was in has ended, and why it did as far as known.</summary>
    internal void AbandonUnserved()
    {
        (string reason, RefusalCode code) = _counted?.WhyClosed ?? RequestGate.Closed;
        Abandon(reason, code);
    }

    /// <summary>It becomes a request that nobody has answered. Only for anyone who knows that nobody else holds it.</summary>
    protected virtual void Forget()
    {
        _counted = null;
        _outcomes = null;
        _clientDeadline = null;
        (Deadline, UndoDeadline) = (default, default);
        Volatile.Write(ref _answered, 0);
    }

    /// <summary>Null for a request that says nothing about what callers get.</summary>
    protected virtual FailureStreak? StreakIn(CallOutcomes outcomes) => null;

    /// <summary>For the caller that has claimed it.</summary>
    /// <param name="failure">The answer; null for a success.</param>
    /// <param name="counts">False if that says nothing about the member.</param>
    protected void NoteOutcome(object? failure, bool counts = true)
    {
        if (_outcomes is not { } outcomes || StreakIn(outcomes) is not { } streak)
        {
            return;
        }

        if (!counts)
        {
            streak.OnDismissed();
        }
        else if (failure is null)
        {
            outcomes.OnServed(streak);
        }
        else
        {
            CallOutcomes.OnUnserved(streak, failure);
        }
    }

    /// <summary>True for the one caller that may answer.</summary>
    protected bool Claim()
    {
        if (Interlocked.Exchange(ref _answered, 1) != 0)
        {
            return false;
        }

        _counted?.Leave();
        return true;
    }
}
