using System.Diagnostics;
using Akka.Actor;
using Akka.Event;
using RaftActors.Configuration;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Client.Retries;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Client.Sessions;

/// <summary>
/// Drives a <see cref="RetryEngine"/>: gives it the calls and the time, sends its attempts, and delivers its outcomes. The runner is
/// thread-safe, so a call goes from its caller straight to the member, and the answer straight back. A <see cref="RetryActor"/> provides
/// its timer and stops it.
/// </summary>
/// <remarks>The protected members run under the runner's lock. They neither block nor run a caller's continuation.</remarks>
/// <param name="engine">Decides when and where each call is sent. It is used only under the lock.</param>
/// <param name="clock">The clock of the calls' deadlines.</param>
internal abstract class RetryRunner(RetryEngine engine, RaftClock clock)
{
    /// <summary>Guards the engine, which is not thread-safe, and this runner's fields.</summary>
    private readonly Lock _gate = new();

    /// <summary>
    /// The time for which the actor was last asked to set its timer; <see cref="TimeSpan.MaxValue"/> if no wake-up is pending.
    /// </summary>
    private TimeSpan _wakeAt = TimeSpan.MaxValue;

    /// <summary>The refusal that every new call gets once the runner has stopped for good; null until then.</summary>
    private ProposalRefused? _whyStopped;

    /// <summary>
    /// Set only during <see cref="ReportAndContinue"/>: the call that a member has just answered, and its final answer if the engine
    /// produces one. That answer is kept here to be delivered after the lock is released.
    /// </summary>
    private (RetryableCall? Call, object? Answer) _inlineOutcome;

    /// <summary>
    /// True while <see cref="DrainEngine"/> sends the engine's queued attempts and delivers its outcomes. A member may answer during a
    /// send, and the nested call of that method then returns at once.
    /// </summary>
    private bool _isDraining;

    /// <summary>
    /// True while <see cref="Stop"/> is inside the engine. Answers that are reported then, by the cancellation of local proposals, are
    /// ignored, so that the engine is not re-entered.
    /// </summary>
    private bool _isEndingCalls;

    /// <summary>The <see cref="RetryActor"/> that runs this runner's timer. It is set before the first call.</summary>
    public IActorRef Actor { get; set; } = ActorRefs.Nobody;

    /// <summary>The current time on the clock that the calls' deadlines refer to.</summary>
    public TimeSpan Now => clock.Now;

    /// <summary>The engine that decides on retries. Use it only under the runner's lock.</summary>
    protected RetryEngine Engine => engine;

    /// <summary>
    /// Gives a new call to the engine, and sends the attempts that result. A runner that has stopped for good fails the call instead,
    /// outside the lock.
    /// </summary>
    public void Submit(RetryableCall call)
    {
        ProposalRefused? refusal;
        lock (_gate)
        {
            refusal = _whyStopped;
            if (refusal is null)
            {
                OnSubmit(call, Now);
                DrainEngine();
            }
        }

        if (refusal is not null)
        {
            call.Abandon(refusal.Reason, refusal.Code);
        }
    }

    /// <summary>
    /// Tells the engine that an attempt has ended, so that it finishes or retries the call. <paramref name="answer"/> is null if the member
    /// gave none in time. It is ignored while the runner is ending its calls.
    /// </summary>
    public void Report(Attempt attempt, object? answer)
    {
        lock (_gate)
        {
            if (!_isEndingCalls)
            {
                OnAnswer(attempt, answer);
                DrainEngine();
            }
        }
    }

    /// <summary>
    /// Calls <paramref name="input"/> under the lock with the engine and the current time, then sends the attempts and delivers the
    /// outcomes that result. This serves for events such as a lost connection.
    /// </summary>
    public void Run(Action<RetryEngine, TimeSpan> input)
    {
        lock (_gate)
        {
            input(engine, Now);
            DrainEngine();
        }
    }

