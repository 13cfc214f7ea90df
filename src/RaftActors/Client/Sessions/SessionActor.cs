using Akka.Actor;
using Akka.Event;
using RaftActors.Configuration;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Client.Retries;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Client.Sessions;

/// <summary>
/// Behind a <see cref="RaftSession"/>: opens the session on the local member, keeps it alive while it is idle, and closes it. What makes
/// retries safe is the replicated <see cref="SessionTable"/>.
/// </summary>
internal sealed class SessionActor : RetryActor
{
    private static readonly object KeepAliveDue = new();
    private static readonly ProposalRefused Over = new(RefusalCode.SessionExpired, "the session is over");

    private readonly StreamLink _link;
    private readonly RaftClock _clock;
    private readonly PendingSession _opening;
    private readonly RetryHandle _handle;
    private readonly RetryEngine _engine;
    private readonly List<PendingSessionClose> _closing = [];
    private RaftSession? _session;
    private RetryableCall? _control;
    private TimeSpan _usedAt;
    private bool _isOver;
    private bool _isStopped;

    private SessionActor(StreamLink link, RaftClock clock, PendingSession opening, RetryHandle handle)
        : base(handle)
    {
        (_link, _clock, _opening, _handle) = (link, clock, opening, handle);
        _engine = new RetryEngine(PolicyOf(link.Settings, opening.Options), members: null);
        Runner = new SessionRunner(this) { Actor = Self };
        handle.Actor = Self;
    }

    protected override RetryRunner Runner { get; }

    protected override ProposalRefused WhyStopped => _isOver ? Over : new(_link.Gate.WhyClosed.Code, _link.Gate.WhyClosed.Reason);

    private TimeSpan Now => _clock.Now;

    public static Props Props(StreamLink link, RaftClock clock, PendingSession opening) =>
        ActorProps.Of(() => new SessionActor(link, clock, opening, new RetryHandle()))
            .WithDispatcher(HoconNames.Consensus)
            .WithMailbox(HoconNames.TwoLanes);

    protected override void PreStart() => Control(
        _opening.Resume is { } old ? new KeepSessionAlive(old.SessionId) : new OpenSession(_opening.Options.Timeout), _opening.Deadline);

    protected override void PostStop()
    {
        ProposalRefused why = WhyStopped;
        _isStopped = true;
        _session?.MarkOver();
        base.PostStop();
        _opening.Abandon(why.Reason, why.Code);
        _closing.ForEach(close => close.Done());
    }

    protected override void Handle(object message)
    {
        switch (message)
        {
            case AttemptEnded ended:
                Runner.Report(ended.Attempt, ended.Answer);
                break;
            case RetryableCall command when _isOver || _closing.Count > 0:
                command.Answer(_isOver ? Over : Over with { Reason = "the session is being closed" });
                break;
            case PendingSessionClose close:
                _closing.Add(close);
                CloseWhenIdle();
                break;
            case var _ when ReferenceEquals(message, KeepAliveDue):
                KeepAlive();
                break;
            default:
                base.Handle(message);
                break;
        }
    }

    private void OnAnswer(Attempt attempt, object? answer)
    {
        RequestGate gate = _link.Gate;
        RefusalCode? code = (answer as ProposalRefused)?.Code;
        bool isMemberGone = gate.Ended || (code == RefusalCode.StreamFailed ? gate.Node is null : gate.IsStopping);
        if (code == RefusalCode.SessionExpired && _session is not null && !_isOver)
        {
            MarkOver();
            _engine.EndSession(Over);

            // Its client may never dispose it. This request queues behind the commands in the mailbox, so they learn the true reason.
            Self.Tell(new PendingSessionClose());
        }

        _engine.OnAnswer(attempt, answer, Now, isMemberGone && code != RefusalCode.ReadOnly);
    }

    private void OnOutcome(RetryableCall call, object answer)
    {
        call.Answer(answer);
        if (_isStopped)
        {
            return;
        }

        if (answer is ProposalCommitted && call.SentAt > _usedAt)
        {
            _usedAt = call.SentAt;
        }

        if (call == _control)
        {
            _control = null;
            if (_session is null)
            {
                OnOpened((ProposalAnswer)answer);
            }
            else if (call.Request is CloseSession)
            {
                // Whatever the answer: a session that is not closed expires.
                MarkOver();
            }
            else
            {
                ScheduleKeepAlive(answer is ProposalCommitted ? TimeSpan.Zero : _link.Settings.ElectionTimeoutMin / 2);
            }
        }

        CloseWhenIdle();
    }

