using RaftActors.Internal.Members.Log;

namespace RaftActors.Tests.Members.Log;

/// <summary>A start reads its journal in pages of few bytes, and misses nothing.</summary>
[Trait("Tier", "Quick")]
public sealed class JournalPagesSpec
{
    [Theory]
    [InlineData(1, 1)]
    [InlineData(50_000, 1)]
    [InlineData(1, 9_990)]
    public void Every_event_is_read_once_and_large_ones_a_few_at_a_time(long firstLeft, int smallEvents)
    {
        const int Large = 1 << 20;
        long highest = firstLeft + 9_999;
        int SizeOf(long number) => number - firstLeft < smallEvents ? 100 : Large;
        JournalPages pages = new(highest, checkWriters: true);
        List<long> read = [];
        List<long> pageBytes = [];
        while (!pages.IsDone)
        {
            ReadPage page = pages.Next();
            long bytes = 0;
            long taken = 0;
            for (long number = Math.Max(page.From, firstLeft); number <= page.To && taken < page.Max; number++, taken++)
            {
                bytes += SizeOf(number);
                pages.Took(number, "writer", SizeOf(number));
                read.Add(number);
            }

            pageBytes.Add(bytes);
            pages.End();
        }

        Assert.Equal(Enumerable.Range(0, 10_000).Select(i => firstLeft + i), read);

        // Only where large events begin, a page may still be as long as small ones allowed.
        Assert.True(pageBytes.Count(b => b > 4 * Large) <= 1);
        Assert.True(pageBytes.Max() <= 64 * Large);
    }

    [Fact]
    public void Events_of_two_processes_that_wrote_at_the_same_time_are_found_across_pages()
    {
        JournalPages pages = new(4, checkWriters: true);
        foreach ((long number, string writer) in new[] { (1L, "a"), (2L, "b"), (3L, "c") })
        {
            pages.Next();
            pages.Took(number, writer, 10);
            pages.End();
        }

        pages.Next();
        InvalidOperationException mixed = Assert.Throws<InvalidOperationException>(() => pages.Took(4, "b", 10));
        Assert.Contains("two processes", mixed.Message, StringComparison.Ordinal);
    }
}
