using Akka.Actor;
using Akka.Event;
using RaftActors.EntityFrameworkCore.Writes;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Scheduling;
using RaftActors.Protocol;
using RaftActors.Sqlite;
using RaftActors.Sqlite.Clients;

namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>
/// The client of one replicated database, which all its contexts and connections on a node share. It opens read views on the local member's
/// replica, and proposes writes and lock requests to the Raft log. Thread-safe.
/// </summary>
internal sealed class DatabaseClient
{
    /// <summary>
    /// The pause before <see cref="OpenViewAsync"/> tries again after a failed read barrier, or when the pool had no view.
    /// </summary>
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(20);

    /// <summary>The Raft stream whose state machine is the database.</summary>
    private readonly RaftStream _stream;

    /// <summary>Wraps encoded requests as typed commands of the stream, and unwraps their results.</summary>
    private readonly ObjectCodec _codec;

    /// <summary>The node's source of seeds, which is repeatable in a simulation.</summary>
    private readonly RaftRandomness _randomness;

    /// <summary>
    /// True once <see cref="CloseAsync"/> was called because the member is about to stop. This node then no longer asks for the write lock.
    /// </summary>
    private volatile bool _isClosed;

    /// <summary>
    /// Creates the client of the database on this stream, with its write lock. <see cref="DatabaseSource"/> creates one for each local
    /// member.
    /// </summary>
    public DatabaseClient(RaftStream stream, ActorSystem system)
    {
        _stream = stream;
        _codec = new((ExtendedActorSystem)system);
        _randomness = RaftStreams.Get(system).Environment.Randomness;
        Log = Logging.GetLogger(system, typeof(DatabaseClient));
        Lock = new(this);
    }

    /// <summary>The database's name, for messages and log lines.</summary>
    public string Name => NameOf(_stream);

    /// <summary>The link to the local member: its settings, its status, its state machine, and the gate that takes requests.</summary>
    public StreamLink Link => _stream.Link;

    public ILoggingAdapter Log { get; }

    /// <summary>This node's side of the database's write lock, which transactions and migrations acquire.</summary>
    public WriteLock Lock { get; }

    /// <summary>
    /// Decides whether a write outside of a transaction can go straight to the log, or has to run on a private copy of the database first.
    /// </summary>
    public WriteClassifier Classifier { get; } = new();

    /// <summary>
    /// The start-up lock, which lets only one node at a time use its databases before its host has started, so that migrations and seeding
    /// do not race. It is set while this node's host is starting. Null at any other time, if the application has no such lock, and if this
    /// node has to start without it.
    /// </summary>
    public StartupLock? Startup { get => field is { IsActive: true } ? field : null; set; }

    /// <summary>
    /// True once a read has succeeded, which shows that the stream serves and is a database. Later connections then skip their first test
    /// read, unless they are for a migration.
    /// </summary>
    public bool HasAnswered { get; private set; }

    /// <summary>
    /// True if <see cref="RaftDatabase.CurrentVersion"/> of the commands is in effect. Data of release 0.6.0 opens at version 1.
    /// </summary>
    public bool HasCurrentVersion => Link.Status.EffectiveVersion >= RaftDatabase.CurrentVersion;

    /// <summary>True if no member can run release 0.7.0 any more, so that writes may carry seeds for their random numbers.</summary>
    public bool AllowsSeeds => Link.Status.AllowsSeeds;

    /// <summary>
    /// The size limit of one write, in bytes. Under version 1 of the commands, which has no parts, it is the size of one log entry.
    /// </summary>
    public int MaxWriteBytes => HasCurrentVersion ? PartFormat.MaxBytes : Link.Settings.MaxEntrySize;

    /// <summary>
    /// True if the local member has stopped for good, or is about to. Its copy of the write lock's queue then never changes again, so
    /// nobody may wait for a change of that.
    /// </summary>
    public bool HasStopped => _isClosed || Link.Gate is { Ended: true } or { Finished.IsCancellationRequested: true };

