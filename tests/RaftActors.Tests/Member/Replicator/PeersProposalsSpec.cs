using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Members.Replicator;
using Xunit;

namespace RaftActors.Tests.Members.Replicator;

/// <summary>What a leader keeps of the proposals that a peer has forwarded.</summary>
[Trait("Tier", "Quick")]
public sealed class PeersProposalsSpec
{
    private readonly TokenWindow _seen = new();
    private readonly PeersProposals _proposals;

    public PeersProposalsSpec() => _proposals = new PeersProposals(_seen, maxFrameBytes: 250, largeBytes: 100);

    [Fact]
    public void Proposal_that_comes_twice_must_be_taken_once_also_after_a_restart()
    {
        Assert.True(_proposals.TryTake(1, out _));
        Assert.False(_proposals.TryTake(1, out _));
        Assert.False(new PeersProposals(_seen, 250, 1000).TryTake(1, out _));
    }

    [Fact]
    public void Answers_must_share_frames_up_to_their_size_and_stay_until_they_are_sent()
    {
        for (ulong token = 1; token <= 3; token++)
        {
            _proposals.Answer(token, Committed(80));
        }

        Assert.Equal([1, 2], _proposals.NextFrame()!.Select(a => a.Token));
        Assert.Equal(3, _proposals.Answers.Count);
        _proposals.Sent(2);
        Assert.Equal([3], _proposals.NextFrame()!.Select(a => a.Token));
        _proposals.Sent(1);
        Assert.Null(_proposals.NextFrame());
    }

    [Fact]
    public void Large_answer_must_travel_alone_and_not_be_called_lost_before_it_has_left()
    {
        for (ulong token = 1; token <= 3; token++)
        {
            _proposals.TryTake(token, out _);
            _proposals.Answer(token, Committed(token == 2 ? 101 : 1));
        }

        for (ulong token = 1; token <= 3; token++)
        {
            Assert.Equal(token, Assert.Single(_proposals.NextFrame()!).Token);
            _proposals.Sent(1);
        }

        Assert.Empty(_proposals.Lost([2]));
        Assert.False(_proposals.IsIdle);
        _proposals.Released(2);
        Assert.True(_proposals.IsIdle);
    }

    [Fact]
    public void Only_what_nobody_is_at_must_be_called_lost()
    {
        _proposals.TryTake(1, out _);
        _proposals.TryTake(2, out _);
        _proposals.Answer(2, Committed(1));
        Assert.Equal([2, 3], _proposals.Lost([1, 2, 3]).Select(a => a.Token));
    }

    private static ProposalCommitted Committed(int bytes) => new(new LogIndex(1), new Term(1), new byte[bytes]);
}
