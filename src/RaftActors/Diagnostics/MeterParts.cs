using System.Diagnostics.Metrics;

namespace RaftActors.Internal.Diagnostics;

/// <summary>
/// A meter, and further meters of its name for the gauges that outgrow it. OpenTelemetry keeps 2,000 series for an instrument of one meter,
/// and with cumulative temporality never forgets one. Thread-safe.
/// </summary>
internal sealed class MeterParts(Meter first, TimeProvider time)
{
    /// <summary>Some versions of the SDK count their own reserved series towards the 2,000.</summary>
    public const int SeriesInPart = 1990;

    private readonly Lock _lock = new();
    private int _opened;

    public Meter First => first;

    public TimeProvider Time => time;

    /// <summary>
    /// Null when no more may be spent on readings of this priority. The SDK accepts 1,000 instruments in its life, disposed ones included.
    /// Half of them are left to the application.
    /// </summary>
    public Meter? Open(ReadingPriority priority)
    {
        int limit = priority switch
        {
            ReadingPriority.Detail => 150,
            ReadingPriority.Presence => 350,
            _ => 500,
        };
        int number;
        lock (_lock)
        {
            if (_opened >= limit)
            {
                return null;
            }

            number = ++_opened;
        }

        // The version identifies a meter in every SDK; its tags do so only in recent ones.
        return new Meter(first.Name, $"{first.Version}+{number}");
    }
}
