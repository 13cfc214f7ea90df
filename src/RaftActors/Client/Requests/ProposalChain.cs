namespace RaftActors.Internal.Client.Requests;

/// <summary>
/// On a leader: proposals of one peer that must enter the log in their order. Once one is returned for another try, so are the rest.
/// </summary>
internal sealed class ProposalChain
{
    private volatile bool _isBroken;

    /// <summary>For proposals whose predecessor has not arrived.</summary>
    public static ProposalChain Broken { get; } = new() { _isBroken = true };

    public bool IsBroken => _isBroken;

    /// <summary>The proposal is in no log, and this says nothing about what the next attempt will get.</summary>
    /// <param name="answer">The leader's answer.</param>
    /// <param name="isTracked">Any other proposal may name its client's own term, and its client is told of a failed stream.</param>
    public static bool IsReturned(ProposalAnswer answer, bool isTracked = true) =>
        answer is NotLeader or ProposalRefused { Code: RefusalCode.Stopping }
        || (isTracked && answer is ProposalRefused { Code: RefusalCode.StreamFailed or RefusalCode.TermChanged });

    public void Break() => _isBroken = true;
}
