using System.Diagnostics;
using Akka.Actor;
using Akka.Remote;
using RaftActors.Features.Commands;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Client.Retries;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Network.Adapter;
using RaftActors.Internal.Scheduling;
using RaftActors.Remoting;

namespace RaftActors.Internal.Client.Sessions;

/// <summary>
/// Behind <see cref="StreamClient"/> and the streams of a catalog: sends typed calls to whichever member the engine chooses, in this
/// process or elsewhere. Thread-safe.
/// </summary>
internal sealed class StreamCaller(Type commands, StreamClientOptions options, ObjectCodec codec)
    : RetryRunner(EngineOf(options, codec.System), new RaftClock(codec.System.Scheduler, calendar: false))
{
    // More than a key adds to a command.
    private const int KeyBytes = 128;

    private static readonly ProposalRefused NotHere =
        new(RefusalCode.StreamNotFound, "the stream does not run on this node, and no other member has taken the request");

    // Akka.Remote reports a lost connection a little before it closes its gate.
    private static readonly TimeSpan GateDelay = TimeSpan.FromMilliseconds(200);

    private readonly Address _ownAddress = codec.System.Provider.DefaultAddress;
    private readonly int _maxRemoteBytes = PayloadLimits.FrameOf(codec.System);
    private readonly CallAnswers _answers = CallAnswers.Of(codec.System);
    private Gathered<RemoteAttempt>? _links;
    private RaftStreams? _streams;
    private KnownLeader? _localLeader;

    // Parsing a path costs more than the rest of a command.
    private volatile Tuple<Address, ActorSelection>? _last;

    public ObjectCodec Codec => codec;

    public StreamClientOptions Options => options;

    public ClientFormat Format { get; } = new(codec, commands);

    public ClientHealth Health { get; } = new(new RaftClock(codec.System.Scheduler, calendar: false));

    /// <summary>The error if the stream is known to be gone for good, and otherwise null.</summary>
    public Func<Exception?>? WhyGone { get; init; }

    /// <summary>Whether any leader can be expected to take a <see cref="CommandEnvelope.Dated"/> command. Null for never.</summary>
    public Func<bool>? MayUseKeys { get; init; }

    /// <summary>Starts the actor of a caller that is used directly. While the actor system terminates, all calls are refused.</summary>
    public void Start()
    {
        try
        {
            Actor = codec.System.ActorOf(StreamClientActor.Props(this));
        }
        catch (InvalidOperationException)
        {
            Stop(RetryActor.ShuttingDown, isFinal: true);
        }
    }

    /// <summary>Encodes the command before it returns, so the caller may then change it.</summary>
    public async Task<T> ProposeAsync<T>(object command, CancellationToken cancellationToken)
    {
        byte[] data = Format.EncodeCommand(command);
        Activity? span = RaftTrace.BeginCommand(options.Stream);
        string? error = null;
        try
        {
            AwaitedCall<ProposalAnswer> call = new(CallKind.Command, data, continuesInline: true)
            {
                Deadline = Now + options.Timeout,
                Span = span is { Recorded: true } ? span.Context : default,
            };
            ProposalAnswer answer = await SendAsync(call, cancellationToken).ConfigureAwait(false);
            return TypedAnswers.ResultOf<T>(codec, Checked(answer));
        }
        catch (Exception e) when (span is not null)
        {
            error = ProposalMeasure.ErrorOf(e);
            throw;
        }
        finally
        {
            RaftTrace.End(span, error);
        }
    }

    /// <inheritdoc cref="ProposeAsync"/>
    public async Task<T> QueryAsync<T>(object query, TimeSpan? timeout, ReadConsistency consistency, CancellationToken cancellationToken)
    {
        AwaitedCall<ReadAnswer> call = new(CallKind.Query, codec.EncodeQuery(query), continuesInline: true)
        {
            Consistency = consistency,
            RunsHandler = true,
            Deadline = Now + PendingRead.Limit(timeout ?? options.Timeout),
        };
        return TypedAnswers.AnswerOf<T>(codec, Checked(await SendAsync(call, cancellationToken).ConfigureAwait(false)));
    }

    public Task<TAnswer> SendAsync<TAnswer>(AwaitedCall<TAnswer> call, CancellationToken cancellationToken)
    {
        Task<TAnswer> answer = call.WaitAsync(cancellationToken);
        if (!call.IsAnswered)
        {
            Submit(call);
        }

        return answer;
    }

    /// <summary>Throws <see cref="WhyGone"/> in place of a failure, which would say less.</summary>
    public TAnswer Checked<TAnswer>(TAnswer answer) =>
        answer is not (ProposalCommitted or ReadCompleted) && WhyGone?.Invoke() is { } gone ? throw gone : answer;

    /// <param name="members">Those that take turns from now on; at least one.</param>
    public void ChangeMembers(IReadOnlyList<string> members) =>
        Run((engine, now) => engine.OnMembersChanged(Resolve(members, codec.System), now));

    /// <inheritdoc cref="ClientHealth.Review"/>
    public string? WhyFailing() => Health.Review(this) is { } why ? QuarantineWatch.Of(codec.System).Explain(why, options.Members) : null;

    /// <summary>Whatever becomes of the requests: a session that is not closed expires.</summary>
    public void CloseSessions() => Run((engine, now) => Array.ForEach([.. engine.Sessions], session => Close(session, now)));

    /// <summary>The stream's actor on a member, which takes single requests.</summary>
    public ActorSelection SelectionOf(Address member) => (_last is { } last && member.Equals(last.Item1)
        ? last
        : _last = new(member, codec.System.ActorSelection($"{member}/user/raft/stream-{options.Stream}"))).Item2;

    protected override void OnSubmit(RetryableCall call, TimeSpan now)
    {
        if (!call.IsRead && Engine.Session is not null && Format.Legacy.IsStale(now))
        {
            Array.ForEach(Engine.RetireSessions(), idle => Close(idle, now));
        }

        NoteLocalLeader(now);
        call.MayUseKey = call.Kind == CallKind.Command && call.Data.Length + KeyBytes <= _maxRemoteBytes && MayUseKeys?.Invoke() == true;
        Engine.Submit(call, now);
    }

    protected override void Send(Attempt attempt)
    {
        RetryableCall call = attempt.Call;
        Health.OnSent(call);
        ReadOnlyMemory<byte> data = call.UsesKey ? call.Keyed ??= WithKey(call.Data) : call.Data;
        if (call.Kind == CallKind.Command && !call.UsesKey && Format.Legacy.Adapt(ref data) is { } refusal)
        {
            OnAnswer(attempt, refusal);
        }
        else if (!attempt.Member!.Equals(_ownAddress) || (_streams is null && !codec.System.TryGetExtension(out _streams)))
        {
            SendRemotely(attempt, data);
        }
        else if (_streams!.TryGetStream(options.Stream, out RaftStream? stream))
        {
            SendTo(stream, attempt, data);
        }
        else
        {
            OnAnswer(attempt, call.IsRead ? new ReadFailed(NotHere.Reason, NodeId.None, CanRetry: true) : NotHere);
        }
    }

    protected override void OnAnswer(Attempt attempt, object? answer)
    {
        if (attempt.Call.Request is OpenSession && answer is ProposalCommitted grant && SessionGrant.Of(grant) is not null)
        {
            Format.Legacy.Learn(grant, Now);
        }

        if (answer is not (ProposalCommitted or ReadCompleted))
        {
            NoteLocalLeader(Now);
        }

        Health.OnAnswer(attempt.Call, answer);
        base.OnAnswer(attempt, attempt.Call.UsesKey ? RefusalIn(answer, attempt.Call) ?? answer : answer);
    }

    protected override void OnOutcome(RetryableCall call, object answer)
    {
        if (call.CanDeferDelivery)
        {
            _answers.Add(call, answer);
        }
        else
        {
            call.Answer(answer);
        }
    }

    private static RetryEngine EngineOf(StreamClientOptions options, ExtendedActorSystem system) => new(
        new RetryPolicy { MaxOpen = options.MaxOpen },
        new MemberRotation(Resolve(options.Members, system), system.Provider.DefaultAddress, Random.Shared.Next())
        {
            BlockedFor = system.Settings.Config.GetTimeSpan("akka.remote.retry-gate-closed-for", TimeSpan.Zero) + GateDelay,
        });

    private static Address[] Resolve(IEnumerable<string> members, ExtendedActorSystem system) =>
        [.. members.Select(member => PeerAddress.Resolve(member, system.Provider.DefaultAddress))];

    // What becomes of a key is decided when its entry is applied, and comes as the result.
    private static ProposalAnswer? RefusalIn(object? answer, RetryableCall call)
    {
        try
        {
            ObjectCodec.ThrowIfFailure(answer is ProposalCommitted committed ? committed.Result.Span : default);
            return null;
        }
        catch (RaftActorsException e)
        {
            return (e as ProposalFailedException)?.Answer switch
            {
                Overloaded full => full,
                ProposalRefused { Code: RefusalCode.CommandFailed } => null,

                // Only an earlier attempt can have used a generated key, although this leader's build does not recognize it.
                ProposalRefused inUse when !CommandEnvelope.IsPresent(call.Data.Span) => new OutcomeUnknown(inUse.Reason),
                _ => null,
            };
        }
    }

    // Otherwise reads would cross the network for a while after each election, just when entities move and recover.
    private void NoteLocalLeader(TimeSpan now)
    {
        if (_streams is not null && _streams.TryGetStream(options.Stream, out RaftStream? stream)
            && stream.Link.Status.Leader is { } leader && !ReferenceEquals(leader, _localLeader))
        {
            _localLeader = leader;
            Engine.OnLocalLeaderChanged(now);
        }
    }

    // A key of the application serves as well.
    private byte[] WithKey(ReadOnlyMemory<byte> command) => CommandEnvelope.Dated(
        CommandEnvelope.IsPresent(command.Span)
            ? command.Span
            : CommandEnvelope.Wrap(EnvelopeKind.Idempotent, 0, $"raft-actors/{Guid.NewGuid():N}", command.Span),
        codec.System.Scheduler.Now);

    private void Close(SessionGrant session, TimeSpan now) =>
        SelectionOf(Engine.Member(now)!).Tell(new CloseSession(session.SessionId), ActorRefs.NoSender);

    private void SendRemotely(Attempt attempt, ReadOnlyMemory<byte> data)
    {
        RetryableCall call = attempt.Call;

        // Most clients on a node with a replica never ask a remote member, and need not hear of every lost connection.
        if (_links is null)
        {
            codec.System.EventStream.Subscribe(Actor, typeof(DisassociatedEvent));
            _links = ClientLinks.Of(codec.System);
        }

        BatchedKind kind = call.IsRead ? BatchedKind.Query : call.Request is null ? BatchedKind.Command : BatchedKind.OpenSession;
        new RemoteAttempt(this, _links, attempt, new BatchedRequest(kind, options.Stream, ForWire(attempt.Timeout), data)
        {
            RunTimeout = ForWire(attempt.RunTimeout),
            Forward = attempt.Forward,

            // As a local member reads it. An undefined value would have the whole batch refused, with the calls of others.
            Consistency = Enum.IsDefined(call.Consistency) ? call.Consistency : ReadConsistency.Linearizable,
            Session = call.Serial,
            Span = call.Span,
        }).Send();

        static TimeSpan ForWire(TimeSpan time) => TimeSpan.FromMilliseconds((long)Math.Ceiling(time.TotalMilliseconds));
    }
}
