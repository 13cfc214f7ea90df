using Akka.Actor;
using RaftActors.Internal.Diagnostics;
using RaftActors.Persistence;

namespace RaftActors.Internal.Members.Snapshots;

/// <summary>Finds the snapshot that a member starts from: the newest, or an older one that the log still reaches back to.</summary>
internal static class SnapshotSearch
{
    /// <returns><see cref="SnapshotFound"/>, <see cref="SnapshotsLost"/> or <see cref="NoUsableSnapshot"/>.</returns>
    public static async Task<object> RunAsync(Lazy<SnapshotStorage> storage, LogCompacted compaction)
    {
        LogIndex newest = compaction.Snapshot.Last.Index;
        List<string> reasons = [];
        bool isForeign = false;
        try
        {
            LogIndex index = newest;
            while (index >= compaction.Base.Index && index > LogIndex.Zero)
            {
                try
                {
                    StoredSnapshotHeader header = await storage.Value.VerifyAsync(index).ConfigureAwait(false);
                    if (WhyForeign(header.Info, index, compaction) is not { } why)
                    {
                        return new SnapshotFound(index, header.TotalSize, reasons.Count == 0 ? null : string.Join("; ", reasons));
                    }

                    isForeign = true;
                    reasons.Add(why);
                }
                catch (SnapshotUnusableException e) when (e.InnerException is not AskTimeoutException && !StorageTrouble.IsShortage(e))
                {
                    reasons.Add(e.Message);
                }

                index = await storage.Value.NewestBelowAsync(index).ConfigureAwait(false);
            }

            // A foreign snapshot means that folders were mixed up. A repair would delete what may be another member's only copy.
            return isForeign ? Unusable(compaction, string.Join("; ", reasons)) : new SnapshotsLost(string.Join("; ", reasons));
        }
        catch (Exception e)
        {
            return new NoUsableSnapshot(
                $"the log starts after {compaction.Base}, and the snapshot store cannot be read: {e.FullMessage()}", e);
        }
    }

    /// <summary>The refusal of a start, with what the operator can do.</summary>
    public static NoUsableSnapshot Unusable(LogCompacted compaction, string why)
    {
        string reason = $"the log starts after {compaction.Base}, and no snapshot that covers what is missing can be used: {why}. "
            + Diagnostics.Advice.MemberFaults.SeeStatus;
        return new NoUsableSnapshot(reason, new NoUsableSnapshotException(reason));
    }

    private static string? WhyForeign(SnapshotInfo found, LogIndex index, LogCompacted compaction) =>
        found.Membership.Identity.IsAnotherThan(compaction.State.Identity)
            ? $"snapshot {index} is of another stream with this number (identity {found.Membership.Identity}), "
                + $"the journal of stream {compaction.State.Identity}"
        : index == compaction.Snapshot.Last.Index && found.Last != compaction.Snapshot.Last
            ? $"snapshot {index} is of entry {found.Last}, the journal says {compaction.Snapshot.Last}"
        : null;
}