    /// <summary>Lets the engine handle its due timeouts and retries. The actor calls this when its timer has elapsed.</summary>
    public void OnTime() => Run((_, now) =>
    {
        _wakeAt = TimeSpan.MaxValue;
        OnWake(now);
    });

    /// <summary>Fails all open calls, because the runner's actor stops or restarts.</summary>
    /// <param name="why">The refusal that the open calls get.</param>
    /// <param name="isFinal">True if all later calls get this refusal too; false if the runner continues, as after a restart.</param>
    public void Stop(ProposalRefused why, bool isFinal) => Run((_, _) =>
    {
        // The member may outlive this runner, so a write is certainly not applied only if it can be taken out of the member's queue.
        _isEndingCalls = true;
        engine.Stop(why, static attempt => attempt.Local?.Cancel() == true);
        _isEndingCalls = false;
        _wakeAt = TimeSpan.MaxValue;
        _whyStopped = isFinal ? why : _whyStopped;
    });

    /// <summary>Passes a new call to the engine, under the lock. A subclass may prepare the call first.</summary>
    protected virtual void OnSubmit(RetryableCall call, TimeSpan now) => engine.Submit(call, now);

    /// <summary>Tells the engine that the time for which it has asked has come. Runs under the lock.</summary>
    protected virtual void OnWake(TimeSpan now) => engine.OnTime(now);

    /// <summary>
    /// Sends one attempt to its member, under the lock. The implementation must report the attempt's end, and may do so before it returns.
    /// </summary>
    protected abstract void Send(Attempt attempt);

    /// <summary>
    /// Reports the answer of a member in this process to the engine. Unlike the other protected members, this one is called without the
    /// lock.
    /// </summary>
    protected virtual void OnLocalAnswer(Attempt attempt, object answer) => Report(attempt, answer);

    /// <summary>
    /// Passes the end of an attempt to the engine, under the lock. <paramref name="answer"/> is null if the member gave none.
    /// </summary>
    protected virtual void OnAnswer(Attempt attempt, object? answer) => engine.OnAnswer(attempt, answer, Now);

    /// <summary>
    /// Delivers a call's final answer to its caller. It runs under the lock, so it must not run the caller's continuation.
    /// </summary>
    protected virtual void OnOutcome(RetryableCall call, object answer) => call.Answer(answer);

    /// <summary>
    /// Creates the read or proposal that carries an attempt to a member in this process. A local member answers every request, so no actor
    /// or timer is needed as for an <c>Ask</c>. <paramref name="memberNow"/> is the time on that member's clock.
    /// </summary>
    protected ClientRequest LocalRequest(Attempt attempt, ReadOnlyMemory<byte> data, StreamSettings settings, TimeSpan memberNow)
    {
        RetryableCall call = attempt.Call;
        TimeSpan deadline = memberNow + attempt.Timeout;
        TimeSpan runDeadline = memberNow + attempt.RunTimeout;
        if (call.IsRead)
        {
            return new LocalQuery(attempt, data, this) { Deadline = deadline, RunDeadline = runDeadline };
        }

        attempt.Local = new LocalWrite(attempt, call.Request?.ToControl(settings).Encode() ?? data, this)
        {
            Kind = call.Request is null ? EntryKind.Normal : EntryKind.Session,
            Session = call.Serial,
            Deadline = deadline,
            RunDeadline = runDeadline,
        };
        return attempt.Local;
    }

    /// <summary>
    /// Submits an attempt to a member in this process. A write that fails the member's checks, such as its size limit, is refused at once.
    /// </summary>
    protected void SendTo(RaftStream stream, Attempt attempt, ReadOnlyMemory<byte> data)
    {
        StreamLink link = stream.Link;
        if (!attempt.Call.IsRead && ProposalCheck.Refusal(data.Length, Term.Zero, null, link.Settings) is { } refusal)
        {
            RaftMeter.Failed(link, refusal);
            OnAnswer(attempt, refusal);
        }
        else
        {
            link.Gate.Submit(LocalRequest(attempt, data, link.Settings, stream.Clock.Now));
        }
    }

