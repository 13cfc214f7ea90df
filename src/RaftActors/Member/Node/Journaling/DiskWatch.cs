using RaftActors.Internal.Diagnostics.Advice;

namespace RaftActors.Internal.Members.Node.Journaling;

/// <summary>
/// What a member can tell about its disk while it runs: that it is slow, does not answer, or has forgotten what it had confirmed.
/// </summary>
internal sealed class DiskWatch(INode node, JournalWrites writes)
{
    private TimeSpan? _lacksSince;
    private LogIndex _expected;
    private bool _lacksCommitted;

    /// <summary>Clients should not wait for the disk: it has stopped confirming writes, or takes longer for one than they wait.</summary>
    public bool IsSilent => writes.Silence >= Timeout || (writes.LongestWait >= Timeout && writes.LongestWait >= ClientTimeout);

    /// <summary>Why the disk is to blame when this member is slow; null when it is not.</summary>
    public string? WhySlow =>
        IsSilent
            ? $"the journal has not confirmed a write for {(long)writes.LongestWait.TotalMilliseconds} ms: the disk does not answer, "
                + "and this member serves no clients until it does"
        : writes.AverageTime >= node.Link.Settings.ElectionTimeoutMin
            ? $"the journal takes {(long)writes.AverageTime.TotalMilliseconds} ms for a write: the disk is slow"

        // A catalog speaks for its tenants, which would all say the same.
        : node.Link.Definition.IsDeclared && node.Link.Resources.Speed.SlowWriteTime(node.Now) is { } time
            ? $"the journal takes {(long)time.TotalMilliseconds} ms for a write, far longer than on other nodes: the disk is slow"
        : null;

    /// <summary>Why this member gets no entries any more; null when it does.</summary>
    public string? WhyNotFed =>
        _lacksSince is { } since && node.Now - since >= Timeout
            ? $"the leader reports that this member had acknowledged entries up to {_expected}, but its log now ends at "
                + $"{node.Core.LastEntry.Index}: it was restored from an old copy of its disk, or lost part of its data. "
                + MemberFaults.SeeStatus
        : _lacksCommitted && node.Link.DiskSpace == DiskSpace.Exhausted
            ? $"this member takes no entries, and the others go on without it: {node.Link.Resources.WhyDiskFull}"
            : null;

    public TimeSpan Timeout => node.Link.Settings.ElectionTimeoutMax * 1.5;

    private TimeSpan ClientTimeout => node.Link.Settings.ClientTimeout;

    /// <summary>
    /// The leader says what this member's log holds as far as it knows. While it looks for the place where both logs part, that can be too
    /// much for a moment; when it stays so, it was acknowledged once.
    /// </summary>
    public void OnAppend(AppendEntries append)
    {
        _lacksCommitted = append.Commit > node.Core.LastEntry.Index;
        if (append.Previous.Index <= node.Core.LastEntry.Index)
        {
            _lacksSince = null;
            return;
        }

        _lacksSince ??= node.Now;
        _expected = append.Previous.Index;
    }

    /// <summary>Another member leads: it starts over, and may send what is missing here.</summary>
    public void OnNewLeader() => _lacksSince = null;
}
