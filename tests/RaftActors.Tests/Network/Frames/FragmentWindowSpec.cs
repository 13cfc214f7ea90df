using RaftActors.Internal.Network.Frames;

namespace RaftActors.Tests.Network.Frames;

/// <summary>The window of fragments on a link that needs a fixed time to put each one on the wire.</summary>
[Trait("Tier", "Quick")]
public sealed class FragmentWindowSpec
{
    private const int Max = 32;

    [Fact]
    public void Long_link_must_get_the_whole_window_and_lose_it_when_idle()
    {
        FragmentWindow window = new(FragmentWindow.Burst, Max);

        Assert.Equal(Max, Transfer(window, fragments: 200, eachMs: 0.1, roundTripMs: 30));
        Assert.Equal(FragmentWindow.Burst, window.Size);
    }

    [Fact]
    public void Slow_link_must_hardly_get_more_than_the_least() =>
        Assert.InRange(Transfer(new(FragmentWindow.Burst, Max), fragments: 200, eachMs: 100, roundTripMs: 30), 8, 9);

    [Fact]
    public void Window_must_stay_within_a_lower_setting() =>
        Assert.Equal(3, Transfer(new(FragmentWindow.Burst, 3), fragments: 200, eachMs: 0.1, roundTripMs: 30));

    [Fact]
    public void Window_that_is_never_full_must_not_grow()
    {
        FragmentWindow window = new(FragmentWindow.Burst, Max);
        window.OnSent(TimeSpan.Zero);
        for (int i = 0; i < 100; i++)
        {
            window.OnSent(TimeSpan.FromMilliseconds(i));
            window.OnAcknowledged(TimeSpan.FromMilliseconds(i + 1), areWaiting: false);
        }

        Assert.Equal(FragmentWindow.Burst, window.Size);
    }

    /// <summary>Returns the most that were in flight.</summary>
    private static int Transfer(FragmentWindow window, int fragments, double eachMs, double roundTripMs)
    {
        Queue<double> acknowledgements = new();
        (double now, double wireFreeAt, int most) = (0, 0, 0);
        do
        {
            for (; fragments > 0 && window.HasRoom; fragments--)
            {
                window.OnSent(TimeSpan.FromMilliseconds(now));
                wireFreeAt = Math.Max(wireFreeAt, now) + eachMs;
                acknowledgements.Enqueue(wireFreeAt + roundTripMs);
            }

            most = Math.Max(most, acknowledgements.Count);
            now = acknowledgements.Dequeue();
            window.OnAcknowledged(TimeSpan.FromMilliseconds(now), areWaiting: fragments > 0);
        }
        while (fragments + acknowledgements.Count > 0);

        return most;
    }
}
