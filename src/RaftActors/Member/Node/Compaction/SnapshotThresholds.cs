using RaftActors.Configuration;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members.Node.Apply;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Members.Node.Compaction;

/// <summary>Decides whether enough has been applied for the next snapshot.</summary>
internal sealed class SnapshotThresholds(INode node, Applying applying, MachineView machine, RaftRandomness randomness)
{
    private const double LogToState = 0.6;
    private const int LongLogEntries = 100_000;
    private const long LongLogBytes = 64 << 20;
    private const long WorthFreeingBytes = 4 << 20;

    private long _appliedBytes;
    private double _draw;
    private (StreamMembership? Among, double Value) _rank;
    private bool _hasWarned;

    /// <summary>The size of the newest snapshot.</summary>
    public long StateBytes { get; set; }

    /// <summary>Counts from here, up to thresholds with a new random spread: members should not all save at the same time.</summary>
    public void Restart()
    {
        _appliedBytes = applying.AppliedBytes;
        _draw = node.Link.Settings.SnapshotSpread == 0 ? 0 : (randomness.Next() >> 11) / (double)(1L << 53);
    }

    public void OnRestored(long stateBytes) => (StateBytes, _appliedBytes) = (stateBytes, applying.AppliedBytes);

    /// <param name="entries">Applied since the newest snapshot.</param>
    public bool IsDue(long entries)
    {
        (long bytes, long stateBytes) = (applying.AppliedBytes - _appliedBytes, node.Link.Status.IsOnDisk ? 0 : StateBytes);

        // Writes must not be refused for the sake of a log that a snapshot would free.
        return IsDue(node.Link.Settings, entries, bytes, stateBytes, _draw, Rank())
            || (node.Link.Resources.IsLow && node.Link.Settings.SnapshotEveryBytes > 0 && bytes >= Math.Max(WorthFreeingBytes, stateBytes));
    }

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

    public void WarnOfLongLog(long entries)
    {
        if (!machine.Traits.SupportsSnapshots && !_hasWarned && (entries >= LongLogEntries || applying.AppliedBytes >= LongLogBytes))
        {
            _hasWarned = true;
            string remedy = machine.Traits.IsTyped
                ? "Implement ISnapshotOf<TState>, whose Save returns the state and whose Load replaces it"
                : "Implement SupportsSnapshots, SaveSnapshotAsync and LoadSnapshotAsync";
            StoreLogLines.NoSnapshots(node.Log, node.Link.Id, node.Link.Self, entries, remedy);
        }
    }

    /// <summary>This member's position among the members, from 0 to below 1.</summary>
    private double Rank()
    {
        StreamMembership membership = node.Core.Membership;
        if (!ReferenceEquals(membership, _rank.Among))
        {
            int before = membership.Members.Count(member => member.Id.Value < node.Link.Self.Value);
            _rank = (membership, before / (double)Math.Max(before + 1, membership.Members.Length));
        }

        return _rank.Value;
    }

    /// <summary>A small state is cheap to save, and a journal many times its size is long to read at a start.</summary>
    private static long BytesBetween(StreamSettings settings, long stateBytes)
    {
        const int Growth = 4;
        (long most, long small) = (settings.SnapshotEveryBytes, settings.SnapshotSmallAfter);
        return small == 0 ? most : Math.Min(most, Math.Max(small, Growth * stateBytes));
    }
}
