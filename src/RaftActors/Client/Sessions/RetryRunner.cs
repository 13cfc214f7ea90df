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
/// Owns a <see cref="RetryEngine"/>: gives it the calls and the time, sends its attempts, and passes its outcomes on. Thread-safe, so a
/// call goes from its caller straight to the member, and its answer straight back. A <see cref="RetryActor"/> is its timer and ends it.
/// </summary>
/// <remarks>The protected members run under its lock. They neither block nor continue a caller.</remarks>
/// <param name="engine">The engine.</param>
/// <param name="clock">The clock of the calls' deadlines.</param>
internal abstract class RetryRunner(RetryEngine engine, RaftClock clock)
{
    private readonly Lock _gate = new();
    private TimeSpan _wakeAt = TimeSpan.MaxValue;
    private ProposalRefused? _whyStopped;
    private (RetryableCall? Call, object? Answer) _held;
    private bool _isCarryingOut;
    private bool _isEndingCalls;

    /// <summary>Set before the first call.</summary>
    public IActorRef Actor { get; set; } = ActorRefs.Nobody;

    public TimeSpan Now => clock.Now;

    protected RetryEngine Engine => engine;

    public void Submit(RetryableCall call)
    {
        ProposalRefused? refusal;
        lock (_gate)
        {
            if ((refusal = _whyStopped) is null)
            {
                OnSubmit(call, Now);
                CarryOut();
            }
        }

        if (refusal is not null)
        {
            call.Abandon(refusal.Reason, refusal.Code);
        }
    }

    /// <summary>An attempt has ended; without an answer if the member did not give one in time.</summary>
    public void Report(Attempt attempt, object? answer)
    {
        lock (_gate)
        {
            if (!_isEndingCalls)
            {
                OnAnswer(attempt, answer);
                CarryOut();
            }
        }
    }

    /// <summary>Gives the engine any other input, with the time.</summary>
    public void Run(Action<RetryEngine, TimeSpan> input)
    {
        lock (_gate)
        {
            input(engine, Now);
            CarryOut();
        }
    }

    /// <summary>The actor's timer has elapsed.</summary>
    public void OnTime() => Run((_, now) =>
    {
        _wakeAt = TimeSpan.MaxValue;
        engine.OnTime(now);
    });

    /// <summary>Ends the open calls.</summary>
    /// <param name="why">What they are told.</param>
    /// <param name="isFinal">Later calls are told the same.</param>
    public void Stop(ProposalRefused why, bool isFinal) => Run((_, _) =>
    {
        // The member may outlive this runner, so a write is certainly not applied only if it can be taken out of the member's queue.
        _isEndingCalls = true;
        engine.Stop(why, static attempt => attempt.Local?.Cancel() == true);
        (_isEndingCalls, _wakeAt) = (false, TimeSpan.MaxValue);
        _whyStopped = isFinal ? why : _whyStopped;
    });

    protected virtual void OnSubmit(RetryableCall call, TimeSpan now) => engine.Submit(call, now);

    /// <summary>Its end must be reported, also during this call.</summary>
    protected abstract void Send(Attempt attempt);

    /// <summary>A local member has answered. The one protected member that runs without the lock.</summary>
    protected virtual void OnLocalAnswer(Attempt attempt, object answer) => Report(attempt, answer);

    protected virtual void OnAnswer(Attempt attempt, object? answer) => engine.OnAnswer(attempt, answer, Now);

    protected virtual void OnOutcome(RetryableCall call, object answer) => call.Answer(answer);

    /// <summary>The request for a local member, which answers every request: it needs neither the actor nor the timer of an ask.</summary>
    protected ClientRequest LocalRequest(Attempt attempt, ReadOnlyMemory<byte> data, StreamSettings settings, TimeSpan memberNow)
    {
        RetryableCall call = attempt.Call;
        TimeSpan deadline = memberNow + attempt.Timeout;
        return call.IsRead
            ? new LocalQuery(attempt, data, this) { Deadline = deadline, RunDeadline = memberNow + attempt.RunTimeout }
            : attempt.Local = new LocalWrite(attempt, call.Request?.ToControl(settings).Encode() ?? data, this)
            {
                Kind = call.Request is null ? EntryKind.Normal : EntryKind.Session,
                Session = call.Serial,
                Deadline = deadline,
                RunDeadline = memberNow + attempt.RunTimeout,
            };
    }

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

    /// <summary>On a thread for clients' code: if that ends the call, its caller continues here.</summary>
    private void ReportAndContinue(Attempt attempt, object answer)
    {
        object? outcome;
        lock (_gate)
        {
            _held.Call = attempt.Call;
            OnAnswer(attempt, answer);
            CarryOut();
            (outcome, _held) = (_held.Answer, default);
        }

        if (outcome is not null)
        {
            attempt.Call.Answer(outcome);
        }
    }

    private void CarryOut()
    {
        // A member may answer while it is handed the request. The loop that is running then takes what follows from that.
        if (_isCarryingOut)
        {
            return;
        }

        _isCarryingOut = true;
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
                else if (outcome.Call == _held.Call)
                {
                    _held = outcome;
                }
                else
                {
                    OnOutcome(outcome.Call, outcome.Answer);
                }
            }
        }
        finally
        {
            _isCarryingOut = false;
        }

        if (engine.WakeAt < _wakeAt)
        {
            _wakeAt = engine.WakeAt;
            Actor.Tell(new WakeAt(_wakeAt), ActorRefs.NoSender);
        }
    }

    /// <summary>To the actor: when to call <see cref="OnTime"/>, instead of any earlier request.</summary>
    internal sealed record WakeAt(TimeSpan Time) : IDeadLetterSuppression, INoSerializationVerificationNeeded;

    private sealed class LocalWrite(Attempt attempt, ReadOnlyMemory<byte> data, RetryRunner owner)
        : PendingProposal(data, attempt.Call.Key, Term.Zero, forward: true)
    {
        public override bool CanDeferDelivery => attempt.Call.CanDeferDelivery;

        protected override ActivityContext Caller => attempt.Call.Span;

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

    private sealed class LocalQuery(Attempt attempt, ReadOnlyMemory<byte> data, RetryRunner owner)
        : PendingRead(data, attempt.Call.Kind == CallKind.Barrier, attempt.Call.Consistency)
    {
        public override bool IsCallerGone => IsAnswered || attempt.Call.IsAnswered;

        protected override void OnStillRunning() => attempt.Notices++;

        protected override void Deliver(ReadAnswer answer) => owner.OnLocalAnswer(attempt, answer);
    }
}