    /// <summary>
    /// Reports a member's answer to the engine. If that finishes the call, its caller's continuation runs on this thread, after the lock is
    /// released. Call this only on a thread that may run clients' code.
    /// </summary>
    private void ReportAndContinue(Attempt attempt, object answer)
    {
        object? outcome;
        lock (_gate)
        {
            _inlineOutcome.Call = attempt.Call;
            OnAnswer(attempt, answer);
            DrainEngine();
            outcome = _inlineOutcome.Answer;
            _inlineOutcome = default;
        }

        if (outcome is not null)
        {
            attempt.Call.Answer(outcome);
        }
    }

    /// <summary>
    /// Sends all attempts and delivers all outcomes that the engine has queued. If the engine now needs an earlier wake-up, asks the actor
    /// to reset its timer. Called under the lock, after each input to the engine.
    /// </summary>
    private void DrainEngine()
    {
        // A member may answer during Send, which leads here again. The outer loop then handles whatever that answer has queued.
        if (_isDraining)
        {
            return;
        }

        _isDraining = true;
        try
        {
            while (true)
            {
                if (engine.Attempts.TryDequeue(out Attempt? attempt))
                {
                    Send(attempt);
                }
                else if (!engine.Outcomes.TryDequeue(out (RetryableCall Call, object Answer) outcome))
                {
                    break;
                }
                else if (outcome.Call == _inlineOutcome.Call)
                {
                    _inlineOutcome = outcome;
                }
                else
                {
                    OnOutcome(outcome.Call, outcome.Answer);
                }
            }
        }
        finally
        {
            _isDraining = false;
        }

        if (engine.WakeAt < _wakeAt)
        {
            _wakeAt = engine.WakeAt;
            Actor.Tell(new WakeAt(_wakeAt), ActorRefs.NoSender);
        }
    }

    /// <summary>
    /// Asks the <see cref="RetryActor"/> to call <see cref="OnTime"/> at this time. It replaces any earlier such request.
    /// </summary>
    internal sealed record WakeAt(TimeSpan Time) : IDeadLetterSuppression, INoSerializationVerificationNeeded;

    /// <summary>The proposal for one attempt on a member in this process. It reports its answer to the runner.</summary>
    private sealed class LocalWrite(Attempt attempt, ReadOnlyMemory<byte> data, RetryRunner owner)
        : PendingProposal(data, attempt.Call.Key, Term.Zero, forward: true)
    {
        public override bool CanDeferDelivery => attempt.Call.CanDeferDelivery;

        /// <summary>The trace span of the caller's call, which is not the current one on the thread that sends a retry.</summary>
        protected override ActivityContext Caller => attempt.Call.Span;

        /// <summary>
        /// Reports the member's answer to the runner. If this thread may run clients' code, the caller continues on it, which saves a
        /// thread switch.
        /// </summary>
        protected override void Deliver(ProposalAnswer answer)
        {
            if (MayContinueInline)
            {
                owner.ReportAndContinue(attempt, answer);
            }
            else
            {
                owner.OnLocalAnswer(attempt, answer);
            }
        }
    }

    /// <summary>The read or read barrier for one attempt on a member in this process. It reports its answer to the runner.</summary>
    private sealed class LocalQuery(Attempt attempt, ReadOnlyMemory<byte> data, RetryRunner owner)
        : PendingRead(data, attempt.Call.Kind == CallKind.Barrier, attempt.Call.Consistency)
    {
        /// <summary>True if this attempt or its whole call has been answered, so that the member need not run the query.</summary>
        public override bool IsCallerGone => IsAnswered || attempt.Call.IsAnswered;

        /// <summary>Counts the member's notice that the query is still running; see <see cref="Attempt.HasRunLong"/>.</summary>
        protected override void OnStillRunning() => attempt.Notices++;

        protected override void Deliver(ReadAnswer answer) => owner.OnLocalAnswer(attempt, answer);
    }
}
