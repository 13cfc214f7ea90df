using System.Runtime.CompilerServices;
using RaftActors.Internal.Client.Published;

namespace RaftActors.Tests.Client.Published;

/// <summary>What a node keeps in memory for a backup folder that does not answer.</summary>
[Trait("Tier", "Quick")]
public sealed class BackupTailSpec
{
    private readonly StrongBox<long> _bytes = new();

    [Fact]
    public void The_tails_of_a_node_must_share_one_limit_and_free_it()
    {
        BackupTail[] tails = [new(_bytes), new(_bytes)];
        for (long index = 1; index <= 50; index++)
        {
            EntryBatch batch = EntryBatch.Create(new Term(1), new LogIndex(index), [new(EntryKind.Normal, new byte[1 << 20])]);
            Array.ForEach(tails, tail => tail.Add(new Effect.Commit(batch.FirstIndex, batch.LastIndex, [batch])));
        }

        Assert.InRange(_bytes.Value, 63 << 20, 64 << 20);
        Assert.Equal(32, tails[0].Read(LogIndex.Zero, long.MaxValue).Last.Value);
        Assert.False(tails[0].Covers(LogIndex.Zero, new LogIndex(33)));
        Array.ForEach(tails, tail => tail.OnSaved(new LogIndex(50)));
        Assert.Equal(0, _bytes.Value);
    }

    [Fact]
    public void A_million_commits_must_leave_few_marks_that_are_still_true()
    {
        const int Commits = 1_000_000;
        BackupTail tail = new(_bytes);
        for (long index = 1; index <= Commits; index++)
        {
            tail.Publish(default, new CommitMark(index, Time: index, Slack: 0), TimeSpan.FromMilliseconds(index));
        }

        List<CommitMark> marks = tail.MarksOf(0, Commits);

        Assert.InRange(marks.Count, 1000, 16_384);
        Assert.All(marks.Zip(marks.Prepend(default)), pair =>
        {
            (CommitMark mark, CommitMark before) = pair;
            Assert.Equal((mark.Index, before.Index), (mark.Time, mark.After));
            Assert.InRange(mark.Slack, 0, 1000);
        });
    }
}
