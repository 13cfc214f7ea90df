namespace RaftActors.Internal.Clients;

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
    public static bool IsReturned(ProposalAnswer answer) =>
        answer is NotLeader or ProposalRefused { Code: RefusalCode.Stopping or RefusalCode.StreamFailed or RefusalCode.TermChanged };

    public void Break() => _isBroken = true;
}
