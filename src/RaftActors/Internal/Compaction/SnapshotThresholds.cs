using RaftActors.Configuration;

namespace RaftActors.Internal.Compaction;

/// <summary>Decides whether enough has been applied for the next snapshot.</summary>
internal static class SnapshotThresholds
{
    private const double LogToState = 0.6;

    /// <param name="settings">The stream's.</param>
    /// <param name="entries">Applied since the newest snapshot.</param>
    /// <param name="bytes">Their size.</param>
    /// <param name="stateBytes">What the newest snapshot has cost to write.</param>
    /// <param name="draw">From 0 to below 1, for <c>snapshot-spread</c>.</param>
    /// <param name="rank">From 0 to below 1, and different for each member.</param>
    public static bool IsDue(StreamSettings settings, long entries, long bytes, long stateBytes, double draw, double rank)
    {
        double part = 1 - (settings.SnapshotSpread * draw);

        // Thresholds that were set are kept to. With auto, a large state waits until the log is about half as large: the cost for
        // each write is then constant, and a replay takes about as long as loading the snapshot.
        if (settings.AreSnapshotThresholdsAuto)
        {
            // Each member has its own period, so that they rarely save a large state at the same time.
            (entries, bytes) = ((long)(entries * (1 + rank)), (long)(bytes * (1 + rank)));
            if (bytes < stateBytes * LogToState)
            {
                return false;
            }
        }

        long entryLimit = (long)Math.Ceiling(settings.SnapshotEveryEntries * part);
        long byteLimit = (long)Math.Ceiling(BytesBetween(settings, stateBytes) * part);
        return (entryLimit > 0 && entries >= entryLimit) || (byteLimit > 0 && bytes >= byteLimit);
    }

    /// <summary>A small state is cheap to save, and a journal many times its size is long to read at a start.</summary>
    private static long BytesBetween(StreamSettings settings, long stateBytes)
    {
        const int Growth = 4;
        (long most, long small) = (settings.SnapshotEveryBytes, settings.SnapshotSmallAfter);
        return small == 0 ? most : Math.Min(most, Math.Max(small, Growth * stateBytes));
    }
}
