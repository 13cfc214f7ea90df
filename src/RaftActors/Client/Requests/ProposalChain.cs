namespace RaftActors.Internal.Client.Requests;

/// <summary>
/// On a leader, links the proposals of one peer that must enter the log in their order. Once one is returned for another attempt, so are
/// the rest.
/// </summary>
internal sealed class ProposalChain
{
    private volatile bool _isBroken;

    /// <summary>
    /// The shared chain for forwarded proposals whose predecessor has not reached the leader. It is broken from the start, so they are sent
    /// back for another attempt instead of being appended out of order.
    /// </summary>
    public static ProposalChain Broken { get; } = new() { _isBroken = true };

    /// <summary>
    /// True if the leader has sent one of these ordered proposals back to the peer for another attempt, so that the later ones must not be
    /// appended either.
    /// </summary>
    public bool IsBroken => _isBroken;

    /// <summary>
    /// Records that the leader has sent one of these ordered proposals back to the peer, so that the later ones are not appended before it.
    /// Thread-safe.
    /// </summary>
    public void Break() => _isBroken = true;
}
