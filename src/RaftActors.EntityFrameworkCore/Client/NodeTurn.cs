using System.Diagnostics;
using RaftActors.EntityFrameworkCore.Writes;
using RaftActors.Sqlite.Clients;
using RaftActors.Threads;

namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>
/// One period in which this node holds the write lock, because its ticket (a random ID) is the head of the replicated
/// <see cref="WriteQueue"/>. The node's transactions run one after another within it. Meanwhile the replicated state is the first state of
/// the turn's <see cref="Draft"/>, a private copy of the database, plus the turn's acknowledged commits.
/// </summary>
/// <remarks>
/// One writer at a time uses it, but any thread may end it. Safety depends on no clock: a write with its ticket is refused once the ticket
/// has been evicted, and <see cref="TurnBarriers"/> keep transactions from reading the draft of such a ticket.
/// </remarks>
internal sealed class NodeTurn
{
    /// <summary>
    /// How long a node that has the write lock admits further transactions of its own while other nodes wait for that lock. It is also how
    /// long the node keeps an unused lock for a next transaction while nobody waits.
    /// </summary>
    public static readonly TimeSpan TimeSlice = TimeSpan.FromMilliseconds(20);

    /// <summary>
    /// Guards changes of <see cref="_hasEnded"/> and <see cref="_holder"/>, so that no writer is admitted after the node has given up the
    /// write lock.
    /// </summary>
    private readonly Lock _gate = new();

    /// <summary>
    /// Completed when the turn (this node's period with the write lock) ends. That stops its <see cref="TurnKeeper"/>, the thread that
    /// renews the lock.
    /// </summary>
    private readonly TaskCompletionSource _ended = new();

    /// <summary>
    /// Tracks which waiting transactions still need a read barrier before they may read the turn's private copy of the database. That copy
    /// is stale if the node has lost the write lock without knowing.
    /// </summary>
    private readonly TurnBarriers _barriers;

    /// <summary>
    /// The random ID under which this turn waits in the write lock's replicated queue. Its writes carry it, and are applied only while it
    /// is the head of that queue. It is never 0, which stands for all writes outside of transactions.
    /// </summary>
    private readonly long _ticket = Random.Shared.NextInt64(1, long.MaxValue);

    /// <summary>
    /// The ticket (the ID in the write lock's queue) of this node's previous turn, if that was in use less than a <see cref="TimeSlice"/>
    /// before this one was created; otherwise null. If no other turn came between the two, the node is writing alone, and may keep the lock
    /// between its transactions.
    /// </summary>
    private readonly long? _recentTicket;

    /// <summary>
    /// The version of the write lock's queue right after this turn's ticket has joined it; the maximum until the join is answered. It tells
    /// an eviction from a lag: a local queue with a lower version lacks the ticket only because the member is behind.
    /// </summary>
    private long _joinedVersion = long.MaxValue;

    /// <summary>
    /// The <see cref="Stopwatch"/> timestamp at which the turn's first transaction could begin; null until then. The
    /// <see cref="TimeSlice"/>, for which the node may keep other nodes waiting, runs from here, because over a slow link the read barrier
    /// before that would use all of it.
    /// </summary>
    private long? _beganAt;

    /// <summary>Sends this turn's commits that are too large for one log entry; null until the first of them.</summary>
    private PartSender? _parts;

    /// <summary>
    /// True once an acknowledged commit has also released the write lock, by removing this turn's ticket from the lock's queue. The turn
    /// then holds no lock, and needs no separate request to leave.
    /// </summary>
    private volatile bool _hasLeftWithCommit;

    /// <summary>
    /// True once the turn (this node's period with the write lock) has ended, for whatever reason; it then admits no writer. Set under
    /// <see cref="_gate"/>.
    /// </summary>
    private volatile bool _hasEnded;

    /// <summary>
    /// The transaction, migration or start-up code that is using this node's write lock; null between writers. Set under
    /// <see cref="_gate"/>.
    /// </summary>
    private volatile LockHold? _holder;

    /// <summary>
    /// Creates a turn, one period of this node with the write lock, and draws its ticket, a random ID for the lock's queue. It holds the
    /// lock only after <see cref="JoinAsync"/>.
    /// </summary>
    /// <param name="client">The client of the database to lock.</param>
    /// <param name="recent">
    /// This node's previous turn, if that was in use a moment ago. It shows that more transactions are likely to follow.
    /// </param>
    public NodeTurn(DatabaseClient client, NodeTurn? recent)
    {
        Client = client;
        _recentTicket = recent?._ticket;
        _barriers = new(client);
        Draft = new(client);
    }

