using Xunit;

namespace RaftActors.Protocol.Tests.Log;

/// <summary>The numbers of an epoch, and a log that has indexes without entries.</summary>
[Trait("Tier", "Quick")]
public sealed class LogGapSpec
{
    private const string Stored = "010100001000000000000040000000000B0000000000000001000000F7D6C096" + "0401000000000000F5FFFFFFFF3F0000";

    private static readonly LogIndex Far = new(1L << 46);
    private static readonly DateTimeOffset Today = new(2027, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private static EntryBatch Gap => EntryBatch.AfterGap(new Term(1L << 30), new LogIndex(11), Far, new(EntryKind.NoOp, default));

    [Fact]
    public void A_stored_gap_must_stay_readable()
    {
        Assert.Equal(Stored, Convert.ToHexString(Gap.Encoded.Span));
        Assert.True(EntryBatch.TryDecode(Convert.FromHexString(Stored), out EntryBatch? read, out _));
        Assert.Equal((new LogIndex(11), Far, Far), (read.FirstIndex, read.FirstEntryIndex, read.LastIndex));
        Assert.Equal(new EntryId(new Term(1L << 30), Far), Assert.Single(read).Id);
        Assert.False(read.Identity.IsGiven);
    }

    [Theory]
    [InlineData(EntryKind.Normal, 5UL, 1)]
    [InlineData(EntryKind.NoOp, 0UL, 1)]
    [InlineData(EntryKind.NoOp, (ulong)long.MaxValue, 1)]
    [InlineData(EntryKind.NoOp, ulong.MaxValue, 1)]
    [InlineData(EntryKind.NoOp, 5UL, 2)]
    public void An_impossible_gap_must_be_refused(EntryKind kind, ulong length, int entries)
    {
        ProposedEntry[] all = [.. Enumerable.Repeat(new ProposedEntry(kind, default, length), entries)];
        byte[] bytes = EntryBatch.Create(new Term(1), new LogIndex(11), all).Encoded.ToArray();
        bytes[1] = 1;
        BitConverter.TryWriteBytes(bytes.AsSpan(28), Crc32C.Compute(bytes.AsSpan(32), Crc32C.Compute(bytes.AsSpan(0, 28))));

        Assert.False(EntryBatch.TryDecode(bytes, out _, out string? error));
        Assert.Contains("impossible gap", error, StringComparison.Ordinal);
    }

    [Fact]
    public void An_epoch_must_outrun_a_busy_history_that_it_knows_nothing_of()
    {
        EntryId kept = new(new Term(5), new LogIndex(100));
        Term first = Epochs.Begin(Today, kept.Term, kept.Index);
        Term second = Epochs.Begin(Today.AddHours(1), kept.Term, kept.Index);

        Assert.Equal(new Term(1_025_929_216), first);
        Assert.True(second.Value > first.Value + (3600 * 30));
        Assert.True(Epochs.FirstIndex(second, kept) > Epochs.FirstIndex(first, kept) + (3600 * 2_000_000L));
        Assert.InRange(Epochs.FirstIndex(Epochs.Begin(Today.AddYears(130), kept.Term, kept.Index), kept).Value, 1L << 52, 1L << 53);
    }

    [Fact]
    public void An_epoch_must_exceed_what_has_survived_when_the_date_is_wrong()
    {
        EntryId kept = new(Epochs.Begin(Today, Term.Zero, LogIndex.Zero), new LogIndex(1L << 50));

        Term term = Epochs.Begin(DateTimeOffset.UnixEpoch, kept.Term, kept.Index);

        Assert.True(term > kept.Term);
        Assert.True(Epochs.MayBeApart(kept.Index, Epochs.FirstIndex(term, kept)));
    }

    [Theory]
    [InlineData(1, 1_000_000)]
    [InlineData(1L << 30, (1L << 30) + 2)]
    public void Elections_must_leave_no_gap(long before, long term) =>
        Assert.Equal(new LogIndex(11), Epochs.FirstIndex(new Term(term), new EntryId(new Term(before), new LogIndex(10))));

    [Theory]
    [InlineData(long.MaxValue)]
    [InlineData(1L)]
    public void A_gap_must_count_for_nothing_and_never_be_cut(long entriesInMemory)
    {
        RaftLog log = Around(Gap, entriesInMemory);

        Assert.Equal(21, log.Gaps.Count(LogIndex.Zero, log.Last.Index));
        Assert.Equal([Far, new(10), new(5), default], ((long[])[10, 11, 16, 99]).Select(n => log.Gaps.Back(log.Last.Index, n)));
        Assert.Equal(new LogIndex(10), log.BoundaryUpTo(new LogIndex(300)));
        Assert.False(log.Matches(new EntryId(Gap.Term, Far.Previous)));
        Assert.Equal(log.BytesAfter(new LogIndex(10)), log.BytesAfter(new LogIndex(300)));
        Assert.InRange(log.FirstWithin(log.Last.Index, 200) - Far, 4, 6);
        Assert.Equal(entriesInMemory == 1 ? 1 : 21, log.EntriesInMemory);
    }

    [Fact]
    public void A_leader_must_not_probe_inside_a_gap()
    {
        AppendEntriesReply refusal = new(Gap.Term, 1, false, new LogIndex(300));

        Assert.Equal(new LogIndex(11), ConflictSearch.NextAfter(Around(Gap, long.MaxValue), LogIndex.Zero, Far.Next, refusal));
    }

    private static RaftLog Around(EntryBatch gap, long entriesInMemory)
    {
        RaftLog log = new(maxEntries: entriesInMemory);
        AppendTen(new Term(1));
        log.Append(gap, JournalMark.Zero);
        AppendTen(gap.Term);
        return log;

        void AppendTen(Term term)
        {
            for (int i = 0; i < 10; i++)
            {
                log.Append(EntryBatch.Create(term, log.Last.Index.Next, [new(EntryKind.Normal, default)]), JournalMark.Zero);
            }
        }
    }
}
