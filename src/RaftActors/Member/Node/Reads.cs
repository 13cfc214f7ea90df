using RaftActors.Features.Migrations;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members.FsmCaller;
using RaftActors.Internal.Members.Node.Apply;
using RaftActors.Internal.Members.Node.Health;
using RaftActors.Internal.Members.Replicator;

namespace RaftActors.Internal.Members.Node;

/// <summary>
/// Serves clients' reads. A linearizable read first gets a read index from the core, which all reads of a batch share, and then goes to the
/// state machine. A read changes nothing, so it is retried until its deadline. Runs in the node's actor.
/// </summary>
internal sealed class Reads(
    INode node, MemberHealth health, Applying applying, MachineMailbox stateMachine, BlockedMember blocked, BlockedPeers peers)
{
    /// <summary>The reads that need a read index, and will share the request for one at the next <see cref="Flush"/>.</summary>
    private readonly List<PendingRead> _arrived = [];

    /// <summary>The reads whose request for a read index was refused or lost. They wait here for the next <see cref="Retry"/>.</summary>
    private readonly List<PendingRead> _failed = [];

    /// <summary>
    /// The batches for which the core has been asked for a read index and has not answered, by the ticket of that request.
    /// </summary>
    private readonly Dictionary<long, ReadBatch> _awaitingIndex = [];

    /// <summary>
    /// The reads that have their read index, but are held back by a slow query or a migration. They wait here because they would pile up in
    /// the mailbox of a state machine that hangs.
    /// </summary>
    private readonly List<(LogIndex Index, PendingRead Read)> _held = [];

    /// <summary>
    /// The number of the latest request for a read index. The core's answer repeats this ticket, which identifies the batch of reads.
    /// </summary>
    private long _lastTicket;

    /// <summary>
    /// True if reads were held back because the state is being migrated to a new version. They have to be retried when that ends.
    /// </summary>
    private bool _awaitsMigration;

    /// <summary>How many reads this class holds, at any stage before the state machine gets them. For the member's status.</summary>
    public int Count => _arrived.Count + _failed.Count + _held.Count + _awaitingIndex.Values.Sum(static c => c.Reads.Length);

    /// <summary>True if reads are waiting for the next <see cref="Flush"/> to request their read index.</summary>
    public bool HasArrived => _arrived.Count > 0;

    /// <summary>
    /// Accepts a new read. It is refused if this member cannot serve it, for example because its state machine has failed or it lacks
    /// entries. A stale read goes straight to the state machine, and a lease read on a leader with leases requests its read index at once.
    /// Any other waits for the next <see cref="Flush"/>, to share one request with its batch.
    /// </summary>
    public void Take(PendingRead read)
    {
        if (applying is { Failure: { } rebuild, FailureHealth: StreamHealth.CatchingUp })
        {
            // The state is being rebuilt. That ends by itself, so the refusal is not final: after two final ones, a client gives up.
            read.Answer(new ReadFailed(rebuild, node.Core.Leader, CanRetry: true));
        }
        else if (applying.Failure is { } failure)
        {
            read.Abandon(failure, RefusalCode.StateMachineFailed);
        }
        else if (read is { Consistency: ReadConsistency.Stale, IsBarrier: false } && node.Link.Status.Veto is { } veto)
        {
            read.Answer(new ReadFailed(veto.Reason, NodeId.None, CanRetry: true));
        }
        else if (read is { Consistency: ReadConsistency.Stale, IsBarrier: false } && health.WhyOutdated is { } outdated)
        {
            read.Answer(new ReadFailed(outdated, node.Core.Leader, CanRetry: true));
        }
        else if (read.Consistency == ReadConsistency.Stale)
        {
            SendToStateMachine(LogIndex.Zero, [read]);
        }
        else if ((health.WhyItLacksEntries ?? health.WhyNotDeployed) is { } why)
        {
            read.Answer(new ReadFailed(why, node.Core.Leader, CanRetry: true));
        }
        else if (read.Consistency == ReadConsistency.Lease && node.Core.Role == Role.Leader && node.Link.Settings.LeaseReads)
        {
            // While the lease holds, the core answers within this step. Otherwise the read waits for a quorum like any other.
            RequestReadIndex([read], isLease: true);
        }
        else
        {
            _arrived.Add(read);
        }
    }

    /// <summary>
    /// Requests one read index for all unanswered reads that have arrived, so that they share one confirmation by the quorum.
    /// </summary>
    public void Flush()
    {
        if (_arrived.Count == 0)
        {
            return;
        }

        PendingRead[] reads = [.. _arrived.Where(static r => !r.IsAnswered)];
        _arrived.Clear();
        if (reads.Length > 0)
        {
            RequestReadIndex(reads, isLease: false);
        }
    }

    /// <summary>
    /// Sends a batch of reads to the state machine, now that the core has confirmed their read index. Deadlines that an earlier failure has
    /// shortened are restored. A batch that was given up meanwhile is ignored.
    /// </summary>
    public void OnReady(Effect.ReadReady ready)
    {
        if (!_awaitingIndex.Remove(ready.Ticket, out ReadBatch? batch))
        {
            return;
        }

        foreach (PendingRead read in batch.Reads)
        {
            read.RestoreDeadline();
        }

        SendToStateMachine(ready.Index, batch.Reads);
    }

    /// <summary>
    /// Queues a batch of reads for a retry, because the core could not get their read index. Each read remembers the reason and the leader,
    /// for its answer in case it times out.
    /// </summary>
    public void OnRefused(Effect.ReadRefused refused)
    {
        if (!_awaitingIndex.Remove(refused.Ticket, out ReadBatch? batch))
        {
            return;
        }

        foreach (PendingRead read in batch.Reads)
        {
            read.LastLeader = refused.Leader;
            read.LastReason = MembershipText.WhyNotFounded(node.Core, node.Link) ?? refused.Reason;
            QueueForRetry(read, batch.RequestedAt);
        }
    }

    /// <summary>
    /// Puts the failed reads back among those that have arrived, and retries the held ones. A request for a read index that is unanswered
    /// after <c>election-timeout-max</c> may have been lost, so its reads count as failed.
    /// </summary>
    public void Retry()
    {
        foreach ((long ticket, ReadBatch batch) in _awaitingIndex)
        {
            if (node.Now - batch.RequestedAt > node.Link.Settings.ElectionTimeoutMax)
            {
                _awaitingIndex.Remove(ticket);
                foreach (PendingRead read in batch.Reads)
                {
                    QueueForRetry(read, batch.RequestedAt);
                }
            }
        }

        _arrived.AddRange(_failed);
        _failed.Clear();
        RetryHeld();
    }

    /// <summary>
    /// Tries again to send each read that a slow query or a migration has held back to the state machine, with the read index that it
    /// already has. Those that still have to wait are held again.
    /// </summary>
    public void RetryHeld()
    {
        (LogIndex Index, PendingRead Read)[] held = [.. _held];
        _held.Clear();
        foreach ((LogIndex index, PendingRead read) in held)
        {
            SendToStateMachine(index, [read]);
        }
    }

    /// <summary>Retries the held reads if they were waiting for a migration, and that has ended.</summary>
    public void RetryAfterMigration()
    {
        if (_awaitsMigration && applying.Migration is { Attempt: null })
        {
            _awaitsMigration = false;
            RetryHeld();
        }
    }

    /// <summary>
    /// Asks the core for the log index that must be applied before these reads may run. The core answers with <see cref="OnReady"/> or
    /// <see cref="OnRefused"/>. With <paramref name="isLease"/>, a leader's lease may replace the round trip to a quorum.
    /// </summary>
    private void RequestReadIndex(PendingRead[] reads, bool isLease)
    {
        _lastTicket++;
        _awaitingIndex.Add(_lastTicket, new ReadBatch(reads, node.Now));
        node.Step(new RaftInput.ReadIndex(_lastTicket) { Lease = isLease });
    }

    /// <summary>
    /// Keeps a failed read for the next <see cref="Retry"/>. Its first failure limits its deadline to two election timeouts after the
    /// request for its read index, but leaves it at least one from now, since an election may only just have begun.
    /// </summary>
    private void QueueForRetry(PendingRead read, TimeSpan requestedAt)
    {
        if (!read.IsStalled)
        {
            read.IsStalled = true;
            TimeSpan afterOneElection = node.Now + node.Link.Settings.ElectionTimeoutMax;
            TimeSpan afterTwoElections = requestedAt + node.Link.Settings.LongestSilence;
            read.ShortenDeadline(afterTwoElections > afterOneElection ? afterTwoElections : afterOneElection);
        }

        _failed.Add(read);
    }

    /// <summary>
    /// Holds back the reads that must not start because of a slow query: all of them if this member is blocked, and otherwise those that
    /// repeat a query which blocks peers.
    /// </summary>
    /// <param name="index">The read index of the reads.</param>
    /// <param name="reads">The reads. Answered ones are dropped.</param>
    /// <param name="whyBlocked">Why this member is blocked; null if it is not.</param>
    /// <returns>The reads that may start.</returns>
    private PendingRead[] HoldBack(LogIndex index, PendingRead[] reads, string? whyBlocked)
    {
        List<PendingRead> free = [];
        foreach (PendingRead read in reads.Where(static read => !read.IsAnswered))
        {
            if ((whyBlocked ?? peers.WhyNot(read)) is { } why)
            {
                read.LastReason = why;
                read.IsRepetition = whyBlocked is null;
                _held.Add((index, read));
            }
            else
            {
                free.Add(read);
            }
        }

        return [.. free];
    }

    /// <summary>
    /// Serves reads while a migration to a new version occupies the state machine. If the state from before the migration is recent enough
    /// for their read index, and the migration has lasted a while, a stand-in answers: a second reader of that older state. Otherwise the
    /// reads are held back.
    /// </summary>
    private void ServeDuringMigration(OwnMigration migration, LogIndex index, PendingRead[] reads)
    {
        // Most migrations are over before a second connection or instance would be worth it.
        if (applying.StandIn is { } standIn && migration.IsReadableAt(index)
            && migration.AgeAt(node.Now) >= node.Link.Settings.ElectionTimeoutMin / 4)
        {
            standIn.Take(index, reads);
            return;
        }

        _awaitsMigration = true;
        _held.AddRange(reads.Where(static read => !read.IsAnswered).Select(read => (index, read)));
    }

    /// <summary>
    /// Sends reads to the state machine, which runs them once it has applied up to <paramref name="index"/>. A migration or a slow query
    /// may hold them back instead. If the state machine's actor has ended, they fail.
    /// </summary>
    private void SendToStateMachine(LogIndex index, PendingRead[] reads)
    {
        if (applying.Migration is { Attempt: not null } migration)
        {
            Array.ForEach(reads, static read => read.LastReason = "the query timed out while it was waiting for a migration");
            ServeDuringMigration(migration, index, reads);
            return;
        }

        foreach (PendingRead read in reads)
        {
            read.LastReason = "the query timed out while it was waiting for earlier commands or queries";
        }

        string? whyBlocked = blocked.Why;
        if (whyBlocked is not null || !peers.IsEmpty)
        {
            reads = HoldBack(index, reads, whyBlocked);
            if (reads.Length == 0)
            {
                return;
            }
        }

        if (!applying.HasEnded)
        {
            stateMachine.Tell(new RunReads(index, reads));
            return;
        }

        foreach (PendingRead read in reads)
        {
            read.Abandon(applying.Failure ?? "the state machine's actor has ended", RefusalCode.StateMachineFailed);
        }
    }

    /// <summary>The reads that share one request for a read index, and the time of that request.</summary>
    private sealed record ReadBatch(PendingRead[] Reads, TimeSpan RequestedAt);
}