    private static RetryPolicy PolicyOf(StreamSettings settings, SessionOptions options) => new()
    {
        AttemptTimeout = settings.LongestSilence,
        MaxBackoff = settings.ElectionTimeoutMin / 2,
        MaxPipelined = options.MaxPipelined,
        HasExplicitSession = true,
    };

    private void Control(SessionRequest request, TimeSpan deadline) =>
        Runner.Submit(_control = new RetryableCall(CallKind.Session) { Request = request, Deadline = deadline });

    private void OnOpened(ProposalAnswer answer)
    {
        if ((answer is ProposalCommitted ? _opening.Resume ?? SessionGrant.Of(answer) : null) is not { } grant)
        {
            _opening.Refuse(answer.ToString()!, answer);
            MarkOver();
            Context.Stop(Self);
            return;
        }

        _engine.UseSession(grant, _opening.NextSerial, Now);
        _session = new RaftSession(_link, _clock, _handle, grant);
        if (_opening.Answer(_session))
        {
            ScheduleKeepAlive(TimeSpan.Zero);
        }
        else
        {
            // The caller has stopped waiting, so nobody would ever close it.
            _closing.Add(new PendingSessionClose { Deadline = Now + _link.Settings.ClientTimeout });
        }
    }

    /// <summary>A third of the timeout after the last use that is known to have arrived.</summary>
    private void ScheduleKeepAlive(TimeSpan atLeast)
    {
        TimeSpan rest = _usedAt + (_session!.Timeout / 3) - Now;
        long ticks = Math.Max(Math.Max(rest.Ticks, atLeast.Ticks), 10 * TimeSpan.TicksPerMillisecond);
        Timers.StartSingleTimer(KeepAliveDue, KeepAliveDue, TimeSpan.FromTicks(ticks));
    }

    private void KeepAlive()
    {
        if (_isOver || _closing.Count > 0)
        {
            return;
        }

        if (Now >= _usedAt + (_session!.Timeout / 3))
        {
            Control(new KeepSessionAlive(_session.Id), Now + _link.Settings.ClientTimeout);
        }
        else
        {
            ScheduleKeepAlive(TimeSpan.Zero);
        }
    }

    private void CloseWhenIdle()
    {
        if (_closing.Count == 0 || _engine.OpenCalls.Count > 0 || _engine.Outcomes.Count > 0)
        {
            return;
        }

        if (_isOver)
        {
            Context.Stop(Self);
        }
        else
        {
            Control(new CloseSession(_session!.Id), _closing[0].Deadline);
        }
    }

    private void MarkOver()
    {
        _isOver = true;

        // A later command could still be in the mailbox when this actor stops, and would be told that the node is stopping.
        _handle.End(Over);
        _session?.MarkOver();
    }

    private sealed record AttemptEnded(Attempt Attempt, object Answer) : IDeadLetterSuppression, INoSerializationVerificationNeeded;

    /// <summary>Only the actor calls it, because the session's life depends on every answer.</summary>
    private sealed class SessionRunner(SessionActor owner) : RetryRunner(owner._engine, owner._clock)
    {
        // Not counted against max-open-requests: the command already is.
        protected override void Send(Attempt attempt)
        {
            ClientRequest request = LocalRequest(attempt, attempt.Call.Data, owner._link.Settings, Now);
            if (attempt.Call.Job?.TryAdmit((PendingProposal)request, owner._link) != false)
            {
                owner._link.Gate.SendUncounted(request);
            }
        }

        protected override void OnLocalAnswer(Attempt attempt, object answer) =>
            Actor.Tell(new AttemptEnded(attempt, answer), ActorRefs.NoSender);

        protected override void OnAnswer(Attempt attempt, object? answer) => owner.OnAnswer(attempt, answer);

        protected override void OnOutcome(RetryableCall call, object answer) => owner.OnOutcome(call, answer);
    }
}
