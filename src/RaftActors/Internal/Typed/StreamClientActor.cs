using Akka;
using Akka.Actor;
using RaftActors.Internal.Diagnostics;

namespace RaftActors.Internal.Typed;

/// <summary>
/// Behind <see cref="StreamClient"/>. Commands wait in the order of their arrival, go out with serials of a session, and are repeated with
/// the same serial. A session that expired while nobody needed it is replaced.
/// </summary>
internal sealed class StreamClientActor : UntypedActor, IWithTimers
{
    private static readonly object SweepKey = new();
    private static readonly TimeSpan SweepEvery = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LongestBackoff = TimeSpan.FromMilliseconds(500);
    private const int MostRedirects = 3;

    private readonly Type _command;
    private readonly StreamClientOptions _options;
    private readonly ObjectCodec _codec;
    private readonly ClientFormat _format;
    private readonly MemberContacts _members;
    private readonly CommandQueue _commands = new();
    private readonly HashSet<ClientCall> _open = [];
    private OpeningCall? _opening;
    private bool _isPumping;

    public StreamClientActor(Type command, StreamClientOptions options, ObjectCodec codec)
    {
        _command = command;
        _options = options;
        _codec = codec;
        _format = new ClientFormat(codec, command);
        _members = new MemberContacts(codec.System, options);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    private static TimeSpan Now => Context.System.Scheduler.MonotonicClock;

    protected override void PostStop()
    {
        if (_commands.Session is { } session)
        {
            // Whatever becomes of it: a session that is not closed expires.
            _members.Selection.Tell(new CloseSession(session.SessionId), ActorRefs.NoSender);
        }

        foreach (ClientCall call in _open)
        {
            Answer(call, new Status.Failure(call.TimeUp()));
        }
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ClientAttempt answered when answered.Call.Attempt == answered.Number && IsWanted(answered.Call):
                Take(answered);
                break;
            case ClientAttempt:
                break;
            case OpeningCall when _commands.Waiting.Count == 0:
                _opening = null;
                break;
            case ClientCall again when IsWanted(again):
                Send(again);
                break;
            case ClientCall:
                break;
            case StreamQuery query:
                if (HasRoom() && TryEncode(query) is { } question)
                {
                    QueryCall call = new(Sender, Now + _options.Timeout, question, query.Consistency);
                    _open.Add(call);
                    Send(call);
                }

                break;
            case var _ when ReferenceEquals(message, SweepKey):
                Sweep();
                break;
            case var _ when !_command.IsInstanceOfType(message) && message is not IdempotentCommand:
                Unhandled(message);
                break;
            default:
                if (HasRoom() && TryEncode(message) is { } data)
                {
                    CommandCall command = new(Sender, Now + _options.Timeout, data) { Span = RaftTrace.BeginCommand(_options.Stream) };
                    _open.Add(command);
                    _commands.Add(command);
                    if (_commands.Session is { } old && _format.IsStale(Now) && _commands.Retire())
                    {
                        _members.Selection.Tell(new CloseSession(old.SessionId), ActorRefs.NoSender);
                    }

                    Pump();
                }

                break;
        }
    }

    private bool IsWanted(ClientCall call) => _open.Contains(call) || call == _opening;

    private bool HasRoom()
    {
        if (_open.Count < _options.MaxOpen)
        {
            return true;
        }

        Overloaded why = new($"{_open.Count} commands and queries are open on this client");
        Sender.Tell(new Status.Failure(new ProposalFailedException(why)));
        return false;
    }

    // What cannot be written is the sender's own trouble, not that of the others who wait here.
    private byte[]? TryEncode(object message)
    {
        try
        {
            return _format.Encode(message);
        }
        catch (Exception e)
        {
            Sender.Tell(new Status.Failure(e));
            return null;
        }
    }

    private void Pump()
    {
        if (_commands.Session is null && _opening is null && _commands.Waiting.Count > 0)
        {
            _opening = new OpeningCall();
            Send(_opening);
        }

        // Thousands may have waited for too long: each of them ends here, and comes back to this method.
        if (!_isPumping)
        {
            _isPumping = true;
            while (_commands.TryTake(out CommandCall? command))
            {
                Send(command);
            }

            _isPumping = false;
        }

        if (_commands.Waiting.Count > 0 && !Timers.IsTimerActive(SweepKey))
        {
            Timers.StartSingleTimer(SweepKey, SweepKey, SweepEvery);
        }
    }

    private void Send(ClientCall call)
    {
        TimeSpan now = Now;
        TimeSpan left = call.Deadline - now;
        if ((left <= TimeSpan.Zero ? call.TimeUp() : _format.Adapt(call)) is { } failure)
        {
            End(call, new Status.Failure(failure));
            return;
        }

        TimeSpan patience = call.Patience < left ? call.Patience : left;
        ClientAttempt attempt = new(call, ++call.Attempt, now, _members.Current);
        if (call is CommandCall command && _members.Local is { } stream)
        {
            ClientProposal proposal = new(Self, attempt, command.Span is { Recorded: true } caller ? caller.Context : default);
            ProposeOptions options = new() { Forward = _members.NeedsForwarding, Timeout = patience, Session = command.Serial };
            if (stream.Submit(proposal, command.Data, options) is { } refusal)
            {
                proposal.Answer(refusal);
            }

            return;
        }

        Ask(attempt, patience);
    }

