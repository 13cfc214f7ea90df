using RaftActors.Features;
using RaftActors.Features.Skips;
using RaftActors.Internal.Client.Requests;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>Committed entries of one batch on their way to the state machine, with the clients that wait for them.</summary>
/// <param name="Batch">The batch.</param>
/// <param name="From">The first index to apply.</param>
/// <param name="To">The last index to apply.</param>
/// <param name="Waiters">One per entry of the batch, from its first index on; null when nobody waits here.</param>
internal sealed record ApplyRun(EntryBatch Batch, LogIndex From, LogIndex To, PendingProposal[]? Waiters)
{
    /// <summary>Entries that are left out; nearly always null.</summary>
    public SkippedEntry[]? Skipped { get; init; }

    /// <summary>Where the state machine's replies go, by the same positions: to the waiters, or else to forwarded proposals.</summary>
    public IProposalResult?[]? Results { get => Waiters ?? field; init; }

    public int Entries => (int)(To - From) + 1;

    public EntryRun ToEntryRun() => new(Batch, From, To);

    /// <summary>
    /// Clients that wait are told that the outcome is unknown: the entries are committed, but their result is not. When the state machine
    /// has said exactly what is applied, the rest is certain, except for commands of sessions: another member may find that they were
    /// applied before, or must not be.
    /// </summary>
    public void Abandon(string reason, LogIndex? appliedTo = null)
    {
        if (Waiters is null)
        {
            return;
        }

        for (LogIndex index = From; index <= To; index = index.Next)
        {
            PendingProposal waiter = Waiters[index - Batch.FirstIndex];
            waiter.Answer(index > appliedTo && !waiter.ConcernsSession && !waiter.IsMemberRetrying
                ? new CommittedNotApplied(index, Batch.Term, reason)
                : new OutcomeUnknown(reason));
        }
    }
}