    /// <summary>
    /// The replicated queue of the write lock (who holds it, and who waits), as the local member's newest state machine has it. It may lag
    /// behind the leader's.
    /// </summary>
    public StoredQueue Queue => Machine!.Queue;

    /// <summary>
    /// The local member's newest state machine; null if it has none yet, or if the stream is no <see cref="RaftDatabase"/>.
    /// </summary>
    private RaftDatabase? Machine => Link.OnDisk as RaftDatabase;

    /// <summary>Returns the name of the database on a stream: the stream's name, or its ID if it has none.</summary>
    public static string NameOf(RaftStream stream) => stream.Definition.Name ?? stream.Id.ToString();

    /// <summary>
    /// Passes a linearizable read barrier, and rents a read view of the local replica. The view has every write that was acknowledged
    /// before this call, on any node. Transient failures are retried. The caller has to return the view.
    /// </summary>
    /// <param name="call">The call that waits.</param>
    /// <param name="signature">
    /// The key of the connection's user-defined SQL functions (<see cref="OwnFunctions.Signature"/>), by which views are pooled.
    /// </param>
    /// <param name="isForDraft">True if the caller is going to begin a draft, a private writable copy, on the view.</param>
    /// <exception cref="QueryFailedException">This member cannot serve reads now.</exception>
    public async ValueTask<ClientView> OpenViewAsync(CallContext call, string signature = "", bool isForDraft = false)
    {
        while (true)
        {
            // The pool is taken before the barrier. If it is still open afterwards, its store is the one that has passed the barrier.
            ViewPool? views = Machine?.Queue.Views;
            ReadFailed? failed = await BarrierAsync(call).ConfigureAwait(false) as ReadFailed;
            if (failed is null && Machine is null)
            {
                throw new InvalidOperationException(
                    $"The stream {Name} is no database for UseRaft. Declare it with WithRaftStream<RaftDatabase>(\"{Name}\").");
            }

            if (failed is null && views?.TryRent(signature, isForDraft) is { } view)
            {
                HasAnswered = true;
                return view;
            }

            if (call.HasTimedOut || (failed is not null && !IsWorthRetrying(failed, call)))
            {
                throw failed is null
                    ? Failures.ReadEnded("this node's replica is being replaced or checkpointed")
                    : new QueryFailedException(failed);
            }

            await call.PauseAsync(RetryDelay).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Submits a linearizable read barrier to the local member. When the task completes with anything but <see cref="ReadFailed"/>, this
    /// member has applied every write that was acknowledged before this call, on any node.
    /// </summary>
    public Task<ReadAnswer> SubmitBarrier(TimeSpan limit, CancellationToken token)
    {
        LocalRead read = new(default, isBarrier: true, ReadConsistency.Linearizable)
        {
            Deadline = _stream.Clock.Now + limit,
            Cancellation = token,
        };
        Link.Gate.Submit(read);
        return read.Task;
    }

    /// <summary>Returns a fresh seed for a write that goes straight to the log; 0 while a member may not read seeds.</summary>
    public UInt128 NewSeed() => AllowsSeeds ? _randomness.NextSecret() : 0;

    /// <summary>
    /// True if a write is too large for one log entry, and so has to be sent as a commit in parts. A cheap upper bound spares most writes
    /// the exact count. Always false under version 1 of the commands, which has no parts.
    /// </summary>
    /// <exception cref="ProposalFailedException">It exceeds <see cref="MaxWriteBytes"/>.</exception>
    public bool NeedsParts(WriteRequest write)
    {
        int maxEntryBytes = Link.Settings.MaxEntrySize - WriteRequest.EnvelopeBytes;
        if (WriteFormat.MaxBytesOf(write) <= maxEntryBytes)
        {
            return false;
        }

        long bytes = write.CountBytes();
        int limit = MaxWriteBytes;
        if (bytes > limit)
        {
            throw Failures.TooLarge(bytes, limit);
        }

        return HasCurrentVersion && bytes > maxEntryBytes;
    }

    /// <summary>
    /// Proposes a write outside of a transaction, and waits for its outcome. If a node holds the write lock, members refuse the write as
    /// blocked. It then waits for the shared turn, the one place in the lock's queue that all such writes share, and is proposed again.
    /// </summary>
    /// <returns>An outcome that is not <see cref="Verdict.Blocked"/>.</returns>
    public async ValueTask<Outcome> WriteAsync(WriteRequest write, CallContext call)
    {
        Lock.EndIdleTurn();
        Outcome outcome = await SendAsync(write, call).ConfigureAwait(false);
        while (outcome.Verdict == Verdict.Blocked)
        {
            await WaitForTurnAsync(Turn.Shared, outcome.Version, call).ConfigureAwait(false);
            outcome = await SendAsync(write with { HasWaited = true }, call).ConfigureAwait(false);
        }

        return outcome;
    }

    /// <summary>
    /// Proposes a request once, and waits for its outcome. The call's token is checked only before the request is sent, so a cancelled
    /// write is always one that was not applied.
    /// </summary>
    /// <exception cref="ProposalFailedException">A write is certainly not applied, or a lock request has failed.</exception>
    /// <exception cref="DbOutcomeUnknownException">A write may or may not be applied.</exception>
    public async ValueTask<Outcome> SendAsync(Request request, CallContext call)
    {
        call.Token.ThrowIfCancellationRequested();

        // The request gets the whole timeout: waiting for the lock may have used most, and too little would leave its outcome unknown.
        ProposalAnswer answer = await call.AwaitAsync(Propose(request, call.Limit), CancellationToken.None).ConfigureAwait(false);
        try
        {
            Outcome outcome = Decode(answer);
            if (request is WriteRequest && outcome.Verdict == Verdict.Done)
            {
                // Tells the caller's flow, such as an HTTP request, that it has written, in case that flow fails later.
                _ = SentCommands.Note(Task.FromResult(true));
            }

            return outcome;
        }
        catch (CommandRejectedException e) when (Outcome.FromRejection(e) is { } failed)
        {
            return failed;
        }
        catch (Exception e)
            when (e is ProposalFailedException { IsCertainlyNotApplied: false } or RaftSerializationException { IsApplied: true })
        {
            throw request is WriteRequest
                ? new DbOutcomeUnknownException(e)
                : new ProposalFailedException(new NotLeader(NodeId.None, null) { Reason = "the write lock could not be taken in time" });
        }
    }

    /// <summary>
    /// Proposes a change of the write lock's queue (to renew, withdraw or evict a place in it) without waiting for the answer. If the
    /// request is lost, the next renewal or an eviction makes up for it.
    /// </summary>
    public void Post(LockAction action, Turn turn) => _ = Propose(new LockRequest(action, turn), Link.Settings.ClientTimeout);

    /// <summary>
    /// Waits until a ticket (the ID of a place in the write lock's queue) is the head of the local member's queue, and so has the lock, or
    /// has left that queue. Meanwhile it proposes to evict a head that has not changed for its eviction timeout, because its node may be
    /// dead. It throws if the call times out, or the member stops.
    /// </summary>
    /// <param name="ticket">The ticket of a node's turn, or <see cref="Turn.Shared"/>.</param>
    /// <param name="version">A version of the queue that contains the ticket. Older local versions are not judged.</param>
    /// <param name="call">The call that waits.</param>
    public async ValueTask WaitForTurnAsync(long ticket, long version, CallContext call)
    {
        // The head as it was last seen, and the call's elapsed time when it was first seen like that. A renewal changes the head.
        (Turn Head, TimeSpan Since)? seen = null;
        while (true)
        {
            StoredQueue.Publication published = Queue.Published;
            WriteQueue queue = published.Queue;
            Turn head = queue.Head;
            bool isLagging = queue.Version < version;
            if (!isLagging && (head.Ticket == ticket || !queue.Has(ticket)))
            {
                return;
            }

            if (seen?.Head != head || isLagging)
            {
                seen = (head, call.Elapsed);
            }
            else if (call.Elapsed - seen.Value.Since >= WriteLock.EvictionTimeoutOf(head, Link.Settings))
            {
                Post(LockAction.Evict, head);
                seen = null;
            }

            ThrowIfStopped();
            if (call.HasTimedOut)
            {
                throw Failures.Locked(call);
            }

            Task changed = isLagging ? published.Replaced.Task : published.HeadChanged.Task;
            await call.WaitAsync(changed, WriteLock.RenewalInterval(Link.Settings) / 2).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Gives up this node's place in the write lock's queue, and lets it take no new one, because the member is about to stop. Other nodes
    /// then need not wait to evict it.
    /// </summary>
    public Task CloseAsync()
    {
        _isClosed = true;
        return Lock.LeaveBeforeStopAsync();
    }

    /// <summary>
    /// Refuses to go on once the local member <see cref="HasStopped"/>, because a wait for the write lock would never end.
    /// </summary>
    /// <exception cref="ProposalFailedException">The member has stopped.</exception>
    public void ThrowIfStopped()
    {
        if (HasStopped)
        {
            throw new ProposalFailedException(new ProposalRefused(RefusalCode.Stopping, RequestGate.Closed.Reason));
        }
    }

    /// <summary>Decodes the state machine's <see cref="Outcome"/> from the answer to a proposal.</summary>
    /// <exception cref="ProposalFailedException">The proposal has failed, so the answer has no result.</exception>
    public Outcome Decode(ProposalAnswer answer) => Outcome.Decode(TypedAnswers.ResultOf<byte[]>(_codec, answer));

    /// <summary>
    /// Encodes a request, and submits it to the local member as a proposal with the given timeout. Unlike the methods of
    /// <see cref="RaftStream"/>, this never runs the application's continuation on a thread of consensus.
    /// </summary>
    /// <exception cref="ProposalFailedException">The request is larger than a log entry may be.</exception>
    public Task<ProposalAnswer> Propose(Request request, TimeSpan limit)
    {
        byte[] encoded = request.Encode();
        ThrowIfExceedsEntry(encoded);
        byte[] command = _codec.EncodeCommand(encoded, Declared<byte[]>.Shape);
        ThrowIfExceedsEntry(command);

        LocalProposal proposal = new(command, ProposeOptions.Default) { Deadline = _stream.Clock.Now + limit };
        if (request is WriteRequest)
        {
            JobRun.Submit(proposal, Link);
        }
        else
        {
            // The write lock belongs to the node, so it is renewed and released even for a job that may no longer write.
            Link.Gate.Submit(proposal);
        }

        return proposal.Task;
    }

    /// <summary>Refuses bytes that do not fit into one log entry.</summary>
    private void ThrowIfExceedsEntry(byte[] bytes)
    {
        if (bytes.Length > Link.Settings.MaxEntrySize)
        {
            throw Failures.TooLarge(bytes.Length, Link.Settings.MaxEntrySize);
        }
    }

    /// <summary>
    /// True if a failed read barrier should be tried again. A member that restarts refuses reads at once, so transient failures are retried
    /// for as long as an election timeout.
    /// </summary>
    private bool IsWorthRetrying(ReadFailed failed, CallContext call) =>
        failed.CanRetry && call.Elapsed <= Link.Settings.ElectionTimeoutMax;

    /// <summary>Submits a read barrier with the call's remaining time and token, and waits for its answer.</summary>
    private ValueTask<ReadAnswer> BarrierAsync(CallContext call)
    {
        call.Token.ThrowIfCancellationRequested();
        return call.AwaitAsync(SubmitBarrier(call.Remaining, call.Token), call.Token);
    }
}