    public DatabaseClient Client { get; }

    /// <summary>The private copy of the database that the turn lends to one transaction after another.</summary>
    public TurnDraft Draft { get; }

    /// <summary>
    /// Why the stream did not grant the write lock: it is read-only, or a disk is full. Null if it did. A turn with a refusal serves one
    /// transaction that can only read: its commit throws this exception.
    /// </summary>
    public ProposalFailedException? Refusal { get; private init; }

    /// <summary>
    /// Why this node has lost the write lock against the will of its holder, as by an eviction, for the transaction's error; null while it
    /// has the lock, and after a normal end.
    /// </summary>
    public string? WhyLost { get; private set; }

    /// <summary>The transaction, migration or start-up code that is using this node's write lock; null between two transactions.</summary>
    public LockHold? Holder => _holder;

    /// <summary>
    /// The <see cref="Stopwatch"/> timestamp at which the last holder left the turn or, before that, at which the turn got the lock. It
    /// shows how long the node has held the write lock without using it, which it may do only briefly.
    /// </summary>
    public long ReleasedAt { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); }

    /// <summary>Completes when the turn has ended: this node has given up the write lock, or has noticed its loss.</summary>
    public Task Ended => _ended.Task;

    /// <summary>
    /// True while the turn holds the write lock, as far as this node knows: it may have been evicted without knowing yet. False once it has
    /// ended or left the queue with a commit, and if the lock was refused.
    /// </summary>
    public bool IsHeld => !_hasEnded && !_hasLeftWithCommit && Refusal is null;

    /// <summary>
    /// True if others wait for the write lock behind its holder, according to the local member's queue: another node, or writes outside of
    /// transactions. This node's own waiting writers do not count.
    /// </summary>
    public bool IsContended => Client.Queue.Published.Queue.Turns.Length > 1;

    /// <summary>
    /// True if this turn is known to have left the write lock's queue, by eviction or on its own: the local member has applied the join of
    /// its ticket, and then its removal.
    /// </summary>
    public bool IsOutOfQueue => Client.Queue.Published.Queue is var queue && queue.Version >= _joinedVersion && !queue.Has(_ticket);

    /// <summary>
    /// True if this turn has followed closely on another turn of this node. More transactions are then likely to come soon, so the node may
    /// keep the write lock for a moment after each.
    /// </summary>
    public bool FollowsOwnTurn => _recentTicket is not null;

    /// <summary>
    /// Creates a turn that holds no lock, for one transaction on a stream that takes no writes. That transaction can read, and gets the
    /// refusal if it commits a write.
    /// </summary>
    public static NodeTurn WithoutLock(DatabaseClient client, ProposalFailedException refusal) => new(client, null) { Refusal = refusal };

    /// <summary>
    /// Acquires the write lock: adds this turn's ticket (its random ID) to the replicated queue, and waits until it is the head. Then
    /// starts the <see cref="TurnKeeper"/>, which renews it. If this throws, the turn has ended.
    /// </summary>
    public async ValueTask JoinAsync(CallContext call)
    {
        try
        {
            while (!await TryJoinAsync(call).ConfigureAwait(false))
            {
                // The ticket was evicted before this node noticed that it was the head, so it joins again.
            }

            ReleasedAt = Stopwatch.GetTimestamp();
            _ = OwnThread.Run(new TurnKeeper(this).Run);
        }
        catch
        {
            End();
            throw;
        }
    }

    /// <summary>
    /// True if the node should keep the write lock after the current transaction. While other nodes or writes outside of transactions wait,
    /// it does so only for its own queued transactions, and for one <see cref="TimeSlice"/>. Otherwise it does so for those, or if this
    /// node also had the lock just before this turn, and so seems to be the only writer. False if it no longer has the lock.
    /// </summary>
    /// <param name="hasLocalWaiters">True if other writers of this node are waiting.</param>
    public bool MayContinue(bool hasLocalWaiters)
    {
        if (!IsHeld)
        {
            return false;
        }

        if (IsContended)
        {
            // The time slice has not begun if the first transaction has failed before it got the draft.
            return hasLocalWaiters && _beganAt is { } began && Stopwatch.GetElapsedTime(began) < TimeSlice;
        }

        // A turn that lingers costs the writer of another node a round of consensus. So it does that only while this node writes alone.
        return hasLocalWaiters || _recentTicket == Client.Queue.Published.PreviousHead;
    }

    /// <summary>
    /// Makes sure that the draft (the turn's private copy of the database) has every write which was acknowledged before a transaction
    /// arrived. It passes a read barrier or opens a new draft if needed, and ends the turn if the local member's queue then shows that this
    /// node has lost the write lock.
    /// </summary>
    /// <param name="signature">The key of the connection's user-defined SQL functions (<see cref="OwnFunctions.Signature"/>).</param>
    /// <param name="arrival">The transaction's number among the <see cref="WriteLock.Arrivals"/>.</param>
    /// <param name="call">The call that waits.</param>
    /// <exception cref="QueryFailedException">This member cannot serve reads now.</exception>
    public async ValueTask PrepareDraftAsync(string signature, long arrival, CallContext call)
    {
        bool hasDraft = Draft.Serves(signature);
        if (!hasDraft || !_barriers.IsConfirmed(arrival))
        {
            long? confirmed = hasDraft ? await _barriers.PassAsync(arrival, call).ConfigureAwait(false) : null;
            confirmed ??= await ReplaceDraftAsync(signature, call).ConfigureAwait(false);
            _barriers.Confirm(confirmed.Value);
        }

        // If the member has restarted since the barrier, this may be an older queue. But then the draft is closed, and is not lent.
        if (Refusal is null && Client.Queue.Published.Queue.Head.Ticket != _ticket)
        {
            End(Failures.Evicted);
            return;
        }

        _barriers.PrefetchBarrier(arrival, call);
    }

    /// <summary>
    /// Makes a migration or the start-up lock the holder of the write lock that this node has got. Returns false if the node has lost or
    /// given up that lock meanwhile.
    /// </summary>
    public bool TryAdmit(LockHold hold)
    {
        lock (_gate)
        {
            _holder = _hasEnded ? null : hold;
            return !_hasEnded;
        }
    }

    /// <summary>
    /// Lends a transaction the draft (the private copy of the database), and makes it the holder of this node's write lock, unless a
    /// migration is the holder. Returns null if the turn has ended, or has no usable draft.
    /// </summary>
    public TurnDraft.OpenDraft? TryAdmitWithDraft(LockHold hold)
    {
        lock (_gate)
        {
            if (_hasEnded || Draft.TryLend(hold.Owner) is not { } lent)
            {
                return null;
            }

            _beganAt ??= Stopwatch.GetTimestamp();
            _holder ??= hold;
            return lent;
        }
    }

    /// <summary>
    /// Proposes a write with the turn's ticket, so that members apply it only while this turn has the write lock, and waits for its
    /// outcome. A commit that is too large for one log entry is first sent in parts. A turn that was refused the lock throws that refusal.
    /// </summary>
    /// <param name="write">The write. Its ticket is set here.</param>
    /// <param name="onProgress">Called after each part of a large commit.</param>
    /// <param name="call">The call that waits.</param>
    /// <exception cref="Microsoft.Data.Sqlite.SqliteException">The lock is lost, and nothing was written.</exception>
    public async ValueTask<Outcome> WriteAsync(WriteRequest write, Action onProgress, CallContext call)
    {
        if (Refusal is not null)
        {
            throw Refusal;
        }

        if (write.Draft is not null && Client.NeedsParts(write))
        {
            _parts ??= new(Client, _ticket);
            Upload? upload = await _parts.SendAsync(write.Steps, onProgress, call).ConfigureAwait(false);
            if (upload is null)
            {
                throw Failures.LockLost(WhyLost);
            }

            write = write with { Steps = [], Upload = upload };

            // Reading the parts takes the members about as long as storing them.
            call = call.Restart(call.Limit + call.Elapsed);
        }

        long arrivals = Client.Lock.Arrivals;
        Outcome outcome = await SendAsync(write with { Ticket = _ticket }, call).ConfigureAwait(false);
        if (outcome.Verdict == Verdict.Done)
        {
            // The members have found the ticket at the head, which is as good as a barrier.
            _barriers.Confirm(arrivals);
            _hasLeftWithCommit = !write.KeepsLock;
        }

        return outcome.Verdict == Verdict.Blocked ? throw Failures.LockLost(WhyLost) : outcome;
    }

    /// <summary>
    /// Proposes a renewal of this turn's place in the write lock's queue, which shows waiters that this node is alive, so that they do not
    /// evict it. It does not wait for the answer.
    /// </summary>
    public void Renew() => Client.Post(LockAction.Renew, new(_ticket));

    /// <summary>
    /// Called when a transaction or other writer has finished with the write lock: records the time, and either keeps the lock for this
    /// node's next writer or gives it up.
    /// </summary>
    /// <param name="continues">True keeps the lock for this node's next transaction; false ends the turn.</param>
    public void Release(bool continues)
    {
        ReleasedAt = Stopwatch.GetTimestamp();
        if (!continues)
        {
            End();
        }

        lock (_gate)
        {
            _holder = null;
        }
    }

    /// <summary>
    /// Ends the turn: gives up the write lock and the private copy of the database, and admits this node's next writer. Further calls do
    /// nothing.
    /// </summary>
    /// <param name="whyLost">
    /// Null for a normal end. Otherwise the reason for the holder, which completes "the transaction was rolled back:".
    /// </param>
    public void End(string? whyLost = null) => EndIf(static _ => true, whyLost);

    /// <summary>
    /// Gives up the write lock like <see cref="End"/>, but only if its holder is still the given one (null: nobody). So a decision about
    /// one holder never hits a writer that was admitted since.
    /// </summary>
    public void EndIfHolderIs(LockHold? holder, string? whyLost) => EndIf(current => current == holder, whyLost);

    /// <summary>
    /// Gives up the write lock because the member is about to stop. The task waits a short time until this turn has left the lock's queue,
    /// while the member can still send that request. Other nodes then need not wait to evict it.
    /// </summary>
    public Task LeaveBeforeStopAsync()
    {
        End(Failures.Stopped);
        return IsOutOfQueue
            ? Task.CompletedTask
            : Client.Propose(new LockRequest(LockAction.Leave, new(_ticket)), Client.Link.Settings.ElectionTimeoutMin);
    }

    /// <summary>
    /// Proposes to add this turn's ticket (its random ID) to the write lock's queue, and waits until it is the head. Returns true if it
    /// then has the lock, and false if it was evicted before this node noticed.
    /// </summary>
    private async ValueTask<bool> TryJoinAsync(CallContext call)
    {
        Client.ThrowIfStopped();
        Outcome joined = await Client.SendAsync(new LockRequest(LockAction.Join, new(_ticket)), call).ConfigureAwait(false);
        if (joined.Verdict == Verdict.Blocked)
        {
            await Client.WaitForTurnAsync(_ticket, joined.Version, call).ConfigureAwait(false);
        }

        _joinedVersion = joined.Version;
        WriteQueue queue = Client.Queue.Published.Queue;

        // The leader's answer counts only until this member has applied the join. From then on the local queue is newer.
        bool isHeadByAnswer = joined.Verdict == Verdict.Done && queue.Version < joined.Version;
        return isHeadByAnswer || queue.Head.Ticket == _ticket;
    }

    /// <summary>
    /// Proposes a write and waits for its outcome. If the outcome is unknown, this node gives up the write lock, because nobody knows which
    /// state a next transaction should see.
    /// </summary>
    private async ValueTask<Outcome> SendAsync(WriteRequest write, CallContext call)
    {
        try
        {
            return await Client.SendAsync(write, call).ConfigureAwait(false);
        }
        catch (DbOutcomeUnknownException)
        {
            // The write may still be applied, at any time before the ticket leaves. So not even a migration may keep that ticket.
            End("the outcome of an earlier commit of its migration is unknown");
            throw;
        }
    }

    /// <summary>
    /// Passes a read barrier, and opens a new draft (a private copy of the database) of the state after it. Returns the
    /// <see cref="WriteLock.Arrivals"/> from before the barrier: the transactions that were numbered up to that were already waiting, and
    /// need no barrier of their own.
    /// </summary>
    private async ValueTask<long> ReplaceDraftAsync(string signature, CallContext call)
    {
        long arrivals = Client.Lock.Arrivals;
        await Draft.ReplaceAsync(signature, isUnderLock: Refusal is null, call).ConfigureAwait(false);
        return arrivals;
    }

    /// <summary>
    /// Ends the turn, unless it has ended or its holder fails the predicate. It asks to leave the write lock's queue unless a commit has
    /// done that or the lock was refused, closes the private copy of the database, and admits the node's next writer. Any thread may call
    /// it.
    /// </summary>
    private void EndIf(Func<LockHold?, bool> isHolder, string? whyLost)
    {
        LockHold? holder;
        lock (_gate)
        {
            if (_hasEnded || !isHolder(_holder))
            {
                return;
            }

            WhyLost = whyLost;
            _hasEnded = true;
            holder = _holder;
        }

        if (!_hasLeftWithCommit && Refusal is null)
        {
            Client.Post(LockAction.Leave, new(_ticket));
        }

        // Only a migration can end its turn on purpose while a transaction is open.
        Draft.Close(whyLost ?? "it has outlasted its migration");
        _ended.SetResult();
        holder?.OnTurnEnded();
    }
}
