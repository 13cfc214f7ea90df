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

    public void Break() => _isBroken = true;
}
