using System.Diagnostics;
using RaftActors.EntityFrameworkCore.Writes;
using RaftActors.Sqlite.Clients;
using RaftActors.Threads;

namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>
/// The time for which a ticket of this node is the head of the <see cref="WriteQueue"/>. Meanwhile the replicated state is the first state
/// of its <see cref="Draft"/> plus the acknowledged commits.
/// </summary>
/// <remarks>
/// One writer at a time uses it, but any thread may end it. Safety depends on no clock: a write with its ticket is refused once the ticket
/// has been evicted, and <see cref="TurnBarriers"/> keep transactions from reading the draft of such a ticket.
/// </remarks>
internal sealed class NodeTurn
{
    /// <summary>How long it admits further transactions while other nodes wait, and how long it waits for one while they do not.</summary>
    public static readonly TimeSpan Length = TimeSpan.FromMilliseconds(20);

    private readonly Lock _gate = new();
    private readonly TaskCompletionSource _ended = new();
    private readonly TurnBarriers _barriers;
    private readonly long _ticket = Random.Shared.NextInt64(1, long.MaxValue);

    // The ticket of this node's previous turn, if that was in use a moment before this one was asked for.
    private readonly long? _recentTicket;

    // The version of the queue that the ticket has joined, once the join is answered.
    private long _joinedVersion = long.MaxValue;

    // When its first transaction has got the draft. Over a long link, the barrier before that would use up the whole Length.
    private long? _beganAt;

    private PartSender? _parts;
    private volatile bool _hasLeftWithCommit;

    // The gate guards these.
    private volatile bool _hasEnded;
    private volatile LockHold? _holder;

    /// <param name="client">The database.</param>
    /// <param name="recent">This node's previous turn, if that was in use a moment ago.</param>
    public NodeTurn(DatabaseClient client, NodeTurn? recent)
    {
        Client = client;
        _recentTicket = recent?._ticket;
        _barriers = new(client);
        Draft = new(client);
    }

    public DatabaseClient Client { get; }

    public TurnDraft Draft { get; }

    /// <summary>Why the lock was not granted, so that its one transaction can only read; null if it was.</summary>
    public ProposalFailedException? Refusal { get; private init; }

    /// <summary>Null unless it has ended against the will of its holder.</summary>
    public string? WhyLost { get; private set; }

    /// <summary>Null between two transactions.</summary>
    public LockHold? Holder => _holder;

