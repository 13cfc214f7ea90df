using System.Globalization;

namespace RaftActors.Features.Keys;

/// <summary>Warns while there is still time, when keys arrive faster than their limit and retention allow.</summary>
internal sealed class KeyForecast
{
    private const double NearlyFull = 0.8;

    /// <summary>Below this share of the limit, a high rate is taken for a burst.</summary>
    private const double Notable = 0.25;

    private static readonly long Interval = TimeSpan.FromSeconds(5).Ticks;
    private static readonly long Window = TimeSpan.FromMinutes(1).Ticks;

    // The rate is that since the older sample, so of the last one to two windows.
    private Sample _older, _recent;
    private long _reviewedAt;
    private bool _isWarning;

    /// <summary>The time of the last command with a key, also of one that was refused.</summary>
    public long Now { get; set; }

    /// <summary>The keys were replaced, and their sums start again.</summary>
    public void Reset() => (_older, _recent) = (default, default);

    /// <summary>Returns the news for the node, if there is any.</summary>
    /// <param name="keys">The number of all keys that were ever added.</param>
    /// <param name="added">Their bytes.</param>
    /// <param name="stored">The bytes of those that have not expired.</param>
    /// <param name="options">The limit and the retention.</param>
    /// <param name="isOnDisk">Where the keys are.</param>
    public KeysFilling? Review(long keys, long added, long stored, FeatureOptions options, bool isOnDisk)
    {
        long limit = options.KeyLimit(isOnDisk);
        double share = (double)stored / limit;
        if (Now == 0 || (Now - _reviewedAt < Interval && (_isWarning || share < NearlyFull)))
        {
            return null;
        }

        _reviewedAt = Now;
        if (Now - _recent.Time >= Window)
        {
            Sample sample = new(Now, keys, added);
            (_older, _recent) = (Now - _recent.Time >= 2 * Window ? sample : _recent, sample);
        }

        double seconds = Math.Max(Interval, Now - _older.Time) / (double)TimeSpan.TicksPerSecond;
        (double rate, double bytesPerSecond) = ((keys - _older.Keys) / seconds, (added - _older.Bytes) / seconds);
        double overload = bytesPerSecond * options.IdempotencyKeyRetention.TotalSeconds / limit;
        bool wasWarning = _isWarning;
        _isWarning = share >= NearlyFull || (share >= Notable && overload >= 1);
        if (!_isWarning)
        {
            return wasWarning ? new KeysFilling(null, 0) : null;
        }

        string pace = overload < 1 ? ""
            : string.Create(CultureInfo.InvariantCulture, $", and {rate:0.#} arrive a second, where it allows {rate / overload:0.#}");
        return new KeysFilling(
            $"idempotency keys take {(long)(share * 100)}% of max-idempotency-bytes{pace}. At the limit, new keys are refused: "
                + $"shorten idempotency-key-retention, or {FeatureOptions.HowToRaiseLimit(isOnDisk)}",
            Now + Math.Min(2 * Window, options.IdempotencyKeyRetention.Ticks));
    }

    private readonly record struct Sample(long Time, long Keys, long Bytes);
}

/// <summary>Why the keys need attention until that time, unless more arrive; null if they need none.</summary>
internal sealed record KeysFilling(string? Why, long Until) : IFeatureInput;
