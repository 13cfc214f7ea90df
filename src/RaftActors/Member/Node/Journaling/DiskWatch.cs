using RaftActors.Internal.Diagnostics.Advice;

namespace RaftActors.Internal.Members.Node.Journaling;

/// <summary>
/// Diagnoses a running member's disk, for its health and its requests: whether the disk is slow, does not answer, or has lost entries that
/// the member had acknowledged. Runs in the node's actor.
/// </summary>
internal sealed class DiskWatch(INode node, JournalWrites writes)
{
    /// <summary>
    /// Since when each append from the leader has assumed entries beyond the end of this member's log; null if the latest did not. If that
    /// lasts, this member has lost entries that it had acknowledged.
    /// </summary>
    private TimeSpan? _behindLeaderSince;

    /// <summary>
    /// The index up to which the leader last assumed this member's log to reach, for the report that this member has lost entries.
    /// Meaningful only while <see cref="_behindLeaderSince"/> is set.
    /// </summary>
    private LogIndex _expectedByLeader;

    /// <summary>
    /// True if the commit index in the leader's latest append was beyond the end of this member's log. Together with a full disk, it shows
    /// that the others continue without this member.
    /// </summary>
    private bool _lacksCommitted;

    /// <summary>
    /// True if clients should not wait for the disk: it has confirmed no write for <see cref="Timeout"/>, or its oldest write has waited
    /// longer than both that and <c>client-timeout</c>.
    /// </summary>
    public bool IsSilent => writes.Silence >= Timeout || (writes.LongestWait >= Timeout && writes.LongestWait >= ClientTimeout);

    /// <summary>Explains that the disk does not answer or is slow, for the member's health; null if the disk is fine.</summary>
    public string? WhySlow
    {
        get
        {
            if (IsSilent)
            {
                return $"the journal has not confirmed a write for {(long)writes.LongestWait.TotalMilliseconds} ms: "
                    + "the disk does not answer, and this member serves no clients until it does";
            }

            if (writes.AverageTime >= node.Link.Settings.ElectionTimeoutMin)
            {
                return $"the journal takes {(long)writes.AverageTime.TotalMilliseconds} ms for a write: the disk is slow";
            }

            // A catalog reports this once for its tenants, which would all say the same.
            if (node.Link.Definition.IsDeclared && node.Link.Resources.Speed.SlowWriteTime(node.Now) is { } time)
            {
                return $"the journal takes {(long)time.TotalMilliseconds} ms for a write, far longer than on other nodes: the disk is slow";
            }

            return null;
        }
    }

    /// <summary>
    /// Explains why this member's log no longer grows: it has lost entries that it had acknowledged, or its disk is full. Null if neither
    /// is the case.
    /// </summary>
    public string? WhyItGetsNoEntries
    {
        get
        {
            if (_behindLeaderSince is { } since && node.Now - since >= Timeout)
            {
                return $"the leader reports that this member had acknowledged entries up to {_expectedByLeader}, but its log now ends at "
                    + $"{node.Core.LastEntry.Index}: it was restored from an old copy of its disk, or lost part of its data. "
                    + MemberFaults.SeeStatus;
            }

            if (_lacksCommitted && node.Link.DiskSpace == DiskSpace.Exhausted)
            {
                return $"this member takes no entries, and the others go on without it: {node.Link.Resources.WhyDiskFull}";
            }

            return null;
        }
    }

    /// <summary>Explains that the member has started on an old copy of its disk, and has not caught up since; null otherwise.</summary>
    public string? WhyOutdated => !node.Core.HasForgottenEntries ? null
        : $"this member lacks entries that it had when it last wrote to {node.Link.BackupFolder}, up to index "
            + $"{node.Core.Options.Forgotten.Index}: it was restored from an old copy of its disk, has lost part of its data, or a "
            + "restore has replaced its cluster. It neither votes nor serves until a leader has sent it those entries. "
            + $"{RemediesIfAlone}{MemberFaults.SeeStatus}";

    /// <summary>How long a symptom, such as an unconfirmed write, must last before the disk is blamed.</summary>
    public TimeSpan Timeout => node.Link.Settings.ElectionTimeoutMax * 1.5;

    /// <summary>A member that has others names no remedy for the whole cluster, because it cannot tell whether they are healthy.</summary>
    private string RemediesIfAlone => node.Core.Membership.Members is [_]
        ? "Start it on its current disk, or set Raft:RestoreUntil. Raft:AcceptLossUntil gives the entries up instead. "
        : "";

    /// <summary>How long a client waits for an answer by default.</summary>
    private TimeSpan ClientTimeout => node.Link.Settings.ClientTimeout;

    /// <summary>
    /// Compares a leader's append with the end of this member's log. While a leader probes for the point where the logs match, it may
    /// briefly assume too long a log. If it keeps doing so, this member has lost entries that it had acknowledged.
    /// </summary>
    public void OnAppend(AppendEntries append)
    {
        _lacksCommitted = append.Commit > node.Core.LastEntry.Index;
        if (append.Previous.Index <= node.Core.LastEntry.Index)
        {
            _behindLeaderSince = null;
            return;
        }

        _behindLeaderSince ??= node.Now;
        _expectedByLeader = append.Previous.Index;
    }

    /// <summary>
    /// Drops the suspicion of lost entries, because a new leader probes this member's log afresh, and may send what is missing.
    /// </summary>
    public void OnNewLeader() => _behindLeaderSince = null;
}