    /// <summary>The timestamp at which its last holder has left.</summary>
    public long ReleasedAt { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); }

    public Task Ended => _ended.Task;

    /// <summary>False once it has ended, or this node has learned that it was lost.</summary>
    public bool IsHeld => !_hasEnded && !_hasLeftWithCommit && Refusal is null;

    /// <summary>Another node waits for the lock, or a write outside of a transaction does.</summary>
    public bool IsAwaited => Client.Queue.Published.Queue.Turns.Length > 1;

    /// <summary>This member has applied the ticket's removal from the queue.</summary>
    public bool IsOutOfQueue => Client.Queue.Published.Queue is var queue && queue.Version >= _joinedVersion && !queue.Has(_ticket);

    /// <summary>It has followed closely on another turn of this node, so more transactions are likely to come soon.</summary>
    public bool FollowsOwnTurn => _recentTicket is not null;

    /// <summary>For one transaction on a stream that takes no writes.</summary>
    public static NodeTurn WithoutLock(DatabaseClient client, ProposalFailedException refusal) => new(client, null) { Refusal = refusal };

    /// <summary>Waits until its ticket is the head. If that fails, it has ended.</summary>
    public async ValueTask JoinAsync(Call call)
    {
        try
        {
            while (!await TryJoinAsync(call).ConfigureAwait(false))
            {
                // It was evicted before it noticed its turn.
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

    /// <summary>Whether it goes on after its present transaction.</summary>
    /// <param name="hasFollowers">Other writers of this node are waiting.</param>
    public bool MayContinue(bool hasFollowers)
    {
        if (!IsHeld)
        {
            return false;
        }

        if (IsAwaited)
        {
            // It has not begun if its first transaction has failed before it got the draft.
            return hasFollowers && _beganAt is { } began && Stopwatch.GetElapsedTime(began) < Length;
        }

        // A turn that lingers costs the writer of another node a round of consensus. So it does that only while this node writes alone.
        return hasFollowers || _recentTicket == Client.Queue.Published.PreviousHead;
    }

    /// <summary>Makes sure that the draft has every write which was acknowledged before a transaction arrived, or ends the turn.</summary>
    /// <param name="signature">The <see cref="OwnFunctions.Signature"/> of the transaction's connection.</param>
    /// <param name="arrival">The transaction's number among the <see cref="WriteLock.Arrivals"/>.</param>
    /// <param name="call">The call that waits.</param>
    /// <exception cref="QueryFailedException">This member cannot serve reads now.</exception>
    public async ValueTask PrepareDraftAsync(string signature, long arrival, Call call)
    {
        bool hasDraft = Draft.Serves(signature);
        if (!hasDraft || !_barriers.IsConfirmed(arrival))
        {
            long? passed = hasDraft ? await _barriers.PassAsync(arrival, call).ConfigureAwait(false) : null;
            _barriers.Confirm(passed ?? await ReplaceDraftAsync(signature, call).ConfigureAwait(false));
        }

        // If the member has restarted since the barrier, this may be an older queue. But then the draft is closed, and is not lent.
        if (Refusal is null && Client.Queue.Published.Queue.Head.Ticket != _ticket)
        {
            End(Failures.Evicted);
            return;
        }

        _barriers.BeginAhead(arrival, call);
    }

    /// <summary>Makes a migration or the start-up lock its holder. False if it has ended.</summary>
    public bool TryAdmit(LockHold hold)
    {
        lock (_gate)
        {
            _holder = _hasEnded ? null : hold;
            return !_hasEnded;
        }
    }

    /// <summary>Lends a transaction the draft, and makes it the holder, unless a migration is. Null if either has ended.</summary>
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

    /// <summary>Sends a write with its ticket, in parts if it is large.</summary>
    /// <param name="write">The write.</param>
    /// <param name="onProgress">Called after each part of a large commit.</param>
    /// <param name="call">The call that waits.</param>
    /// <exception cref="Microsoft.Data.Sqlite.SqliteException">The lock is lost, and nothing was written.</exception>
    public async ValueTask<Outcome> WriteAsync(WriteRequest write, Action onProgress, Call call)
    {
        if (Refusal is not null)
        {
            throw Refusal;
        }

        if (write.Draft is not null && Client.NeedsParts(write))
        {
            _parts ??= new(Client, _ticket);
            Upload upload = await _parts.SendAsync(write.Steps, onProgress, call).ConfigureAwait(false) ?? throw Failures.LockLost(WhyLost);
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

    public void Renew() => Client.Post(LockAction.Renew, new(_ticket));

    /// <summary>Its holder leaves.</summary>
    /// <param name="continues">False ends the turn.</param>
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

    /// <summary>Gives up the ticket and the draft, and admits this node's next writer. Further calls do nothing.</summary>
    /// <param name="whyLost">Completes "the transaction was rolled back:", if the holder has not asked for it.</param>
    public void End(string? whyLost = null) => EndIf(static _ => true, whyLost);

    /// <summary>Like <see cref="End"/>, unless another holder has come since the caller has looked.</summary>
    public void EndIfHolderIs(LockHold? holder, string? whyLost) => EndIf(current => current == holder, whyLost);

    /// <summary>Ends it, and waits a short time for its ticket to leave the queue, while the member can still send that.</summary>
    public Task LeaveBeforeStopAsync()
    {
        End(Failures.Stopped);
        return IsOutOfQueue
            ? Task.CompletedTask
            : Client.Propose(new LockRequest(LockAction.Leave, new(_ticket)), Client.Link.Settings.ElectionTimeoutMin);
    }

    private async ValueTask<bool> TryJoinAsync(Call call)
    {
        Client.ThrowIfStopped();
        Outcome joined = await Client.SendAsync(new LockRequest(LockAction.Join, new(_ticket)), call).ConfigureAwait(false);
        if (joined.Verdict == Verdict.Blocked)
        {
            await Client.WaitForTurnAsync(_ticket, joined.Version, call).ConfigureAwait(false);
        }

        // The answer counts only until this member has applied the join.
        _joinedVersion = joined.Version;
        WriteQueue queue = Client.Queue.Published.Queue;
        return (joined.Verdict == Verdict.Done && queue.Version < joined.Version) || queue.Head.Ticket == _ticket;
    }

    private async ValueTask<Outcome> SendAsync(WriteRequest write, Call call)
    {
        try
        {
            return await Client.SendAsync(write, call).ConfigureAwait(false);
        }
        catch (DbOutcomeUnknownException)
        {
            // It may still be applied, at any time before the ticket leaves. So not even a migration may go on with that ticket.
            End("the outcome of an earlier commit of its migration is unknown");
            throw;
        }
    }

    /// <summary>Returns the <see cref="WriteLock.Arrivals"/> from before the barrier of the new draft.</summary>
    private async ValueTask<long> ReplaceDraftAsync(string signature, Call call)
    {
        long arrivals = Client.Lock.Arrivals;
        await Draft.ReplaceAsync(signature, isUnderLock: Refusal is null, call).ConfigureAwait(false);
        return arrivals;
    }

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
