using RaftActors.Persistence.Store;

namespace RaftActors.Persistence.Tests.Store;

/// <summary>Members compare these bytes, so they must not depend on whether a list has grown in memory or was read from its row.</summary>
[Trait("Tier", "Quick")]
public sealed class RunListSpec
{
    [Fact]
    public void A_list_that_has_grown_must_have_the_released_form()
    {
        RunList list = default(RunList).Add(new(1, 5, 1)).Extend().Add(new(3, 305, 127)).Extend();

        Assert.Equal("010502" + "02AC028001", Convert.ToHexString(list.Bytes));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(126)]
    [InlineData(16_382)]
    [InlineData((1L << 56) - 2)]
    public void A_list_that_was_read_must_grow_past_any_length_of_its_last_count(long count)
    {
        List<Run> runs = [new(1, 1, 3), new(7, 1L << 40, count)];
        RunList list = RunList.Of(RunList.Encode(runs));
        for (int i = 0; i < 3; i++)
        {
            (list, runs[^1]) = (list.Extend(), runs[^1] with { Count = runs[^1].Count + 1 });
            Assert.Equal(RunList.Encode(runs), list.Bytes);
        }

        runs.Add(new(runs[^1].Last + 1, runs[^1].LastOffset + 2, 1));
        list = list.Add(runs[^1]);

        Assert.Equal(runs, RunList.Decode(list.Bytes));
        Assert.Equal((3, runs[^1]), (list.Count, list.Last));
    }
}
