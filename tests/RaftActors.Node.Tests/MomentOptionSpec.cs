using System.Globalization;
using RaftActors.Internal.Configuration;
using Xunit;

namespace RaftActors.Node.Tests;

/// <summary>The times that <c>--until</c> and <c>--around</c> take.</summary>
[Trait("Tier", "Quick")]
public sealed class MomentOptionSpec
{
    private static readonly DateTimeOffset Now = new(2027, 1, 2, 15, 0, 0, TimeSpan.Zero);

    [Theory]
    [InlineData("2027-01-02T14:02:59Z", "01-02 14:02:59.000")]
    [InlineData("2027-01-02t14:02:59.250z", "01-02 14:02:59.250")]
    [InlineData("2027-01-02T14:02:59.123456789Z", "01-02 14:02:59.123")]
    [InlineData("  2027-1-2   14:03 utc ", "01-02 14:03:00.000")]
    [InlineData("2027-01-02 15:02:59 +01:00", "01-02 14:02:59.000")]
    [InlineData("2027-01-02 15:02:59+01", "01-02 14:02:59.000")]
    [InlineData("2027-01-02 08:32:59 -0530", "01-02 14:02:59.000")]
    [InlineData("2027-01-02 15:03 Europe/Berlin", "01-02 14:03:00.000")]
    [InlineData("2027-07-02 16:03 Europe/Berlin", "07-02 14:03:00.000")]
    [InlineData("2027-01-02 23:03 asia/tokyo", "01-02 14:03:00.000")]
    [InlineData("14:03Z", "01-02 14:03:00.000")]
    [InlineData("15:02:59 Europe/Berlin", "01-02 14:02:59.000")]
    [InlineData("23:30 UTC", "01-01 23:30:00.000")]
    [InlineData("10 minutes ago", "01-02 14:50:00.000")]
    [InlineData("2 Hours ago", "01-02 13:00:00.000")]
    public void A_time_with_a_zone_must_be_read(string text, string utc) =>
        Assert.Equal(DateTimeOffset.Parse($"2027-{utc}Z", CultureInfo.InvariantCulture), MomentText.Parse(text, Now, out _));

    [Theory]
    [InlineData("2027-01-02 14:03", "has no time zone")]
    [InlineData("2027-01-02T14:03:00.5", "has no time zone")]
    [InlineData("14:03", "has no time zone")]
    [InlineData("2027-01-02 14:03 IST", "unknown or ambiguous")]
    [InlineData("2027-07-02 14:03 CET", "unknown or ambiguous")]
    [InlineData("2:03 PM UTC", "unknown or ambiguous")]
    [InlineData("2027-01-02 14:03 Europe/Nowhere", "unknown or ambiguous")]
    [InlineData("2027-01-02 14:03 +25:00", "unknown or ambiguous")]
    [InlineData("2026-10-25 02:30 Europe/Berlin", "needs an offset")]
    [InlineData("01/02/2027 14:03 UTC", "not a date with a time")]
    [InlineData("2027-01-02", "not a date with a time")]
    [InlineData("2027-02-30 14:03 UTC", "not a date with a time")]
    [InlineData("yesterday 14:03 UTC", "not a date with a time")]
    [InlineData("", "not a date with a time")]
    [InlineData("0001-01-01 00:00 +01:00", "out of range")]
    [InlineData("99999 days ago", "out of range")]
    public void Any_other_must_be_refused_with_an_example(string text, string reason)
    {
        Assert.Null(MomentText.Parse(text, Now, out string problem));
        Assert.Contains(reason, problem, StringComparison.Ordinal);
        Assert.Contains("for example \"2027-01-02 14:02:59 UTC\"", problem, StringComparison.Ordinal);
    }
}
