using RaftActors.Internal.Client.Requests;

namespace RaftActors.Internal.Members.Node.Writes;

/// <summary>Checks the writes of this member's jobs each time before they are appended or forwarded. Runs in the node's actor.</summary>
internal static class JobFence
{
    /// <summary>
    /// Refuses the arrived writes of revoked runs. Returns true while the new leader has not decided about the run of one of the others.
    /// That takes one round trip, in which all proposals wait, so that they keep their order.
    /// </summary>
    public static bool Holds(INode node, OpenProposals open) => node.Link.Status.Work.Jobs.HasOpenWrites && Sweep(node.Core, open);

    private static bool Sweep(RaftCore core, OpenProposals open)
    {
        bool holds = false;
        open.SweepArrived(proposal =>
        {
            if (proposal.Job?.Refusal is { } refusal)
            {
                proposal.Answer(refusal);
            }
            else if (proposal.Job is { } run && run.GrantedTerm != core.Term)
            {
                holds = true;
            }
        });
        return holds && !core.Leader.IsNone;
    }
}