    private void Ask(ClientAttempt attempt, TimeSpan patience)
    {
        if (attempt.Call is CommandCall { Span: { Recorded: true } span, Serial: var serial })
        {
            _members.Selection.Tell(new ClientTrace(serial, span.Context), ActorRefs.NoSender);
        }

        object message = attempt.Call.Message(patience);
        if (message is Propose propose && _members.NeedsForwarding)
        {
            message = propose with { Forward = true };
        }

        // The member has an answer of its own when the time is up, which says more than silence.
        _ = _members.Selection.Ask<object>(message, patience * 1.25).PipeTo(Self, success: attempt.AnsweredWith, failure: _ => attempt);
    }

    private void Take(ClientAttempt answered)
    {
        _members.Record(answered.Member, answered.Answer is not null);
        if (answered.Call.MayNeedMoreTime(answered.Answer is not null, _members.Count))
        {
            answered.Call.AttemptTook(Now - answered.SentAt, _options.Timeout);
        }

        switch (answered.Call, answered.Answer)
        {
            case (CommandCall command, ProposalCommitted committed):
                End(command, Decode(committed.Result));
                break;
            case (QueryCall query, ReadCompleted read):
                End(query, Decode(read.Result));
                break;
            case (OpeningCall, ProposalCommitted opened) when SessionGrant.Of(opened) is { } session:
                _opening = null;
                _format.Learn(opened, Now);
                _commands.Begin(session);
                Pump();
                break;
            case (OpeningCall, ProposalRefused { Code: RefusalCode.Invalid } denied):
                // This client lacks the right, and repeating will not change that.
                foreach (CommandCall waiting in _commands.Waiting.ToArray())
                {
                    End(waiting, new Status.Failure(new ProposalFailedException(denied)));
                }

                _opening = null;
                break;
            case (_, NotLeader { LeaderAddress: { } leader })
                when _members.Follow(leader, answered.Member) && answered.Call.Redirects++ < MostRedirects:
                Send(answered.Call);
                break;
            case (CommandCall command, ProposalRefused refused) when !MayHelpElsewhere(refused):
                Refuse(command, refused);
                break;
            case (QueryCall { NeedsOldFormat: false } query, ReadFailed failed)
                when failed.Reason.EndsWith(ObjectCodec.NotTyped, StringComparison.Ordinal):
                query.NeedsOldFormat = true;
                Send(query);
                break;
            case (QueryCall query, ReadFailed { CanRetry: false } failed):
                End(query, new Status.Failure(new QueryFailedException(failed)));
                break;
            default:
                Remember(answered);
                TryLater(answered);
                break;
        }
    }

    // A member that stops, has failed, or takes no writes for now says nothing about the others.
    private static bool MayHelpElsewhere(ProposalRefused refused) => refused.Code is RefusalCode.Stopping or RefusalCode.StreamFailed
        or RefusalCode.StateMachineFailed or RefusalCode.StreamNotFound or RefusalCode.ReadOnly;

    private void Remember(ClientAttempt answered)
    {
        switch (answered.Call)
        {
            case OpeningCall when answered.Answer is NotLeader or Overloaded or ProposalRefused:
                foreach (CommandCall waiting in _commands.Waiting)
                {
                    waiting.LastAnswer = (ProposalAnswer)answered.Answer;
                }

                break;
            case CommandCall command:
                command.IsUncertain |= answered.Answer is null or OutcomeUnknown or CommittedNotApplied;
                command.LastAnswer = answered.Answer as ProposalAnswer ?? command.LastAnswer;
                break;
            case QueryCall query:
                query.LastAnswer = answered.Answer as ReadFailed ?? query.LastAnswer;
                break;
        }
    }

    private void TryLater(ClientAttempt answered)
    {
        // Overloaded is what the leader says: another member could only send it back there.
        if (answered.Answer is not Overloaded)
        {
            _members.Leave(answered.Member);
        }

        ClientCall call = answered.Call;
        call.Redirects = 0;
        Timers.StartSingleTimer(call, call, call.Backoff);
        call.Backoff = call.Backoff * 2 < LongestBackoff ? call.Backoff * 2 : LongestBackoff;
    }

    private void Refuse(CommandCall command, ProposalRefused refused)
    {
        if (refused.Code == RefusalCode.SessionExpired)
        {
            _commands.Expire(command);
            if (!command.IsUncertain)
            {
                _commands.Return(command);
                Pump();
                return;
            }
        }

        End(command, new Status.Failure(new ProposalFailedException(RepeatedCommand.Refused(refused, command.IsUncertain))));
    }

    private void End(ClientCall call, object answer)
    {
        _open.Remove(call);
        Answer(call, answer);
        if (call is CommandCall command)
        {
            CommandQueue.Remove(command);
            Pump();
        }
    }

    private static void Answer(ClientCall call, object answer)
    {
        if (call is CommandCall { Span: { } span })
        {
            RaftTrace.End(span, answer is Status.Failure failure ? ProposalMeasure.ErrorOf(failure.Cause) : null);
        }

        call.Sender.Tell(answer);
    }

    private void Sweep()
    {
        while (_commands.Overdue(Now) is { } late)
        {
            End(late, new Status.Failure(late.TimeUp()));
        }

        Pump();
    }

    private object Decode(ReadOnlyMemory<byte> result)
    {
        try
        {
            return _codec.DecodeReply<object?>(result) ?? Done.Instance;
        }
        catch (Exception e)
        {
            // A refusal of the state machine, or a type that this node does not know.
            return new Status.Failure(e);
        }
    }
}
