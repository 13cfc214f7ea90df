using RaftActors.Internal.Clients;
using RaftActors.Internal.FeatureHosting;
using RaftActors.Internal.StateMachine;

namespace RaftActors.Internal.Node;

/// <summary>
/// Answers forwarded commands that a former leader has committed but cannot apply, because a query blocks it. They have no session to be
/// retried in, so their results come from this member's state machine.
/// </summary>
/// <remarks>
/// Having applied a command does not entitle a follower to acknowledge it: the others may still decide to skip it. That is ruled out once a
/// leader has applied a later entry of its own. So this member proposes one, and waits for its acknowledgement as a retry would.
/// </remarks>
internal sealed class StrandedProposals(INode node, OpenProposals open, Applying applying, BlockedPeers blocked, FeatureHost features)
{
    // It changes nothing that lasts, and every release answers it with its index.
    private static readonly OpenSession Harmless = new(TimeSpan.FromMilliseconds(1));

    private LaterEntry? _later;

    public void Sweep()
    {
        if (blocked.IsEmpty || applying.Failure is not null || features.HasLateSkip)
        {
            return;
        }

        // Any decision to skip comes before that entry, so this member has to apply as far.
        object? answer = _later?.Outcome;
        LogIndex acknowledged = (answer as ProposalCommitted)?.Index ?? LogIndex.Zero;
        if ((_later is not null && answer is null) || acknowledged > node.Core.AppliedIndex)
        {
            return;
        }

        _later = null;
        foreach (ForwardedToLeader sent in open.Forwarded.Values.Where(sent => blocked.Contains(sent.To) && !sent.Proposal.IsAnswered))
        {
            if (sent.Entry is not { } entry || entry.Term == node.Core.Term)
            {
                continue;
            }

            if (entry.Index > acknowledged)
            {
                _later ??= Propose(sent.Proposal.Deadline);
            }
            else if (sent.Result is { } result)
            {
                sent.Proposal.Answer(new ProposalCommitted(entry.Index, entry.Term, result));
            }
        }
    }

    private LaterEntry Propose(TimeSpan deadline)
    {
        LaterEntry entry = new(Harmless.ToControl(node.Link.Settings).Encode()) { Kind = EntryKind.Session, Deadline = deadline };
        node.Link.Gate.Hand(entry);
        return entry;
    }

    private sealed class LaterEntry(byte[] control) : PendingProposal(control, key: 0, Term.Zero, forward: true)
    {
        private volatile ProposalAnswer? _outcome;

        public ProposalAnswer? Outcome => _outcome;

        protected override void Deliver(ProposalAnswer answer) => _outcome = answer;
    }
}
