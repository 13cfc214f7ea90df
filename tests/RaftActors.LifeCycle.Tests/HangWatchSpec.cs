using static System.TimeSpan;

namespace RaftActors.LifeCycle.Tests;

[Trait("Tier", "Quick")]
public sealed class HangWatchSpec
{
    private static readonly TimeSpan EarlierLives = FromHours(1);

    private readonly HangWatch _watch = new(EarlierLives);

    [Fact]
    public void A_life_that_gets_a_twentieth_of_a_core_may_take_an_hour()
    {
        for (TimeSpan elapsed = HangWatch.Interval; elapsed <= FromHours(1); elapsed += HangWatch.Interval)
        {
            Assert.Null(_watch.WhyHung(EarlierLives + (elapsed / 20)));
        }
    }

    [Fact]
    public void A_life_that_computes_without_end_hangs()
    {
        Assert.Null(_watch.WhyHung(EarlierLives + FromMinutes(7)));
        Assert.Equal("it has not ended after 8 minutes of processor time", _watch.WhyHung(EarlierLives + FromMinutes(9)));
    }

    [Fact]
    public void A_life_that_has_stopped_computing_hangs()
    {
        for (int minute = 0; minute < 8; minute++)
        {
            Assert.Null(_watch.WhyHung(EarlierLives + FromSeconds(30 + (0.1 * minute))));
        }

        Assert.Equal("it has been idle for 8 minutes", _watch.WhyHung(EarlierLives + FromSeconds(30.8)));
    }
}
