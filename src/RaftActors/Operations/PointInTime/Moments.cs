using System.Globalization;

namespace RaftActors.Internal.Operations.PointInTime;

/// <summary>The times of a backup folder, which are Unix milliseconds, as text.</summary>
internal static class Moments
{
    /// <summary>Formats a time in Unix milliseconds as UTC, in a form that <c>--until</c> accepts.</summary>
    public static string Text(long time) =>
        DateTimeOffset.FromUnixTimeMilliseconds(time).ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);

    /// <summary>Formats periods as a list of "FROM to UNTIL" for a message, or as "no moment" if there are none.</summary>
    public static string Text(IEnumerable<(long From, long Until)> periods) =>
        string.Join(", ", periods.Select(static period => $"{Text(period.From)} to {Text(period.Until)}").DefaultIfEmpty("no moment"));
}
