using System.Diagnostics;
using System.Runtime.CompilerServices;
using Akka;
using Akka.Actor;
using Akka.Remote;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Client.Retries;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Client.Sessions;

/// <summary>The actor of a <see cref="StreamCaller"/>. It also takes commands and queries as messages, and answers their senders.</summary>
internal sealed class StreamClientActor : RetryActor
{
    // A caller outlives the restarts of its actor, because others may hold it.
    private static readonly ConditionalWeakTable<IActorRef, StreamCaller> Callers = [];

    // The replicated journal's client is a system actor. Its reads run none of the application's code, and must outlast any failover.
    private readonly bool _isApplications = Context.Self.Path.Elements is not ["system", ..];
    private readonly StreamCaller _caller;
    private readonly Gathered<SenderCall> _arrived;
    private readonly Gathered<(SenderCall Call, object Answer)> _answers;

    private StreamClientActor(StreamCaller caller)
        : base(handle: null)
    {
        (_caller, _arrived, _answers) = (caller, new(Self), new(Self));
        caller.Actor = Self;
    }

    protected override RetryRunner Runner => _caller;

    public static Props Props(StreamCaller caller) => ActorProps.Of(() => new StreamClientActor(caller));

    /// <summary>For any number of actors, each with a caller of its own.</summary>
    public static Props Props(Func<StreamCaller> create) => ActorProps.Of(() =>
    {
        StreamClientActor actor = new(CallerOf(Context.Self) ?? create());
        Callers.AddOrUpdate(Context.Self, actor._caller);
        WatchedClients.Add(actor._caller, Context.Self.Path.Name);
        return actor;
    });

    /// <summary>Also after that actor has stopped. Null before it has started, and for any other actor.</summary>
    public static StreamCaller? CallerOf(IActorRef client) => Callers.TryGetValue(client, out StreamCaller? caller) ? caller : null;

    protected override void PostStop()
    {
        base.PostStop();
        _arrived.Take(Submit);
        _answers.Take(Reply);
        _caller.CloseSessions();
        _caller.Health.End();
        WatchedClients.Remove(_caller);
        Context.System.EventStream.Unsubscribe(Self);
    }

    protected override void Handle(object message)
    {
        switch (message)
        {
            case Gathered<SenderCall> arrived:
                arrived.Take(Submit);
                break;
            case Gathered<(SenderCall Call, object Answer)> answers:
                answers.Take(Reply);
                break;
            case Describe:
                Sender.Tell(new Description(_caller));
                break;
            case DisassociatedEvent lost:
                _caller.Run((engine, now) => engine.OnUnreachable(lost.RemoteAddress, now));
                break;
            case var _ when message is StreamQuery || _caller.Format.IsCommand(message):
                Take(message);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void Take(object message)
    {
        StreamQuery? query = message as StreamQuery;
        byte[] data;
        try
        {
            data = query is null ? _caller.Format.EncodeCommand(message) : _caller.Codec.EncodeQuery(query.Query);
        }
        catch (Exception e)
        {
            // It concerns the sender alone, not the others who wait here.
            Sender.Tell(new Status.Failure(e));
            return;
        }

        Activity? span = query is null ? RaftTrace.BeginCommand(_caller.Options.Stream) : null;

        // With those that are in the mailbox already, so that they stay one batch on their way.
        _arrived.Add(new SenderCall(query is null ? CallKind.Command : CallKind.Query, data, _answers)
        {
            Sender = Sender,
            Activity = span,
            Consistency = query?.Consistency ?? default,
            RunsHandler = query is not null && _isApplications,
            Deadline = _caller.Now + _caller.Options.Timeout,
            Span = span is { Recorded: true } ? span.Context : default,
        });
    }

    private void Submit(List<SenderCall> calls) => calls.ForEach(_caller.Submit);

    /// <summary>Each sender gets the result, or a failure that <c>Ask</c> throws, in the order in which the calls ended.</summary>
    private void Reply(List<(SenderCall Call, object Answer)> answers)
    {
        foreach ((SenderCall call, object answer) in answers)
        {
            object reply;
            try
            {
                reply = (answer is ReadAnswer read
                    ? TypedAnswers.AnswerOf<object?>(_caller.Codec, read)
                    : TypedAnswers.ResultOf<object?>(_caller.Codec, (ProposalAnswer)answer)) ?? Done.Instance;
            }
            catch (Exception e)
            {
                reply = new Status.Failure(e);
            }

            RaftTrace.End(call.Activity, reply is Status.Failure failure ? ProposalMeasure.ErrorOf(failure.Cause) : null);
            call.Sender.Tell(reply, Self);
        }
    }

    /// <summary>Asks for the caller, which code in this process can use without the actor's mailbox.</summary>
    internal sealed record Describe : INoSerializationVerificationNeeded;

    internal sealed record Description(StreamCaller Caller) : INoSerializationVerificationNeeded;

    /// <summary>A call that came as a message. The actor decodes its answer, because that runs the application's code.</summary>
    private sealed class SenderCall(CallKind kind, byte[] data, Gathered<(SenderCall Call, object Answer)> answers)
        : RetryableCall(kind, data)
    {
        public required IActorRef Sender { get; init; }

        public Activity? Activity { get; init; }

        protected override void Deliver(object answer) => answers.Add((this, answer));
    }
}
