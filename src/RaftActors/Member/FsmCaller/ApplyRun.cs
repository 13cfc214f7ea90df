using RaftActors.Features;
using RaftActors.Features.Skips;
using RaftActors.Internal.Client.Requests;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>A range of committed entries of one batch on its way to the state machine, with the clients that wait for them.</summary>
/// <param name="Batch">The batch.</param>
/// <param name="From">The first index to apply.</param>
/// <param name="To">The last index to apply.</param>
/// <param name="Waiters">One proposal for each entry of the batch, from its first index on; null if no client waits on this member.</param>
internal sealed record ApplyRun(EntryBatch Batch, LogIndex From, LogIndex To, PendingProposal[]? Waiters)
{
    /// <summary>The entries of this run that the log says to skip, and that the state machine must not get. Nearly always null.</summary>
    public SkippedEntry[]? Skipped { get; init; }

    /// <summary>
    /// The receivers of the state machine's replies, by position in the batch. They are the <see cref="Waiters"/> if there are any, and
    /// otherwise the proposals that this member has forwarded to the leader. Null if nobody needs a reply.
    /// </summary>
    public IProposalResult?[]? Results { get => Waiters ?? field; init; }

    /// <summary>The number of entries in the run.</summary>
    public int Entries => (int)(To - From) + 1;

    /// <summary>
    /// Returns the same range of entries without its waiting clients, as the <c>RaftActors.Features</c> library takes it.
    /// </summary>
    public EntryRun ToEntryRun() => new(Batch, From, To);

    /// <summary>
    /// Answers the waiting clients of entries that this member will not finish applying. They are told that the outcome is unknown, because
    /// the entries are committed but have no result. If <paramref name="appliedTo"/> gives the exact last applied index, the clients of
    /// later entries are told "committed, not applied" instead. Commands of sessions are exempt from that, since another member may find
    /// them to be duplicates, and so are those that a member will retry by itself.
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
            bool isCertainlyNotApplied = index > appliedTo && !waiter.ConcernsSession && !waiter.IsMemberRetrying;
            waiter.Answer(isCertainlyNotApplied ? new CommittedNotApplied(index, Batch.Term, reason) : new OutcomeUnknown(reason));
        }
    }
}
