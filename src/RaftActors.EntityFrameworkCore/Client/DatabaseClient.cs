using Akka.Actor;
using Akka.Event;
using RaftActors.EntityFrameworkCore.Writes;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Client.Requests;
using RaftActors.Protocol;
using RaftActors.Sqlite;
using RaftActors.Sqlite.Clients;

namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>What all contexts of a process share of one database: its member's views, and the way to its log. Thread-safe.</summary>
internal sealed class DatabaseClient
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);

    private readonly RaftStream _stream;
    private readonly ObjectCodec _codec;
    private volatile bool _isClosed;

    public DatabaseClient(RaftStream stream, ActorSystem system)
    {
        _stream = stream;
        _codec = new((ExtendedActorSystem)system);
        Log = Logging.GetLogger(system, typeof(DatabaseClient));
        Lock = new(this);
    }

    public string Name => NameOf(_stream);

    public StreamLink Link => _stream.Link;

    public ILoggingAdapter Log { get; }

    public WriteLock Lock { get; }

    public WriteClassifier Classifier { get; } = new();

    /// <summary>Null unless this node's host is starting, and its start-up code takes turns with that of other nodes.</summary>
    public StartupLock? Startup { get => field is { IsActive: true } ? field : null; set; }

    /// <summary>A read has shown that the stream is a database.</summary>
    public bool HasAnswered { get; private set; }

    /// <summary>No member can run release 0.6.0 any more, so writes may use <see cref="RaftDatabase.CurrentVersion"/>.</summary>
    public bool HasCurrentVersion => Link.Status.EffectiveVersion >= RaftDatabase.CurrentVersion;

    /// <summary>The size of the largest write. Release 0.6.0 knows no parts.</summary>
    public int MaxWriteBytes => HasCurrentVersion ? PartFormat.MaxBytes : Link.Settings.MaxEntrySize;

    /// <summary>The member has stopped for good, or is about to. So nobody may wait for its queue to change.</summary>
    public bool HasStopped => _isClosed || Link.Gate is { Ended: true } or { Finished.IsCancellationRequested: true };

    /// <summary>That of the member's newest instance. It may lag behind the leader's.</summary>
    public StoredQueue Queue => Machine!.Queue;

    private RaftDatabase? Machine => Link.OnDisk as RaftDatabase;

    public static string NameOf(RaftStream stream) => stream.Definition.Name ?? stream.Id.ToString();

    /// <summary>A state that has every write which was acknowledged before this call, on any node.</summary>
    /// <param name="call">The call that waits.</param>
    /// <param name="signature">The <see cref="OwnFunctions.Signature"/> of the functions that its queries call.</param>
    /// <param name="isForDraft">The caller is going to begin a draft on it.</param>
    /// <exception cref="QueryFailedException">This member cannot serve reads now.</exception>
    public async ValueTask<ClientView> OpenViewAsync(Call call, string signature = "", bool isForDraft = false)
    {
        while (true)
        {
            // If these are still open after the barrier, it is their store that has passed it.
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

            // A member that restarts refuses at once.
            if (call.IsOver || (failed is not null && (!failed.CanRetry || call.Elapsed > Link.Settings.ElectionTimeoutMax)))
            {
                throw failed is null
                    ? Failures.ReadEnded("this node's replica is being replaced or checkpointed")
                    : new QueryFailedException(failed);
            }

            await call.PauseAsync(Pause).ConfigureAwait(false);
        }
    }

    /// <summary>Unless it fails, this member has then applied every write which was acknowledged before this call, on any node.</summary>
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

    /// <summary>Whether a write is too large for one entry, and so has to be a commit in parts.</summary>
    /// <exception cref="ProposalFailedException">It exceeds <see cref="MaxWriteBytes"/>.</exception>
    public bool NeedsParts(WriteRequest write)
    {
        int maxEntryBytes = Link.Settings.MaxEntrySize - WriteRequest.EnvelopeBytes;
        if (WriteFormat.MostBytesOf(write) <= maxEntryBytes)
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

    /// <summary>Sends a write outside of a transaction, again after each turn that has blocked it.</summary>
    /// <returns>An outcome that is not <see cref="Verdict.Blocked"/>.</returns>
    public async ValueTask<Outcome> WriteAsync(WriteRequest write, Call call)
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

    /// <summary>Once the request is sent, the token no longer counts: a cancelled write is always one that was not applied.</summary>
    /// <exception cref="ProposalFailedException">It is certainly not applied.</exception>
    /// <exception cref="DbOutcomeUnknownException">A write may be applied.</exception>
    public async ValueTask<Outcome> SendAsync(Request request, Call call)
    {
        call.Token.ThrowIfCancellationRequested();

        // Waiting for its turn may have used the call's time, and a write with too little would end with an unknown outcome.
        ProposalAnswer answer = await call.AwaitAsync(Propose(request, call.Limit), CancellationToken.None).ConfigureAwait(false);
        try
        {
            Outcome outcome = Decode(answer);
            if (request is WriteRequest && outcome.Verdict == Verdict.Done)
            {
                _ = SentCommands.Note(Task.FromResult(true));
            }

            return outcome;
        }
        catch (CommandRejectedException e) when (Outcome.In(e) is { } failed)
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

    /// <summary>Does not wait. If the request is lost, the next renewal or an eviction makes up for it.</summary>
    public void Post(LockAction action, Turn turn) => _ = Propose(new LockRequest(action, turn), Link.Settings.ClientTimeout);

    /// <summary>Waits until the ticket is the head of this member's queue, or has left it. It evicts a head that is silent.</summary>
    /// <param name="ticket">The ticket.</param>
    /// <param name="version">A version of the queue that has it.</param>
    /// <param name="call">The call that waits.</param>
    public async ValueTask WaitForTurnAsync(long ticket, long version, Call call)
    {
        (Turn Head, TimeSpan Since)? seen = null;
        while (true)
        {
            StoredQueue.Publication published = Queue.Published;
            (WriteQueue queue, Turn head) = (published.Queue, published.Queue.Head);
            if (queue.Version >= version && (head.Ticket == ticket || !queue.Has(ticket)))
            {
                return;
            }

            if (seen?.Head != head || queue.Version < version)
            {
                seen = (head, call.Elapsed);
            }
            else if (call.Elapsed - seen.Value.Since >= WriteLock.PatienceWith(head, Link.Settings))
            {
                Post(LockAction.Evict, head);
                seen = null;
            }

            ThrowIfStopped();
            if (call.IsOver)
            {
                throw Failures.Locked(call);
            }

            Task changed = queue.Version < version ? published.Replaced.Task : published.HeadChanged.Task;
            await call.WaitAsync(changed, WriteLock.RenewalInterval(Link.Settings) / 2).ConfigureAwait(false);
        }
    }

    /// <summary>Ends this node's turn and admits no other, because the member is about to stop.</summary>
    public Task CloseAsync()
    {
        _isClosed = true;
        return Lock.LeaveBeforeStopAsync();
    }

    /// <exception cref="ProposalFailedException">It <see cref="HasStopped"/>.</exception>
    public void ThrowIfStopped()
    {
        if (HasStopped)
        {
            throw new ProposalFailedException(new ProposalRefused(RefusalCode.Stopping, RequestGate.Closed.Reason));
        }
    }

    /// <exception cref="ProposalFailedException">The answer has no result.</exception>
    public Outcome Decode(ProposalAnswer answer) => Outcome.Decode(TypedAnswers.ResultOf<byte[]>(_codec, answer));

    /// <summary>Unlike the methods of RaftStream, this never continues the application's code on a thread of consensus.</summary>
    public Task<ProposalAnswer> Propose(Request request, TimeSpan limit)
    {
        byte[] bytes = request.Encode();
        if (bytes.Length > Link.Settings.MaxEntrySize
            || (bytes = _codec.EncodeCommand(bytes, Declared<byte[]>.Shape)).Length > Link.Settings.MaxEntrySize)
        {
            throw Failures.TooLarge(bytes.Length, Link.Settings.MaxEntrySize);
        }

        LocalProposal proposal = new(bytes, ProposeOptions.Default) { Deadline = _stream.Clock.Now + limit };
        Link.Gate.Submit(proposal);
        return proposal.Task;
    }

    private ValueTask<ReadAnswer> BarrierAsync(Call call)
    {
        call.Token.ThrowIfCancellationRequested();
        return call.AwaitAsync(SubmitBarrier(call.Left, call.Token), call.Token);
    }
}
