using RaftActors.Internal.Scheduling;
using Xunit;

namespace RaftActors.Tests.Scheduling;

/// <summary>Which user code may run where consensus does.</summary>
[Trait("Tier", "Quick")]
public sealed class PaceSpec
{
    private static readonly TimeSpan Quick = Pace.Long / 2;

    private readonly HandTurnedClock _clock = new();
    private readonly Pace _pace;

    public PaceSpec() => _pace = new Pace(_clock);

    [Fact]
    public void A_few_long_runs_among_quick_ones_must_not_matter()
    {
        for (int i = 0; i < 100; i++)
        {
            Run(i % 5 == 0 ? 2 * Pace.Long : Quick);
            Assert.True(_pace.IsQuick);
        }
    }

    [Fact]
    public void Many_long_runs_must_make_it_slow_for_a_while_that_grows()
    {
        foreach (int seconds in (int[])[1, 2, 4, 8, 16, 32, 60, 60])
        {
            BecomeSlow();
            RestFor(TimeSpan.FromSeconds(seconds));
        }
    }

    [Fact]
    public void Who_was_quick_for_long_must_rest_as_shortly_as_the_first_time()
    {
        BecomeSlow();
        RestFor(TimeSpan.FromSeconds(1));
        _clock.Now += Pace.BackoffResetAfter + TimeSpan.FromSeconds(1);

        BecomeSlow();

        RestFor(TimeSpan.FromSeconds(1));
    }

    [Fact]
    public void One_run_that_blocks_must_be_enough()
    {
        Run(2 * Pace.Blocked);
        Assert.False(_pace.IsQuick);
    }

    private void Run(TimeSpan takes)
    {
        long begin = _pace.Begin();
        _clock.Now += takes;
        _pace.End(begin, Pace.Long);
    }

    private void BecomeSlow()
    {
        for (int i = 0; i < Pace.MaxLongRuns; i++)
        {
            Assert.True(_pace.IsQuick);
            Run(2 * Pace.Long);
        }
    }

    private void RestFor(TimeSpan time)
    {
        _clock.Now += time - TimeSpan.FromMilliseconds(1);
        Assert.False(_pace.IsQuick);
        _clock.Now += TimeSpan.FromMilliseconds(1);
        Assert.True(_pace.IsQuick);
    }

    private sealed class HandTurnedClock : TimeProvider
    {
        public TimeSpan Now { get; set; } = TimeSpan.FromDays(1);

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => Now.Ticks;
    }
}
