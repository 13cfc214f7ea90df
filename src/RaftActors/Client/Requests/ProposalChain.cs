namespace RaftActors.Internal.Client.Requests;

/// <summary>
/// On a leader, links the proposals of one peer that must enter the log in their order. Once one is returned for another attempt, so are
/// the rest.
/// </summary>
internal sealed class ProposalChain
{
    private volatile bool _isBroken;

    /// <summary>A chain that is broken from the start, for proposals whose predecessor has not arrived.</summary>
    public static ProposalChain Broken { get; } = new() { _isBroken = true };

    /// <summary>True if a proposal of the chain was returned, so that its successors must not be appended either.</summary>
    public bool IsBroken => _isBroken;

    /// <summary>Records that a proposal of the chain was returned to the peer. Thread-safe.</summary>
    public void Break() => _isBroken = true;
}
