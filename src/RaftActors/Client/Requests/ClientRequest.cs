using RaftActors.Configuration;

namespace RaftActors.Internal.Client.Requests;

/// <summary>
/// A client's request on its way through the actors, which carries its own completion. It is answered exactly once, by whichever comes
/// first: the actors, its timeout, the mailbox of an actor that has stopped, or the gate that saw the actor stop.
/// </summary>
internal abstract class ClientRequest
{
    /// <summary>
    /// How far a deadline that has passed is moved at a time, while the request has a reason to wait longer, such as a large transfer that
    /// makes progress.
    /// </summary>
    protected static readonly TimeSpan DeadlineExtension = TimeSpan.FromMilliseconds(200);

    /// <summary>How long past its deadline a request may wait while the member undoes another client's failed command.</summary>
    private static readonly TimeSpan LongestUndo = TimeSpan.FromMinutes(1);

    /// <summary>1 once somebody has claimed the right to answer, otherwise 0. See <see cref="Claim"/>.</summary>
    private int _answered;

    /// <summary>The gate that counts this request as open until it is answered; null if it is not counted.</summary>
    private RequestGate? _countingGate;

    /// <summary>
    /// The member's health statistics, to which the outcome of this request is reported; null if it does not count there.
    /// </summary>
    private CallOutcomes? _outcomes;

    /// <summary>
    /// The deadline that the client asked for, saved while the member has made <see cref="Deadline"/> earlier because a leader is missing
    /// or silent; otherwise null. <see cref="RestoreDeadline"/> puts it back.
    /// </summary>
    private TimeSpan? _clientDeadline;

    /// <summary>When the request times out, on the scheduler's clock.</summary>
    public TimeSpan Deadline { get; set; }

    /// <summary>
    /// The latest time to which the deadline may be extended while the member rebuilds its state to undo another client's failed command.
    /// Zero if the client has passed its own timeout, which is not extended for that.
    /// </summary>
    public TimeSpan UndoDeadline { get; set; }


    /// <summary>The deadline that the client has asked for, even while the member has shortened <see cref="Deadline"/>.</summary>
    public TimeSpan ClientDeadline => _clientDeadline ?? Deadline;

    /// <summary>
    /// Sets the deadline from the client's timeout. Only the default timeout may be extended while the member undoes a failed command.
    /// </summary>
    /// <param name="now">The current time on the scheduler's clock.</param>
    /// <param name="timeout">The client's timeout; null for <c>client-timeout</c>, which begins again after a long undo.</param>
    /// <param name="settings">The stream's settings.</param>
    public void SetTimeout(TimeSpan now, TimeSpan? timeout, StreamSettings settings)
    {
        Deadline = now + (timeout ?? settings.ClientTimeout);
        UndoDeadline = timeout is null ? Deadline + LongestUndo : TimeSpan.Zero;
    }

    /// <summary>
    /// Extends a deadline that has passed while the member rebuilt its state after a failed command, or worked off its queue afterwards.
    /// Returns true if it was extended. A timeout that the client has passed itself, or a shortened deadline, is never extended.
    /// </summary>
    public bool TryWaitForUndo(StreamLink link, TimeSpan now)
    {
        bool mayBeExtended = now >= Deadline && now < UndoDeadline && Deadline == ClientDeadline;
        if (!mayBeExtended)
        {
            return false;
        }

        bool hasRewoundRecently = link.Status.RewindsUntil > now - link.Settings.ClientTimeout;
        if (!hasRewoundRecently)
        {
            return false;
        }

        Deadline = now + DeadlineExtension;
        return true;
    }

    /// <summary>
    /// Makes the request time out at <paramref name="latest"/> at the latest, because what it needs, such as a leader, is missing, and its
    /// client should learn that early. <see cref="RestoreDeadline"/> undoes this.
    /// </summary>
    public void ShortenDeadline(TimeSpan latest)
    {
        if (latest < Deadline)
        {
            _clientDeadline ??= Deadline;
            Deadline = latest;
        }
    }

