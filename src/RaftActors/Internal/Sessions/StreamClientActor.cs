using System.Diagnostics;
using Akka;
using Akka.Actor;
using Akka.Remote;
using RaftActors.Configuration;
using RaftActors.Internal.Clients;
using RaftActors.Internal.Codecs;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Retries;
using RaftActors.Internal.Timing;

namespace RaftActors.Internal.Sessions;

/// <summary>
/// Behind <see cref="StreamClient"/> and the streams of a catalog: sends typed calls to whichever member the engine chooses, in this
/// process or elsewhere.
/// </summary>
internal sealed class StreamClientActor(Type commands, StreamClientOptions options, ObjectCodec codec, RetryHandle? handle)
    : RetryActor(EngineOf(options, codec.System), new RaftClock(codec.System.Scheduler, calendar: false), handle)
{
    private static readonly ProposalRefused NotHere =
        new(RefusalCode.StreamNotFound, "the stream does not run on this node, and no other member has taken the request");

    // Akka.Remote reports a lost connection a little before it closes its gate.
    private static readonly TimeSpan GateDelay = TimeSpan.FromMilliseconds(200);

    private readonly ClientFormat _format = new(codec, commands);

    // Parsing a path costs more than the rest of a command.
    private (Address Member, ActorSelection Stream)? _last;

    private Address OwnAddress => codec.System.Provider.DefaultAddress;

    private int MaxRemoteBytes { get; } = RemotePayload.LimitOf(codec.System);

    protected override void PostStop()
    {
        CloseSession(Engine.Session);
        codec.System.EventStream.Unsubscribe(Self);
        base.PostStop();
    }

    protected override void Handle(object message)
    {
        switch (message)
        {
            case Call call:
                Submit(call);
                break;
            case MembersChanged changed:
                Engine.OnMembersChanged(Resolve(changed.Members, codec.System), Now);
                break;
            case Describe:
                Sender.Tell(new Description(codec, options));
                break;
            case DisassociatedEvent lost:
                Engine.OnUnreachable(lost.RemoteAddress, Now);
                break;
            case var _ when message is StreamQuery || _format.IsCommand(message):
                Take(message);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    protected override void Send(Attempt attempt)
    {
        ReadOnlyMemory<byte> data = attempt.Call.Data;
        if (attempt.Call.Kind == CallKind.Command && _format.Adapt(ref data) is { } refusal)
        {
            OnAnswer(attempt, refusal);
        }
        else if (!attempt.Member!.Equals(OwnAddress) || !codec.System.TryGetExtension(out RaftStreams streams))
        {
            SendRemotely(attempt, data);
        }
        else if (streams.TryGetStream(options.Stream, out RaftStream? stream))
        {
            SendTo(stream, attempt, data);
        }
        else
        {
            OnAnswer(attempt, attempt.Call.IsRead ? new ReadFailed(NotHere.Reason, NodeId.None, CanRetry: true) : NotHere);
        }
    }

    protected override void OnAnswer(Attempt attempt, object? answer)
    {
        if (answer is ProposalCommitted grant && attempt.Call.Request is OpenSession && SessionGrant.Of(grant) is not null)
        {
            _format.Learn(grant, Now);
        }

        base.OnAnswer(attempt, answer);
    }

    private static RetryEngine EngineOf(StreamClientOptions options, ExtendedActorSystem system) => new(
        new RetryPolicy { MaxOpen = options.MaxOpen },
        new MemberRotation(Resolve(options.Members, system), system.Provider.DefaultAddress, Random.Shared.Next())
        {
            BlockedFor = system.Settings.Config.GetTimeSpan("akka.remote.retry-gate-closed-for", TimeSpan.Zero) + GateDelay,
        });

    private static Address[] Resolve(IEnumerable<string> members, ExtendedActorSystem system) =>
        [.. members.Select(member => PeerAddress.Resolve(member, system.Provider.DefaultAddress))];

    /// <summary>Empty if the member has none to give; null if it may have one later.</summary>
    private async Task<ReadOnlyMemory<byte>?> SchemaAsync(ActorSelection member, TimeSpan limit)
    {
        object answer = await AskAsync(member, new Query(ObjectCodec.SchemaQuery, ReadConsistency.Stale), limit).ConfigureAwait(false);
        return answer is ReadFailed { CanRetry: true } ? default(ReadOnlyMemory<byte>?) : (answer as ReadCompleted)?.Result ?? default;
    }

    private Task<object> AskAsync(ActorSelection member, object request, TimeSpan limit) =>
        member.AskWithin<object>(request, limit, codec.System);

    private void Take(object message)
    {
        byte[] data;
        try
        {
            data = _format.Encode(message);
        }
        catch (Exception e)
        {
            // It concerns the sender alone, not the others who wait here.
            Sender.Tell(new Status.Failure(e));
            return;
        }

        StreamQuery? query = message as StreamQuery;
        Activity? span = query is null ? RaftTrace.BeginCommand(options.Stream) : null;
        Submit(new SenderCall(query is null ? CallKind.Command : CallKind.Query, data, Sender, codec, span)
        {
            Consistency = query?.Consistency ?? default,
            Deadline = Now + options.Timeout,
            Span = span is { Recorded: true } ? span.Context : default,
        });
    }

    private void Submit(Call call)
    {
        if (!call.IsRead && Engine.Session is { } old && _format.IsStale(Now) && Engine.RetireSession())
        {
            CloseSession(old);
        }

        call.NeedsLocal = call.Data.Length > MaxRemoteBytes;
        Engine.Submit(call, Now);
    }

    // Whatever becomes of the request: a session that is not closed expires.
    private void CloseSession(SessionGrant? session)
    {
        if (session is not null)
        {
            SelectionOf(Engine.Member(Now)!).Tell(new CloseSession(session.SessionId), ActorRefs.NoSender);
        }
    }

    private void SendRemotely(Attempt attempt, ReadOnlyMemory<byte> data)
    {
        bool isRead = attempt.Call.IsRead;
        if (data.Length <= MaxRemoteBytes)
        {
            _ = AskAsync(attempt, data).PipeTo(
                Self,
                success: answer => new AttemptEnded(attempt, isRead ? answer as ReadAnswer : answer as ProposalAnswer),
                failure: _ => new AttemptEnded(attempt, null));
            return;
        }

        string why = RemotePayload.TooLarge(isRead ? "query" : "command", data.Length, MaxRemoteBytes);
        OnAnswer(attempt, isRead ? new ReadFailed(why, NodeId.None, CanRetry: false) : new ProposalRefused(RefusalCode.EntryTooLarge, why));
    }

    private Task<object> AskAsync(Attempt attempt, ReadOnlyMemory<byte> data)
    {
        Call call = attempt.Call;
        ActorSelection member = SelectionOf(attempt.Member!);

        // The member has an answer of its own when the time is up, which says more than silence.
        TimeSpan timeout = TimeSpan.FromMilliseconds(Math.Ceiling(attempt.Timeout.TotalMilliseconds));
        TimeSpan limit = timeout * 1.25;
        if (call.IsRead)
        {
            return QueryAsync(member, new Query(data, call.Consistency, timeout), limit);
        }

        if (call.Request is { } request)
        {
            return AskAsync(member, request with { Wait = timeout }, limit);
        }

        if (call.Span != default)
        {
            member.Tell(new ClientTrace(call.Serial, call.Span), ActorRefs.NoSender);
        }

        return ProposeAsync(member, new Propose(data, Forward: attempt.Forward, Timeout: timeout) { Session = call.Serial }, limit);
    }

    // A member that runs an earlier build refuses names that it does not know. It tells its own, so this client keeps nothing that a
    // deployment or a rollback could outdate.
    private async Task<object> ProposeAsync(ActorSelection member, Propose propose, TimeSpan limit)
    {
        object answer = await AskAsync(member, propose, limit).ConfigureAwait(false);
        if (answer is not ProposalRefused { Code: RefusalCode.VersionNotEffective } refused)
        {
            return answer;
        }

        return await SchemaAsync(member, limit).ConfigureAwait(false) is not { } schema
            ? new NotLeader(NodeId.None, null) { Reason = refused.Reason }
            : _format.FinalizedFormOf(propose.Data, isQuery: false, schema) is { } earlier
                ? await AskAsync(member, propose with { Data = earlier }, limit).ConfigureAwait(false)
                : answer;
    }

    // An earlier build or release refuses a query that it cannot read like one that has thrown. Asking again is harmless in both cases.
    private async Task<object> QueryAsync(ActorSelection member, Query query, TimeSpan limit)
    {
        object answer = await AskAsync(member, query, limit).ConfigureAwait(false);
        if (answer is ReadFailed { CanRetry: false } && await SchemaAsync(member, limit).ConfigureAwait(false) is { } schema
            && _format.FinalizedFormOf(query.Request, isQuery: true, schema) is { } earlier)
        {
            answer = await AskAsync(member, query with { Request = earlier }, limit).ConfigureAwait(false);
        }

        return answer is ReadFailed { CanRetry: false } && _format.OldFormOf(query.Request) is { } old
            ? await AskAsync(member, query with { Request = old }, limit).ConfigureAwait(false)
            : answer;
    }

    private ActorSelection SelectionOf(Address member)
    {
        // Most clients on a node with a replica never ask a remote member, and need not hear of every lost connection.
        if (_last is null)
        {
            codec.System.EventStream.Subscribe(Self, typeof(DisassociatedEvent));
        }

        if (!member.Equals(_last?.Member))
        {
            _last = (member, codec.System.ActorSelection($"{member}/user/raft/stream-{options.Stream}"));
        }

        return _last!.Value.Stream;
    }

    /// <summary>The members that take turns from now on; at least one.</summary>
    internal sealed record MembersChanged(IReadOnlyList<string> Members) : INoSerializationVerificationNeeded;

    /// <summary>Asks for what a caller in this process needs to send <see cref="Call"/>s itself.</summary>
    internal sealed record Describe : INoSerializationVerificationNeeded;

    internal sealed record Description(ObjectCodec Codec, StreamClientOptions Options) : INoSerializationVerificationNeeded;

    /// <summary>A call that came as a message. Its sender gets the result, or a failure that <c>Ask</c> throws.</summary>
    private sealed class SenderCall(CallKind kind, byte[] data, IActorRef sender, ObjectCodec codec, Activity? span) : Call(kind, data)
    {
        protected override void Deliver(object answer)
        {
            object reply;
            try
            {
                reply = (answer is ReadAnswer read
                    ? TypedAnswers.AnswerOf<object?>(codec, read)
                    : TypedAnswers.ResultOf<object?>(codec, (ProposalAnswer)answer)) ?? Done.Instance;
            }
            catch (Exception e)
            {
                reply = new Status.Failure(e);
            }

            RaftTrace.End(span, reply is Status.Failure failure ? ProposalMeasure.ErrorOf(failure.Cause) : null);
            sender.Tell(reply);
        }
    }
}
