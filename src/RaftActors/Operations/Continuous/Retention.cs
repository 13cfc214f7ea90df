using RaftActors.Disk;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Operations.BackupFolder;

namespace RaftActors.Internal.Operations.Continuous;

/// <summary>One pass that deletes what no moment within the retention needs, from the folders of this cluster's nodes.</summary>
/// <remarks>
/// The oldest such moment needs each stream's newest whole backup before it, and the entries after that backup. Only files from before
/// that moment are ever deleted, so the pass is safe beside the writers and beside the passes of other nodes.
/// </remarks>
/// <param name="settings">With the longest retention that a node of the cluster has.</param>
/// <param name="nodes">The names of the folders.</param>
/// <param name="members">Those of them whose nodes are still members. Their newest series stays, however long they are down.</param>
/// <param name="running">The streams of those nodes.</param>
/// <param name="intact">The whole backups that earlier passes have read. This one updates it.</param>
internal sealed class Retention(
    BackupSettings settings, string[] nodes, string[] members, HashSet<StreamKey> running, HashSet<string> intact)
{
    /// <summary>
    /// A running restore keeps backups from expiring with a hold file. One that is older than this is deleted, because its restore must
    /// have been killed.
    /// </summary>
    private static readonly TimeSpan MaxHold = TimeSpan.FromDays(1);

    /// <summary>Deletes the expired whole backups and log files, and then the empty folders of former members. It blocks.</summary>
    /// <param name="now">The date, in Unix milliseconds.</param>
    public void Run(long now)
    {
        long cutoff = EffectiveNow(now) - (long)settings.KeptFor.TotalMilliseconds;
        string[] folders = [.. nodes.Select(node => Path.Combine(settings.Folder, node))];
        (string Path, long End)[] series = [.. folders.SelectMany(SeriesOf)];

        // A stream that was deleted after the cutoff is in the first file of a series since then.
        Lazy<HashSet<StreamKey>?> recent = new(() => StreamsListedIn(series.Where(s => s.End >= cutoff).Select(s => s.Path)));
        Dictionary<StreamKey, long> keptIndexes = ExpireWholes(folders, cutoff, IsNeeded);

        // Most later series have entries after a whole backup that is kept, and would be read in vain by every pass.
        foreach ((string path, _) in series.Where(s => s.End < cutoff - settings.WholeInterval.TotalMilliseconds))
        {
            ExpireSeries(path, IsExpired);
        }

        DeleteFormerMembers(folders);

        bool IsNeeded(StreamKey stream) => running.Contains(stream) || recent.Value is null || recent.Value.Contains(stream);

        bool IsExpired(StreamRow row) =>
            row.Runs is not [.., var last] || last.Last <= keptIndexes.GetValueOrDefault(row.Key) || !IsNeeded(row.Key);
    }

    /// <summary>
    /// Reads a log file's header; null if the file is missing or damaged. A damaged file is never deleted, as it may not be ours.
    /// </summary>
    private static LogHeader? HeaderOf(string series, int number) => LogFile.TryReadHeader(series, number)?.Header;

    /// <summary>
    /// Returns the streams that existed when these series of log files began, as the first file of each lists them. Null if that is not
    /// known, because a series has files, but its first is missing or damaged.
    /// </summary>
    private static HashSet<StreamKey>? StreamsListedIn(IEnumerable<string> series)
    {
        HashSet<StreamKey> keys = [];
        foreach (string path in series)
        {
            if (HeaderOf(path, 0) is { } first)
            {
                keys.UnionWith(first.Streams.Select(row => row.Key));
            }
            else if (FolderLayout.FilesIn(path) is [_, ..])
            {
                return null;
            }
        }

        return keys;
    }

    /// <summary>
    /// Deletes the log files of a series in which all rows have expired, and the series itself if none is kept. The first file goes last,
    /// because it says which streams existed when the others were written.
    /// </summary>
    private static void ExpireSeries(string series, Predicate<StreamRow> isExpired)
    {
        bool isAnyKept = false;
        foreach (int number in FolderLayout.FilesIn(series).OrderDescending())
        {
            if (HeaderOf(series, number) is not { } header)
            {
                continue;
            }

            if (Array.TrueForAll(header.Streams, isExpired) && (number > 0 || !isAnyKept))
            {
                Delete(Path.Combine(series, FolderLayout.LogFile(number)));
            }
            else
            {
                isAnyKept = true;
            }
        }

        if (!isAnyKept)
        {
            Delete(SeriesSummary.PathIn(series));
            DeleteIfEmpty(series);
        }
    }

    /// <summary>Deletes a file. Another node's retention may already have deleted it, or its folder.</summary>
    private static void Delete(string path)
    {
        try
        {
            HeldFiles.Delete(path);
        }
        catch (DirectoryNotFoundException)
        {
            // Another node was faster.
        }
    }

    /// <summary>Deletes a folder unless it still has files or is gone already.</summary>
    private static void DeleteIfEmpty(string folder)
    {
        try
        {
            Directory.Delete(folder);
        }
        catch (IOException)
        {
            // It has files, perhaps not ours, or another node was faster.
        }
    }

    /// <summary>
    /// Deletes the whole backups from before the cutoff, except the newest intact one of each stream that is still needed. Damaged backups
    /// that are newer than that one stay too.
    /// </summary>
    /// <returns>The last index of the backup that is kept for each stream, or 0. No restore needs the entries up to there.</returns>
    private Dictionary<StreamKey, long> ExpireWholes(string[] folders, long cutoff, Predicate<StreamKey> isStreamNeeded)
    {
        Dictionary<StreamKey, long> keptIndexes = [];
        WholeFile[] wholes = [.. folders.SelectMany(FolderLayout.WholesIn)];
        intact.IntersectWith(wholes.Select(whole => whole.Path));
        foreach (IGrouping<StreamKey, WholeFile> old in wholes.Where(whole => whole.Time <= cutoff).GroupBy(whole => whole.Key))
        {
            // A damaged backup replaces nothing.
            bool isNeeded = isStreamNeeded(old.Key);
            WholeFile[] usable = [.. old.OrderByDescending(w => (w.Index, w.Time)).SkipWhile(w => isNeeded && !IsIntact(w))];
            WholeFile? kept = isNeeded ? usable.FirstOrDefault() : null;
            keptIndexes[old.Key] = kept?.Index ?? 0;
            foreach (WholeFile whole in usable.Where(whole => whole != kept))
            {
                Delete(whole.Path);
            }
        }

        return keptIndexes;
    }

    /// <summary>Deletes the folders of nodes that are no longer members, once all their series and whole backups have expired.</summary>
    private void DeleteFormerMembers(string[] folders)
    {
        foreach (string former in folders.Where(f => !members.Contains(Path.GetFileName(f)) && FolderLayout.SeriesIn(f) is []))
        {
            Array.ForEach([.. FolderLayout.PartialsIn(former)], Delete);
            DeleteIfEmpty(Path.Combine(former, FolderLayout.Wholes));
            DeleteIfEmpty(former);
        }
    }

    /// <summary>True if a whole backup passes its checksum. A success is remembered, so that later passes need not read the file.</summary>
    private bool IsIntact(WholeFile whole)
    {
        if (!intact.Contains(whole.Path) && !whole.IsIntact())
        {
            return false;
        }

        intact.Add(whole.Path);
        return true;
    }

    /// <summary>
    /// The date from which the retention counts back: now, or the start of the oldest running restore, so that nothing expires while that
    /// reads. Hold files older than <see cref="MaxHold"/> are deleted.
    /// </summary>
    private long EffectiveNow(long now)
    {
        long held = now;
        foreach ((string path, long began) in FolderLayout.HoldsIn(settings.Folder))
        {
            if (now - began > MaxHold.TotalMilliseconds)
            {
                Delete(path);
            }
            else
            {
                held = Math.Min(held, began);
            }
        }

        return held;
    }

    /// <summary>
    /// Lists the series in a node's folder, each with the date until which it describes the node. A series lasts until the next one begins,
    /// because its last state holds while the node is down. The newest lasts for ever if the node is still a member, and otherwise until
    /// its last file.
    /// </summary>
    private IEnumerable<(string Path, long End)> SeriesOf(string node)
    {
        (string Name, int, long Time)[] all = FolderLayout.SeriesIn(node);
        for (int i = 0; i < all.Length; i++)
        {
            string path = Path.Combine(node, all[i].Name);
            if (i + 1 < all.Length)
            {
                yield return (path, Math.Max(all[i].Time, all[i + 1].Time));
            }
            else if (members.Contains(Path.GetFileName(node)))
            {
                yield return (path, long.MaxValue);
            }
            else
            {
                yield return (path, HeaderOf(path, FolderLayout.FilesIn(path).LastOrDefault())?.Time ?? all[i].Time);
            }
        }
    }
}
