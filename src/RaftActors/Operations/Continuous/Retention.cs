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
    /// <summary>A restore that was killed has left its hold.</summary>
    private static readonly TimeSpan MaxHold = TimeSpan.FromDays(1);

    /// <summary>It blocks.</summary>
    public void Run(long now)
    {
        long cutoff = HeldAt(now) - (long)settings.KeptFor.TotalMilliseconds;
        string[] folders = [.. nodes.Select(node => Path.Combine(settings.Folder, node))];
        (string Path, long End)[] series = [.. folders.SelectMany(SeriesOf)];

        // A stream that was deleted after the cutoff is in the first file of a series since then.
        Lazy<HashSet<StreamKey>?> recent = new(() => ListedIn(series.Where(s => s.End >= cutoff).Select(s => s.Path)));
        Dictionary<StreamKey, long> floors = [];
        WholeFile[] wholes = [.. folders.SelectMany(FolderLayout.WholesIn)];
        intact.IntersectWith(wholes.Select(whole => whole.Path));
        foreach (IGrouping<StreamKey, WholeFile> old in wholes.Where(whole => whole.Time <= cutoff).GroupBy(whole => whole.Key))
        {
            // A damaged backup replaces nothing.
            bool isNeeded = IsNeeded(old.Key);
            WholeFile[] usable = [.. old.OrderByDescending(w => (w.Index, w.Time)).SkipWhile(w => isNeeded && !IsIntact(w))];
            WholeFile? kept = isNeeded ? usable.FirstOrDefault() : null;
            floors[old.Key] = kept?.Index ?? 0;
            foreach (WholeFile whole in usable.Where(whole => whole != kept))
            {
                Delete(whole.Path);
            }
        }

        // Most later series have entries after a whole backup that is kept, and would be read in vain by every pass.
        foreach ((string path, _) in series.Where(s => s.End < cutoff - settings.WholeInterval.TotalMilliseconds))
        {
            Expire(path, row => row.Runs is not [.., var last] || last.Last <= floors.GetValueOrDefault(row.Key) || !IsNeeded(row.Key));
        }

        foreach (string former in folders.Where(f => !members.Contains(Path.GetFileName(f)) && FolderLayout.SeriesIn(f) is []))
        {
            Array.ForEach([.. FolderLayout.PartialsIn(former)], Delete);
            DeleteIfEmpty(Path.Combine(former, FolderLayout.Wholes));
            DeleteIfEmpty(former);
        }

        bool IsNeeded(StreamKey stream) => running.Contains(stream) || recent.Value?.Contains(stream) != false;
    }

    /// <summary>Null for a file that is missing or damaged. A damaged one is never deleted, because it may not be ours.</summary>
    private static LogHeader? HeaderOf(string series, int number) => LogFile.TryReadHeader(series, number)?.Header;

    /// <summary>Null if that cannot be told.</summary>
    private static HashSet<StreamKey>? ListedIn(IEnumerable<string> series)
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

    /// <summary>The first file goes last: it says which streams there were when the others were written.</summary>
    private static void Expire(string series, Predicate<StreamRow> isExpired)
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

    private bool IsIntact(WholeFile whole) => intact.Contains(whole.Path) || (whole.IsIntact() && intact.Add(whole.Path));

    /// <summary>While a restore runs, time stands still for the retention.</summary>
    private long HeldAt(long now)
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

    /// <summary>A series lasts until the next one begins, because its last state holds while the node is down.</summary>
    private IEnumerable<(string Path, long End)> SeriesOf(string node)
    {
        (string Name, int, long Time)[] all = FolderLayout.SeriesIn(node);
        for (int i = 0; i < all.Length; i++)
        {
            string path = Path.Combine(node, all[i].Name);
            yield return (path, i + 1 < all.Length ? Math.Max(all[i].Time, all[i + 1].Time)
                : members.Contains(Path.GetFileName(node)) ? long.MaxValue
                : HeaderOf(path, FolderLayout.FilesIn(path).LastOrDefault())?.Time ?? all[i].Time);
        }
    }
}