    /// <summary>Gives the request its client's full deadline again, because what it was waiting for is back.</summary>
    public void RestoreDeadline()
    {
        Deadline = _clientDeadline ?? Deadline;
        _clientDeadline = null;
    }

    /// <summary>
    /// True if the client awaits the answer in this process, and its continuation may run on the delivering thread. The answer can then be
    /// deferred to <see cref="DeliverLater"/>, and delivered together with those of its batch.
    /// </summary>
    public virtual bool CanDeferDelivery => false;

    /// <summary>True once the answer is decided, even if it has not been delivered yet. Thread-safe.</summary>
    public bool IsAnswered => Volatile.Read(ref _answered) != 0;

    /// <summary>
    /// True if the member has failed for lack of a resource, such as disk space, and will retry by itself. Its failure is then not final
    /// for this request.
    /// </summary>
    public bool IsMemberRetrying => _countingGate is { AwaitsResources: true };

    /// <summary>
    /// The size limit of an answer or result, in bytes. It also holds within this process, so that a call works on every node or on none.
    /// </summary>
    protected int MaxMessageBytes => _countingGate?.Context.MaxMessageBytes ?? int.MaxValue;

    /// <summary>Answers the request with a failure, because the actor that should have served it has stopped or failed.</summary>
    public abstract void Abandon(string reason, RefusalCode code);

    /// <summary>Answers the request with a failure, because its deadline has passed.</summary>
    public abstract void TimeOut();

    /// <summary>
    /// Times the request out if its deadline has passed. The node's timer calls this periodically while the request is open.
    /// </summary>
    public virtual void Sweep(TimeSpan now)
    {
        if (now >= Deadline)
        {
            TimeOut();
        }
    }

    /// <summary>
    /// Delivers a deferred answer now, because the node stops tracking this answered request. The answer must not wait for a slow query of
    /// the same batch.
    /// </summary>
    public virtual void EnsureDelivered()
    {
    }

    /// <summary>Answers the request with a refusal, because too many requests are open.</summary>
    public abstract void Overload(string reason);

    /// <summary>
    /// Delivers the answer that was deferred, if there is one. Called on a thread on which the client's continuation may run.
    /// </summary>
    public virtual void DeliverLater()
    {
    }

    /// <summary>Records that this gate counts the request as open, so that the count is released when it is answered.</summary>
    internal virtual void CountedBy(RequestGate gate) => _countingGate = gate;

    /// <summary>
    /// Registers the request with the member's health statistics, so that its success or failure counts there. Does nothing without
    /// statistics, or for a kind of request that counts in none.
    /// </summary>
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

    /// <summary>
    /// Answers a request that was still in the mailbox of a <c>NodeActor</c> when that stopped, with the reason for that stop, which the
    /// request gate has recorded.
    /// </summary>
    internal void AbandonUnserved()
    {
        (string reason, RefusalCode code) = _countingGate?.WhyClosed ?? RequestGate.Closed;
        Abandon(reason, code);
    }

    /// <summary>Resets the request to unanswered, for another use. The caller must know that nobody else still holds it.</summary>
    protected virtual void ResetForReuse()
    {
        _countingGate = null;
        _outcomes = null;
        _clientDeadline = null;
        Deadline = default;
        UndoDeadline = default;
        Volatile.Write(ref _answered, 0);
    }

    /// <summary>
    /// Selects the health statistic that this kind of request counts in, such as that of writes. Null if it counts in none.
    /// </summary>
    protected virtual FailureStreak? StreakIn(CallOutcomes outcomes) => null;

    /// <summary>
    /// Reports the request's outcome to the member's health statistics. Only the thread that has claimed the answer calls this.
    /// </summary>
    /// <param name="failure">The failed answer; null for a success.</param>
    /// <param name="counts">False if the outcome says nothing about the member's health.</param>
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

    /// <summary>
    /// Claims the right to answer, and releases the request's place among the open ones. Returns true for exactly one caller.
    /// </summary>
    protected bool Claim()
    {
        if (Interlocked.Exchange(ref _answered, 1) != 0)
        {
            return false;
        }

        _countingGate?.Leave();
        return true;
    }
}
