using System.Globalization;
using RaftActors.Features.Comparison;
using RaftActors.Internal.Members.FsmCaller.Typed;

namespace RaftActors.Tests.Members.FsmCaller.Typed;

/// <summary>A result counts with its numbers, its enums and its one-word strings.</summary>
[Trait("Tier", "Quick")]
public sealed class OutcomeSpec
{
    [Theory]
    [InlineData("paid", "Paid", true)]
    [InlineData("Paid", "Open", true)]
    [InlineData("Paid", "It is paid", true)]
    [InlineData("It is paid", "It was paid", false)]
    public void String_must_count_if_it_is_one_word(string one, string other, bool differ)
    {
        Assert.Equal(differ, Of(one) != Of(other));
        Assert.Equal(differ, Of(new Bill(1, one)) != Of(new Bill(1, other)));
    }

    [Fact]
    public void Word_must_have_at_most_64_characters()
    {
        Assert.NotEqual(Of(new string('a', 64)), Of(new string('b', 64)));
        Assert.Equal(Of(new string('a', 65)), Of(new string('b', 65)));
    }

    [Fact]
    public void Word_must_be_hashed_without_allocating()
    {
        string word = new('a', 64);
        Outcome first = Of(word);

        long before = GC.GetAllocatedBytesForCurrentThread();
        Outcome second = Of(word);

        Assert.Equal(before, GC.GetAllocatedBytesForCurrentThread());
        Assert.Equal(first, second);
    }

    [Fact]
    public void Strings_that_release_0_5_0_has_stored_must_not_be_comparable()
    {
        Assert.NotEqual(0xB1ADB97689D0492E, SumOf("paid").Labeled.Basis);
        Assert.NotEqual(0x167800655B9B3DC7UL, SumOf(new Bill(1, "paid")).Labeled.Basis);
    }

    [Fact]
    public void Strings_that_release_0_7_0_has_stored_must_not_be_comparable()
    {
        Assert.NotEqual(0x75E3CBC3838989C4UL, SumOf("paid").Labeled.Basis);
        Assert.NotEqual(0x902AA6624E6EE647UL, SumOf(new Bill(1, "paid")).Labeled.Basis);
    }

    [Fact]
    public void Numbers_and_enums_that_release_0_5_0_has_stored_must_stay_comparable()
    {
        Assert.Equal(new Witness(0x14FA76A09C886F80, 0x8BF60220AA770BEA), SumOf(new Bill(1, "Paid")).Numbers);
        Assert.Equal(new Witness(0x797DB710CB3BB45D, 0x03B0EB292A8408F8), SumOf(DayOfWeek.Friday).Labeled);
    }

    private static Outcome Of(object result) => Outcome.Of(typeof(Pay), result, withFields: true);

    private static (Witness Numbers, Witness Labeled) SumOf(object result)
    {
        OutcomeDigest digest = new();
        digest.Add(new LogIndex(3), Of(result));
        (CultureInfo culture, CultureInfo uiCulture) = (CultureInfo.CurrentCulture, CultureInfo.CurrentUICulture);
        CultureInfo.CurrentCulture = CultureInfo.CurrentUICulture = CultureInfo.InvariantCulture;
        try
        {
            return (digest.Results, digest.LabeledResults);
        }
        finally
        {
            (CultureInfo.CurrentCulture, CultureInfo.CurrentUICulture) = (culture, uiCulture);
        }
    }

    private sealed record Pay;

    private sealed record Bill(int Amount, string Status);
}
