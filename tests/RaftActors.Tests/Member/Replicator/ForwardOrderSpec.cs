using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members.Replicator;
using RaftActors.Internal.Network.Frames;
using RaftActors.Remoting;

namespace RaftActors.Tests.Members.Replicator;

/// <summary>How a leader keeps the order of a peer's tracked proposals.</summary>
[Trait("Tier", "Quick")]
public sealed class ForwardOrderSpec
{
    private readonly PeersProposals _proposals = new(new TokenWindow(), 250, 1000);

    [Fact]
    public void A_frame_must_join_the_chain_only_after_its_predecessor()
    {
        ProposalChain chain = _proposals.Link(first: 10, last: 12, link: 0)!;

        Assert.True(_proposals.Link(first: 17, last: 17, link: 1)!.IsBroken);
        Assert.Same(chain, _proposals.Link(first: 15, last: 16, link: 3));
        Assert.True(_proposals.Link(first: 18, last: 18, link: 1)!.IsBroken);
        Assert.False(chain.IsBroken);
    }

    [Fact]
    public void A_proposal_that_was_called_lost_must_not_be_taken_any_more()
    {
        Assert.Single(_proposals.Lost([7]));
        Assert.Null(_proposals.Link(first: 6, last: 7, link: 0));
        Assert.NotNull(_proposals.Link(first: 8, last: 8, link: 0));

        // The peer has restarted.
        Assert.NotNull(_proposals.Link(first: ulong.MaxValue / 2, last: ulong.MaxValue / 2, link: 0));
    }

    [Fact]
    public void The_link_and_the_fence_must_stay_where_they_are_in_the_header()
    {
        (NodeId from, NodeId to, StreamId stream) = (new(1), new(2), new(0));
        ForwardedProposal proposal = new(7, 7, new Term(6), TimeSpan.FromSeconds(1), "abc"u8.ToArray());

        PeerFrame forward = ForwardBody.Encode([proposal], new Term(6), stream, from, to, link: 3);
        PeerFrame reply = ForwardBody.Encode([], ForwardBody.Fenced, stream, from, to, inquiry: 9);

        // Term, index and accepted.
        Assert.Equal("0600000000000000" + "0300000000000000" + "01", Convert.ToHexString(forward.Bytes.Span[10..27]));
        Assert.Equal("0100000000000000" + "0900000000000000" + "01", Convert.ToHexString(reply.Bytes.Span[10..27]));
    }
}
