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

/// <summary>
/// The actor of a <see cref="StreamCaller"/>, the client object that sends a stream's calls to its members and retries them. The actor is
/// that object's timer. It also takes commands and queries as messages, and answers their senders.
/// </summary>
internal sealed class StreamClientActor : RetryActor
{
    /// <summary>
    /// For each client actor that creates its own <see cref="StreamCaller"/>, that object, which holds the client's sessions and open
    /// calls. It is kept outside of the actor to survive the actor's restarts, because other code may hold it.
    /// </summary>
    private static readonly ConditionalWeakTable<IActorRef, StreamCaller> Callers = [];

    /// <summary>
    /// True if this is the application's client; false for a system actor, which is the replicated journal's client. An application's query
    /// may kill a member's process, so it is not sent to one member after another. The journal's reads run none of the application's code,
    /// and must outlast any failover.
    /// </summary>
    private readonly bool _isOfApplication = Context.Self.Path.Elements is not ["system", ..];

    /// <summary>The client object that sends this actor's calls to the stream's members, and retries them.</summary>
    private readonly StreamCaller _caller;

    /// <summary>
    /// The calls that came as messages and are encoded, but not submitted yet. They are submitted together, to form one batch.
    /// </summary>
    private readonly Gathered<SenderCall> _arrived;

    /// <summary>The finished calls with their answers, which this actor has yet to decode and send to their senders.</summary>
    private readonly Gathered<(SenderCall Call, object Answer)> _answers;

    /// <summary>Creates the actor for a client object, and registers with that object as the actor that runs its timers.</summary>
    private StreamClientActor(StreamCaller caller)
        : base(handle: null)
    {
        _caller = caller;
        _arrived = new(Self);
        _answers = new(Self);
        caller.Actor = Self;
    }

    /// <summary>The client object whose retries and timeouts the base class drives with its timer.</summary>
    protected override RetryRunner Runner => _caller;

    /// <summary>The props of the one actor that serves an existing client object.</summary>
    public static Props Props(StreamCaller caller) => ActorProps.Of(() => new StreamClientActor(caller));

    /// <summary>
    /// Props for any number of client actors. Each creates a client object of its own with <paramref name="create"/>, keeps it across
    /// restarts, and registers it for health checks.
    /// </summary>
    public static Props Props(Func<StreamCaller> create) => ActorProps.Of(() =>
    {
        StreamClientActor actor = new(CallerOf(Context.Self) ?? create());
        Callers.AddOrUpdate(Context.Self, actor._caller);
        WatchedClients.Add(actor._caller, Context.Self.Path.Name);
        return actor;
    });

    /// <summary>
    /// Returns the client object that a client actor has created, even after that actor has stopped. Null before it has started, and for
    /// any other actor.
    /// </summary>
    public static StreamCaller? CallerOf(IActorRef client) => Callers.TryGetValue(client, out StreamCaller? caller) ? caller : null;

    /// <summary>
    /// Fails all open and queued calls and answers their senders, then closes the sessions and ends the health checks of this client.
    /// </summary>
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

    /// <summary>
    /// Handles commands and queries that come as messages, their finished calls, requests for the caller, and lost connections to members.
    /// </summary>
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
                EncodeAndQueue(message);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <summary>
    /// Encodes a command or query that came as a message, and queues a call whose result goes to its sender. If encoding fails, the sender
    /// gets the exception at once.
    /// </summary>
    private void EncodeAndQueue(object message)
    {
        StreamQuery? query = message as StreamQuery;
        byte[] data;
        try
        {
            data = query is null ? _caller.Format.EncodeCommand(message) : _caller.Codec.EncodeQuery(query.Query);
        }
        catch (Exception e)
        {
            // Only this sender's call fails. A restart of the actor would fail all open calls.
            Sender.Tell(new Status.Failure(e));
            return;
        }

        Activity? span = query is null ? RaftTrace.BeginCommand(_caller.Options.Stream) : null;

        // The call is submitted together with those that are in the mailbox already, so that they travel as one batch.
        _arrived.Add(new SenderCall(query is null ? CallKind.Command : CallKind.Query, data, _answers)
        {
            Sender = Sender,
            Activity = span,
            Consistency = query?.Consistency ?? default,
            RunsHandler = query is not null && _isOfApplication,
            Deadline = _caller.Now + _caller.Options.Timeout,
            Span = span is { Recorded: true } ? span.Context : default,
        });
    }

    /// <summary>Passes the calls that have arrived as messages to the client object, which sends them to the stream.</summary>
    private void Submit(List<SenderCall> calls) => calls.ForEach(_caller.Submit);

    /// <summary>
    /// Decodes the answers of finished calls and sends each to its sender, in the order in which the calls ended: the result,
    /// <see cref="Done"/> for null, or a failure that <c>Ask</c> throws.
    /// </summary>
    private void Reply(List<(SenderCall Call, object Answer)> answers)
    {
        foreach ((SenderCall call, object answer) in answers)
        {
            object reply;
            try
            {
                object? result = answer is ReadAnswer read
                    ? TypedAnswers.AnswerOf<object?>(_caller.Codec, read)
                    : TypedAnswers.ResultOf<object?>(_caller.Codec, (ProposalAnswer)answer);
                reply = result ?? Done.Instance;
            }
            catch (Exception e)
            {
                reply = new Status.Failure(e);
            }

            RaftTrace.End(call.Activity, reply is Status.Failure failure ? ProposalMeasure.ErrorOf(failure.Cause) : null);
            call.Sender.Tell(reply, Self);
        }
    }

    /// <summary>
    /// Asks the actor for its client object, through which code in this process can make calls without the actor's mailbox.
    /// </summary>
    internal sealed record Describe : INoSerializationVerificationNeeded;

    /// <summary>The answer to <see cref="Describe"/>, with the actor's client object.</summary>
    internal sealed record Description(StreamCaller Caller) : INoSerializationVerificationNeeded;

    /// <summary>A call that came as a message. The actor decodes its answer, because that runs the application's code.</summary>
    private sealed class SenderCall(CallKind kind, byte[] data, Gathered<(SenderCall Call, object Answer)> answers)
        : RetryableCall(kind, data)
    {
        /// <summary>The sender of the command or query, which gets the result.</summary>
        public required IActorRef Sender { get; init; }

        /// <summary>The command's trace span, which ends when the result is sent; null for a query, and if nothing is traced.</summary>
        public Activity? Activity { get; init; }

        /// <summary>Queues the answer for the actor, which decodes it and replies to the sender.</summary>
        protected override void Deliver(object answer) => answers.Add((this, answer));
    }
}
