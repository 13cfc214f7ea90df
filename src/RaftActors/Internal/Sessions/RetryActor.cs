using System.Diagnostics;
using Akka.Actor;
using Akka.Event;
using RaftActors.Configuration;
using RaftActors.Internal.Clients;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Dispatch;
using RaftActors.Internal.NodeServices;
using RaftActors.Internal.Retries;

namespace RaftActors.Internal.Sessions;

/// <summary>
/// Runs a <see cref="RetryEngine"/>: gives it the calls and the time, sends its attempts to the member in this process, and delivers its
/// outcomes. <see cref="SessionActor"/> adds an explicit session, and <see cref="StreamClientActor"/> adds remote members.
/// </summary>
/// <param name="engine">The engine.</param>
/// <param name="clock">The clock of the calls' deadlines.</param>
/// <param name="handle">Null if the callers send messages to the actor themselves.</param>
internal abstract class RetryActor(RetryEngine engine, RaftClock clock, RetryHandle? handle) : UntypedActor, IWithTimers
{
    public static readonly ProposalRefused ShuttingDown = new(RefusalCode.Stopping, "the client was stopped, or its node is shutting down");

    private static readonly object Wake = new();

    private readonly Dictionary<Attempt, LocalWrite> _writes = [];
    private TimeSpan _wakeAt = TimeSpan.MaxValue;

    public ITimerScheduler Timers { get; set; } = null!;

    protected RetryEngine Engine => engine;

    protected TimeSpan Now => clock.Now;

    /// <summary>What calls are told when the actor stops.</summary>
    protected virtual ProposalRefused WhyStopped => ShuttingDown;

    /// <summary>Retries calls on one local member, through elections and restarts of its node.</summary>
    public static RetryHandle StartPinned(ActorSystem system, RaftStream stream) =>
        RetryHandle.Start(system, handle => ActorProps.Of(() => new Pinned(stream, handle)).WithMailbox(NodeEnvironment.TwoLanes));

    protected sealed override void OnReceive(object message)
    {
        if (message is AttemptEnded ended)
        {
            _writes.Remove(ended.Attempt);
            OnAnswer(ended.Attempt, ended.Answer);
        }
        else if (ReferenceEquals(message, Wake))
        {
            _wakeAt = TimeSpan.MaxValue;
            engine.OnTime(Now);
        }
        else
        {
            Handle(message);
        }

        CarryOut();
    }

    // The handle stays valid for the next incarnation.
    protected override void PreRestart(Exception reason, object message) =>
        EndCalls(new ProposalRefused(RefusalCode.Stopping, $"the client has failed, and restarts: {reason.Message}"));

    protected override void PostStop()
    {
        ProposalRefused why = WhyStopped;
        EndCalls(why);
        handle?.End(why);
    }

    protected virtual void Handle(object message)
    {
        if (message is Call call)
        {
            engine.Submit(call, Now);
        }
        else
        {
            Unhandled(message);
        }
    }

    /// <summary>Its end must come back: as an <see cref="AttemptEnded"/>, or by a call of <see cref="OnAnswer"/>.</summary>
    protected abstract void Send(Attempt attempt);

    protected virtual void OnAnswer(Attempt attempt, object? answer) => engine.OnAnswer(attempt, answer, Now);

    protected virtual void OnOutcome(Call call, object answer) => call.Answer(answer);

    protected void CarryOut()
    {
        while (true)
        {
            if (engine.Attempts.TryDequeue(out Attempt? attempt))
            {
                Send(attempt);
            }
            else if (engine.Outcomes.TryDequeue(out (Call Call, object Answer) outcome))
            {
                OnOutcome(outcome.Call, outcome.Answer);
            }
            else
            {
                break;
            }
        }

        if (engine.WakeAt < _wakeAt)
        {
            _wakeAt = engine.WakeAt;
            Timers.StartSingleTimer(Wake, Wake, TimeSpan.FromMilliseconds(Math.Clamp((_wakeAt - Now).TotalMilliseconds, 1, 3_600_000)));
        }
    }

    /// <summary>The request for a local member, which answers every request: it needs neither the actor nor the timer of an ask.</summary>
    protected ClientRequest LocalRequest(Attempt attempt, ReadOnlyMemory<byte> data, StreamSettings settings, TimeSpan memberNow)
    {
        Call call = attempt.Call;
        TimeSpan deadline = memberNow + attempt.Timeout;
        return call.IsRead
            ? new LocalQuery(attempt, data, Self) { Deadline = deadline }
            : _writes[attempt] = new LocalWrite(attempt, call.Request?.ToControl(settings).Encode() ?? data, Self)
            {
                Kind = call.Request is null ? EntryKind.Normal : EntryKind.Session,
                Session = call.Serial,
                Deadline = deadline,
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

    private void EndCalls(ProposalRefused why)
    {
        // The member may outlive this actor, so a write is certainly not applied only if it can be taken out of the member's queue.
        engine.Stop(why, attempt => _writes.TryGetValue(attempt, out LocalWrite? write) && write.Cancel());
        while (engine.Outcomes.TryDequeue(out (Call Call, object Answer) outcome))
        {
            outcome.Call.Answer(outcome.Answer);
        }
    }

    /// <param name="Attempt">The attempt.</param>
    /// <param name="Answer">Null if the member did not answer in time.</param>
    protected sealed record AttemptEnded(Attempt Attempt, object? Answer) : IDeadLetterSuppression, INoSerializationVerificationNeeded;

    private sealed class LocalWrite(Attempt attempt, ReadOnlyMemory<byte> data, IActorRef owner)
        : PendingProposal(data, attempt.Call.Key, Term.Zero, forward: true)
    {
        protected override ActivityContext Caller => attempt.Call.Span;

        protected override void Deliver(ProposalAnswer answer) => owner.Tell(new AttemptEnded(attempt, answer), ActorRefs.NoSender);
    }

    private sealed class LocalQuery(Attempt attempt, ReadOnlyMemory<byte> data, IActorRef owner)
        : PendingRead(data, attempt.Call.Kind == CallKind.Barrier, attempt.Call.Consistency)
    {
        protected override void Deliver(ReadAnswer answer) => owner.Tell(new AttemptEnded(attempt, answer), ActorRefs.NoSender);
    }

    private sealed class Pinned(RaftStream stream, RetryHandle handle)
        : RetryActor(new RetryEngine(PolicyOf(stream.Link.Settings), members: null), stream.Clock, handle)
    {
        protected override void Send(Attempt attempt) => SendTo(stream, attempt, attempt.Call.Data);

        private static RetryPolicy PolicyOf(StreamSettings settings) =>
            new() { AttemptTimeout = settings.LongestSilence, MaxBackoff = settings.HeartbeatInterval };
    }
}
