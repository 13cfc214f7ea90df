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
/// The implementation of <see cref="StreamClient"/> and of the streams of a catalog. It encodes typed calls, and sends each attempt to the
/// member that the retry engine chooses, in this process or in another. Thread-safe.
/// </summary>
internal sealed class StreamCaller(Type commands, StreamClientOptions options, ObjectCodec codec)
    : RetryRunner(EngineOf(options, codec.System), new RaftClock(codec.System.Scheduler, calendar: false))
{
    /// <summary>An upper bound for the bytes that an idempotency key and its envelope add to a command.</summary>
    private const int KeyBytes = 128;

    /// <summary>The answer to an attempt that is addressed to this node while the stream has no member here.</summary>
    private static readonly ProposalRefused NotHere =
        new(RefusalCode.StreamNotFound, "the stream does not run on this node, and no other member has taken the request");

    /// <summary>
    /// Added to <c>retry-gate-closed-for</c>, the time for which an unreachable member is avoided. Akka.Remote reports a lost connection a
    /// little before it begins to drop the messages to that address for that time.
    /// </summary>
    private static readonly TimeSpan GateDelay = TimeSpan.FromMilliseconds(200);

    /// <summary>This actor system's address. An attempt on this address goes to the local member without remoting.</summary>
    private readonly Address _ownAddress = codec.System.Provider.DefaultAddress;

    /// <summary>
    /// The largest payload that fits into one frame. A command gets a generated idempotency key only if it still fits with that.
    /// </summary>
    private readonly int _maxRemoteBytes = PayloadLimits.FrameOf(codec.System);

    /// <summary>Runs the continuations of callers whose calls have ended, outside this runner's lock.</summary>
    private readonly CallAnswers _answers = CallAnswers.Of(codec.System);

    /// <summary>
    /// The queue by which attempts reach the <see cref="ClientLinks"/> actor. Null until the first attempt on a remote member.
    /// </summary>
    private Gathered<RemoteAttempt>? _links;

    /// <summary>The streams of this node. Null until an attempt is addressed to this node and the extension is found there.</summary>
    private RaftStreams? _streams;

    /// <summary>
    /// What the local member knew about its leader at the last <see cref="NoteLocalLeader"/>, kept to detect a change. After a new leader
    /// is elected, the client prefers the local member again.
    /// </summary>
    private KnownLeader? _localLeader;

    /// <summary>
    /// The member that <see cref="SelectionOf"/> was last called for, with its result. It is cached because parsing an actor path costs
    /// more than the rest of a command.
    /// </summary>
    private volatile Tuple<Address, ActorSelection>? _lastSelection;

    public ObjectCodec Codec => codec;

    public StreamClientOptions Options => options;

    /// <summary>Encodes commands, and converts requests for members that run an earlier build or release.</summary>
    public ClientFormat Format { get; } = new(codec, commands);

    /// <summary>Tracks whether this client's attempts succeed, for health checks.</summary>
    public ClientHealth Health { get; } = new(new RaftClock(codec.System.Scheduler, calendar: false));

    /// <summary>
    /// A function that returns the error to throw if the stream is known to be gone for good, and otherwise null. See
    /// <see cref="Checked"/>.
    /// </summary>
    public Func<Exception?>? WhyGone { get; init; }

    /// <summary>
    /// True if a command may be deduplicated by an idempotency key with the date of its first attempt
    /// (<see cref="CommandEnvelope.Dated"/>), instead of waiting for a session.
    /// </summary>
    public bool MayUseKeys { get; init; }

    /// <summary>
    /// Starts the actor that provides this caller's timer, for a caller that was not created by such an actor. If the actor system is
    /// terminating, all calls are refused instead.
    /// </summary>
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

    /// <summary>
    /// Sends a command, with retries until the client's timeout, and returns its decoded result. The command is encoded before this method
    /// returns its task, so the caller may then change the object.
    /// </summary>
    public async Task<T> ProposeAsync<T>(object command, CancellationToken cancellationToken)
    {
        if (JobRun.Current?.Refusal is { } refusal)
        {
            throw new ProposalFailedException(refusal);
        }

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

    /// <summary>
    /// Sends a query, with retries until <paramref name="timeout"/> or the client's own, and returns its decoded answer. The query is
    /// encoded before this method returns its task, so the caller may then change the object.
    /// </summary>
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

    /// <summary>
    /// Submits a call and returns the task of its final answer. A call whose token is already cancelled is not submitted.
    /// </summary>
    public Task<TAnswer> SendAsync<TAnswer>(AwaitedCall<TAnswer> call, CancellationToken cancellationToken)
    {
        Task<TAnswer> answer = call.WaitAsync(cancellationToken);
        if (!call.IsAnswered)
        {
            Submit(call);
        }

        return answer;
    }

    /// <summary>
    /// Returns the answer unchanged, unless it is a failure and the stream is gone for good. Then this throws the error from
    /// <see cref="WhyGone"/>, which explains more than the failure would.
    /// </summary>
    public TAnswer Checked<TAnswer>(TAnswer answer)
    {
        bool isSuccess = answer is ProposalCommitted or ReadCompleted;
        if (!isSuccess && WhyGone?.Invoke() is { } gone)
        {
            throw gone;
        }

        return answer;
    }

    /// <summary>
    /// Replaces the addresses of the members that this client tries in turn. <paramref name="members"/> must not be empty.
    /// </summary>
    public void ChangeMembers(IReadOnlyList<string> members) =>
        Run((engine, now) => engine.OnMembersChanged(Resolve(members, codec.System), now));

    /// <summary>
    /// Returns why this client's calls keep failing, for a health check, with an explanation of any quarantine of its members. Null if the
    /// calls do not fail.
    /// </summary>
    public string? WhyFailing() => Health.Review(this) is { } why ? QuarantineWatch.Of(codec.System).Explain(why, options.Members) : null;

    /// <summary>
    /// Asks a member to close each of this client's sessions. It waits for no answer, because a session that is not closed expires.
    /// </summary>
    public void CloseSessions() => Run((engine, now) => Array.ForEach([.. engine.Sessions], session => SendCloseSession(session, now)));

    /// <summary>Returns the selection of the stream's actor on a member, which takes requests that are sent outside a batch.</summary>
    public ActorSelection SelectionOf(Address member)
    {
        if (_lastSelection is { } last && member.Equals(last.Item1))
        {
            return last.Item2;
        }

        ActorSelection selection = codec.System.ActorSelection($"{member}/user/raft/stream-{options.Stream}");
        _lastSelection = new(member, selection);
        return selection;
    }

    /// <summary>
    /// Prepares a new call and gives it to the engine. A command is marked if it may use an idempotency key instead of a session.
    /// </summary>
    protected override void OnSubmit(RetryableCall call, TimeSpan now)
    {
        NoteLocalLeader(now);
        bool fitsWithKey = call.Data.Length + KeyBytes <= _maxRemoteBytes;
        call.MayUseKey = call.Kind == CallKind.Command && fitsWithKey && MayUseKeys;
        Engine.Submit(call, now);
    }

    /// <summary>Checks for a new leader before the engine acts on the time. Calls may be waiting on the one that it has replaced.</summary>
    protected override void OnWake(TimeSpan now)
    {
        NoteLocalLeader(now);
        base.OnWake(now);
    }

    /// <summary>
    /// Sends an attempt: directly if its member is in this process, and otherwise through the <see cref="ClientLinks"/>. A command is first
    /// wrapped with its idempotency key, if it uses one.
    /// </summary>
    protected override void Send(Attempt attempt)
    {
        RetryableCall call = attempt.Call;
        Health.OnSent(call);
        ReadOnlyMemory<byte> data = call.Data;
        if (call.UsesKey)
        {
            call.Keyed ??= WithKey(call.Data);
            data = call.Keyed;
        }

        if (!attempt.Member!.Equals(_ownAddress) || !TryFindLocalStreams())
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

    /// <summary>
    /// Passes the end of an attempt to the engine. Before that, it checks for a new leader after a failure, and records the answer for
    /// the health check.
    /// </summary>
    protected override void OnAnswer(Attempt attempt, object? answer)
    {
        if (answer is not (ProposalCommitted or ReadCompleted))
        {
            NoteLocalLeader(Now);
        }

        Health.OnAnswer(attempt.Call, answer);
        ProposalAnswer? keyRefusal = attempt.Call.UsesKey ? KeyRefusalIn(answer, attempt.Call) : null;
        base.OnAnswer(attempt, keyRefusal ?? answer);
    }

    /// <summary>
    /// Delivers a call's final answer. A caller that would continue inline is answered through <see cref="CallAnswers"/>, because its code
    /// must not run under the lock.
    /// </summary>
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

    /// <summary>
    /// Creates the retry engine for a client's members. A member whose connection was lost is avoided for as long as Akka.Remote gates its
    /// address.
    /// </summary>
    private static RetryEngine EngineOf(StreamClientOptions options, ExtendedActorSystem system) => new(
        new RetryPolicy { MaxOpen = options.MaxOpen },
        new MemberRotation(Resolve(options.Members, system), system.Provider.DefaultAddress, Random.Shared.Next())
        {
            BlockedFor = system.Settings.Config.GetTimeSpan("akka.remote.retry-gate-closed-for", TimeSpan.Zero) + GateDelay,
        });

    /// <summary>
    /// Converts the configured addresses of members into Akka addresses, taking missing parts from this actor system's address.
    /// </summary>
    private static Address[] Resolve(IEnumerable<string> members, ExtendedActorSystem system) =>
        [.. members.Select(member => PeerAddress.Resolve(member, system.Provider.DefaultAddress))];

    /// <summary>
    /// Returns the failure that the engine must see in place of a keyed command's commit; null if the answer stays as it is. An idempotency
    /// key is checked only when its entry is applied, so its refusal arrives encoded as the command's result.
    /// </summary>
    private static ProposalAnswer? KeyRefusalIn(object? answer, RetryableCall call)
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

    /// <summary>
    /// Looks up this node's streams and caches them in <see cref="_streams"/>. False if the actor system has no such extension.
    /// </summary>
    private bool TryFindLocalStreams() => _streams is not null || codec.System.TryGetExtension(out _streams);

    /// <summary>
    /// Tells the engine if the local member has learned of a new leader since the last check. Otherwise reads would cross the network for a
    /// while after each election, just when entities move and recover, and calls would wait on a frozen leader until their attempts end.
    /// </summary>
    private void NoteLocalLeader(TimeSpan now)
    {
        if (_streams is null || !_streams.TryGetStream(options.Stream, out RaftStream? stream))
        {
            return;
        }

        if (stream.Link.Status.Leader is { } leader && !ReferenceEquals(leader, _localLeader))
        {
            Address? replaced = _localLeader is { } former && former.Leader != leader.Leader ? AddressOf(former) : null;
            _localLeader = leader;
            Engine.OnLocalLeaderChanged(replaced, now);
        }
    }

    /// <summary>Returns a leader's address as the engine has it; null if the membership has none for it.</summary>
    private Address? AddressOf(KnownLeader known) =>
        known.Membership.Find(known.Leader) is { Address: { } address } && PeerAddress.IsValid(address)
            ? PeerAddress.Resolve(address, _ownAddress)
            : null;

    /// <summary>
    /// Wraps a command with a generated idempotency key and the current date, so that its retries are applied only once. A command that
    /// already has the application's key keeps that one.
    /// </summary>
    private byte[] WithKey(ReadOnlyMemory<byte> command)
    {
        ReadOnlySpan<byte> keyed = CommandEnvelope.IsPresent(command.Span)
            ? command.Span
            : CommandEnvelope.Wrap(EnvelopeKind.Idempotent, 0, $"raft-actors/{Guid.NewGuid():N}", command.Span);
        return CommandEnvelope.Dated(keyed, codec.System.Scheduler.Now);
    }

    /// <summary>Tells the member that the engine currently prefers to close a session, without waiting for an answer.</summary>
    private void SendCloseSession(SessionGrant session, TimeSpan now) =>
        SelectionOf(Engine.Member(now)!).Tell(new CloseSession(session.SessionId), ActorRefs.NoSender);

    /// <summary>
    /// Sends an attempt to a member in another process, through the <see cref="ClientLinks"/>. The first such attempt also subscribes this
    /// caller's actor to lost connections.
    /// </summary>
    private void SendRemotely(Attempt attempt, ReadOnlyMemory<byte> data)
    {
        RetryableCall call = attempt.Call;

        // Most clients on a node with a replica never ask a remote member, and need not hear of every lost connection.
        if (_links is null)
        {
            codec.System.EventStream.Subscribe(Actor, typeof(DisassociatedEvent));
            _links = ClientLinks.Of(codec.System);
        }

        BatchedKind kindOfWrite = call.Request is null ? BatchedKind.Command : BatchedKind.OpenSession;
        BatchedKind kind = call.IsRead ? BatchedKind.Query : kindOfWrite;
        BatchedRequest request = new(kind, options.Stream, ForWire(attempt.Timeout), data)
        {
            RunTimeout = ForWire(attempt.RunTimeout),
            Forward = attempt.Forward,

            // A local member treats an undefined value as linearizable. A remote one would refuse the whole batch, with others' calls.
            Consistency = Enum.IsDefined(call.Consistency) ? call.Consistency : ReadConsistency.Linearizable,
            Session = call.Serial,
            Span = call.Span,
        };
        new RemoteAttempt(this, _links, attempt, request).Send();

        static TimeSpan ForWire(TimeSpan time) => TimeSpan.FromMilliseconds((long)Math.Ceiling(time.TotalMilliseconds));
    }
}
