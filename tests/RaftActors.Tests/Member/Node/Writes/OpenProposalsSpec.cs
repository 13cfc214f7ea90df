using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members.Node.Writes;
using Xunit;

namespace RaftActors.Tests.Members.Node.Writes;

[Trait("Tier", "Quick")]
public sealed class OpenProposalsSpec
{
    private static readonly Term First = new(1);
    private readonly OpenProposals _open = new();

    [Fact]
    public void Batch_must_be_let_go_when_all_of_it_is_answered_and_not_before()
    {
        PendingProposal[] batch = InLog(1, 3);
        Commit(1, 3);
        batch[2].Commit(new LogIndex(3), First);
        batch[0].Commit(new LogIndex(1), First);
        _open.Applied(batch);
        Assert.Equal(1, _open.Batches);
        batch[1].Commit(new LogIndex(2), First);
        _open.Applied(batch);
        Assert.True(_open.IsEmpty);
    }

    [Fact]
    public void Waiters_must_belong_to_the_batch_that_is_committed()
    {
        PendingProposal[] batch = InLog(2, 2);
        Assert.Null(Commit(1, 1));
        Assert.Same(batch, Commit(2, 2, upTo: 2));
        Assert.Same(batch, Commit(2, 2));
        Assert.Null(Commit(4, 1));
    }

    [Fact]
    public void Sweep_must_see_everything_that_waits_here_also_behind_a_batch_that_does_not_end()
    {
        PendingProposal[] stuck = InLog(1, 1);
        PendingProposal[] half = InLog(2, 2);
        PendingProposal[] done = InLog(4, 1);
        Commit(1, 1);
        Commit(2, 2);
        Commit(4, 1);
        PendingProposal[] others = [NewProposal(), NewProposal(), NewProposal()];
        _open.Add(others[0]);
        _open.AwaitLeader(others[1], TimeSpan.Zero);
        _open.Forwarded.Add(1, new ForwardedToLeader(others[2], new NodeId(2), TimeSpan.Zero));
        half[0].Commit(new LogIndex(2), First);
        done[0].Commit(new LogIndex(4), First);
        List<ClientRequest> seen = [];
        _open.Sweep(seen.Add);
        Assert.Equal([others[0], others[1], stuck[0], half[1]], seen);
        Assert.Single(_open.Forwarded);
        Assert.Equal(2, _open.Batches);

        // The order stays, so that the oldest goes first.
        stuck[0].Commit(new LogIndex(1), First);
        _open.Applied(stuck);
        Assert.Equal(1, _open.Batches);
    }

    [Fact]
    public void What_the_sweep_answers_is_let_go()
    {
        InLog(1, 2);
        _open.Add(NewProposal());
        _open.Sweep(r => r.TimeOut());
        Assert.True(_open.IsEmpty);
    }

    [Fact]
    public void Refused_batch_must_be_nowhere_and_an_accepted_one_in_the_log()
    {
        PendingProposal[] batch = [NewProposal()];
        _open.Propose(batch);
        Assert.False(_open.IsEmpty);
        Assert.Same(batch, _open.Refuse());
        Assert.True(_open.IsEmpty);
        _open.Propose(batch);
        _open.Accept(new EntryId(First, new LogIndex(1)), TimeSpan.Zero);
        Assert.Equal(1, _open.InLog);
    }

    [Fact]
    public void The_end_must_show_everything_and_hold_nothing()
    {
        PendingProposal arrived = NewProposal();
        PendingProposal[] all = [arrived, .. InLog(1, 2), NewProposal()];
        _open.Add(arrived);
        _open.Propose([all[^1]]);
        _open.Clear(r => r.Abandon("the end", RefusalCode.Stopping));
        Assert.True(_open.IsEmpty);
        Assert.All(all, p => Assert.True(p.IsAnswered));
    }

    private PendingProposal[] InLog(long first, int count)
    {
        PendingProposal[] batch = [.. Enumerable.Range(0, count).Select(_ => NewProposal())];
        _open.Propose(batch);
        _open.Accept(new EntryId(First, new LogIndex(first)), TimeSpan.Zero);
        return batch;
    }

    private PendingProposal[]? Commit(long first, int count, long? upTo = null)
    {
        ProposedEntry[] entries = [.. Enumerable.Repeat(new ProposedEntry(EntryKind.Normal, new byte[1]), count)];
        return _open.Commit(EntryBatch.Create(First, new LogIndex(first), entries), new LogIndex(upTo ?? first + count - 1));
    }

    private static LocalProposal NewProposal() => new(new byte[1], ProposeOptions.Default);
}
