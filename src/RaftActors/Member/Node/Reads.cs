using RaftActors.Features.Migrations;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members.FsmCaller;
using RaftActors.Internal.Members.Node.Apply;
using RaftActors.Internal.Members.Node.Health;
using RaftActors.Internal.Members.Replicator;

namespace RaftActors.Internal.Members.Node;

/// <summary>
/// Clients' reads. Those that wait together share one confirmation by the quorum. A read changes nothing, so it is tried again until its
/// time is up.
/// </summary>
internal sealed class Reads(
    INode node, MemberHealth health, Applying applying, MachineMailbox stateMachine, BlockedMember blocked, BlockedPeers peers)
{
    private readonly List<PendingRead> _arrived = [];
    private readonly List<PendingRead> _failed = [];
    private readonly Dictionary<long, Confirmation> _confirmed = [];

    // Confirmed, but held back by a slow query or a migration. In the mailbox of a state machine that hangs, they would pile up.
    private readonly List<(LogIndex Index, PendingRead Read)> _held = [];
    private long _ticket;
    private bool _awaitsMigration;

    public int Count => _arrived.Count + _failed.Count + _held.Count + _confirmed.Values.Sum(static c => c.Reads.Length);

    public bool HasArrived => _arrived.Count > 0;

    public void Take(PendingRead read)
    {
        if (applying is { Failure: { } rebuild, FailureHealth: StreamHealth.CatchingUp })
        {
            // A client gives up on a query that two members refuse for good, and a rebuild ends by itself.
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
        else if (read.Consistency == ReadConsistency.Stale)
        {
            Run(LogIndex.Zero, [read]);
        }
        else if ((health.WhyItLacksEntries ?? health.WhyNotDeployed) is { } why)
        {
            read.Answer(new ReadFailed(why, node.Core.Leader, CanRetry: true));
        }
        else if (read.Consistency == ReadConsistency.Lease && node.Core.Role == Role.Leader && node.Link.Settings.LeaseReads)
        {
            // Answered in this step while the lease holds; otherwise it waits for the round that the others wait for.
            Ask([read], isLease: true);
        }
        else
        {
            _arrived.Add(read);
        }
    }

    /// <summary>One question to the quorum for all that have arrived.</summary>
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
            Ask(reads, isLease: false);
        }
    }

    public void OnReady(Effect.ReadReady ready)
    {
        if (!_confirmed.Remove(ready.Ticket, out Confirmation? confirmation))
        {
            return;
        }

        foreach (PendingRead read in confirmation.Reads)
        {
            read.RestoreDeadline();
        }

        Run(ready.Index, confirmation.Reads);
    }

    public void OnRefused(Effect.ReadRefused refused)
    {
        if (!_confirmed.Remove(refused.Ticket, out Confirmation? confirmation))
        {
            return;
        }

        foreach (PendingRead read in confirmation.Reads)
        {
            read.LastLeader = refused.Leader;
            read.LastReason = MembershipText.WhyNotFounded(node.Core, node.Link) ?? refused.Reason;
            PutAside(read, confirmation.Asked);
        }
    }

    /// <summary>
    /// Those that failed are as if they had just arrived. A question that is not answered for long may have been lost, and counts as
    /// failed.
    /// </summary>
    public void Retry()
    {
        foreach ((long ticket, Confirmation confirmation) in _confirmed)
        {
            if (node.Now - confirmation.Asked > node.Link.Settings.ElectionTimeoutMax)
            {
                _confirmed.Remove(ticket);
                foreach (PendingRead read in confirmation.Reads)
                {
                    PutAside(read, confirmation.Asked);
                }
            }
        }

        _arrived.AddRange(_failed);
        _failed.Clear();
        RetryHeld();
    }

    public void RetryHeld()
    {
        (LogIndex Index, PendingRead Read)[] held = [.. _held];
        _held.Clear();
        foreach ((LogIndex index, PendingRead read) in held)
        {
            Run(index, [read]);
        }
    }

    public void RetryAfterMigration()
    {
        if (_awaitsMigration && applying.Migration is { Attempt: null })
        {
            _awaitsMigration = false;
            RetryHeld();
        }
    }

    private void Ask(PendingRead[] reads, bool isLease)
    {
        long ticket = ++_ticket;
        _confirmed.Add(ticket, new Confirmation(reads, node.Now));
        node.Step(new RaftInput.ReadIndex(ticket) { Lease = isLease });
    }

    /// <summary>
    /// It has two election timeouts from the question, but at least one from now on, since an election may have begun only now.
    /// </summary>
    private void PutAside(PendingRead read, TimeSpan asked)
    {
        if (!read.IsStalled)
        {
            read.IsStalled = true;
            TimeSpan soon = node.Now + node.Link.Settings.ElectionTimeoutMax;
            TimeSpan late = asked + node.Link.Settings.LongestSilence;
            read.ShortenDeadline(late > soon ? late : soon);
        }

        _failed.Add(read);
    }

    /// <summary>Returns those that may start.</summary>
    private PendingRead[] HoldBack(LogIndex index, PendingRead[] reads, string? whyBlocked)
    {
        List<PendingRead> free = [];
        foreach (PendingRead read in reads.Where(static read => !read.IsAnswered))
        {
            if ((whyBlocked ?? peers.WhyNot(read)) is { } why)
            {
                (read.LastReason, read.IsRepetition) = (why, whyBlocked is null);
                _held.Add((index, read));
            }
            else
            {
                free.Add(read);
            }
        }

        return [.. free];
    }

    private void RunBesideMigration(OwnMigration migration, LogIndex index, PendingRead[] reads)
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

    private void Run(LogIndex index, PendingRead[] reads)
    {
        if (applying.Migration is { Attempt: not null } migration)
        {
            Array.ForEach(reads, static read => read.LastReason = "the query timed out while it was waiting for a migration");
            RunBesideMigration(migration, index, reads);
            return;
        }

        foreach (PendingRead read in reads)
        {
            read.LastReason = "the query timed out while it was waiting for earlier commands or queries";
        }

        string? whyBlocked = blocked.Why;
        if ((whyBlocked is not null || !peers.IsEmpty) && (reads = HoldBack(index, reads, whyBlocked)).Length == 0)
        {
            return;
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

    private sealed record Confirmation(PendingRead[] Reads, TimeSpan Asked);
}
