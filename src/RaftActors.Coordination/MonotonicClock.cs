using System.Diagnostics;

namespace RaftActors.Coordination;

/// <summary>
/// The only clock that locks use. On Linux it is <c>CLOCK_MONOTONIC</c>, which keeps running while the process is stopped or collects
/// garbage and is not set with the date. It does stop while the whole machine is suspended.
/// </summary>
internal static class MonotonicClock
{
    private static readonly long Origin = Stopwatch.GetTimestamp();

    public static TimeSpan Read() => Stopwatch.GetElapsedTime(Origin);
}
