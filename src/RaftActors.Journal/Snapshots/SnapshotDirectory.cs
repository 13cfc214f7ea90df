using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using RaftActors.Disk;
using RaftActors.Journal.Storage;

namespace RaftActors.Journal.Snapshots;

/// <summary>One snapshot file, as its name tells.</summary>
internal readonly record struct SnapshotEntry(string Path, long SequenceNr, long Ticks);

/// <summary>
/// The files: one folder per persistence id, one file per snapshot, named by number and time. A file gets its name when its content is
/// durable, so a crash leaves the previous snapshots and at most a temporary file. One call at a time.
/// </summary>
internal sealed class SnapshotDirectory(IFileSystem files, string root, bool fsync)
{
    private const string Extension = ".snap";
    private const string TemporaryExtension = ".tmp";

    private readonly Dictionary<string, FolderIndex> _indexes = new(StringComparer.Ordinal);

    public void Save(SnapshotHeader header, ReadOnlySpan<byte> payload)
    {
        files.CreateDirectory(root);
        string folder = Folder(header.PersistenceId);
        files.CreateDirectory(folder);
        string path = Path.Combine(folder, string.Create(CultureInfo.InvariantCulture, $"{Prefix(header.SequenceNr)}{header.Ticks:d20}{Extension}"));
        string temporary = path + "." + Guid.NewGuid().ToString("N") + TemporaryExtension;
        try
        {
            using (IStorageFile file = files.Open(temporary, StorageMode.CreateNew))
            {
                SnapshotFile.Write(file, header, payload);
                if (fsync)
                {
                    file.Sync(metadata: true);
                }
            }

            HeldFiles.Retry(path, () => files.Rename(temporary, path));
            _indexes.GetValueOrDefault(folder)?.Add(new SnapshotEntry(path, header.SequenceNr, header.Ticks));
        }
        catch
        {
            _indexes.Remove(folder);
            TryDelete(temporary);
            throw;
        }

        if (fsync)
        {
            files.SyncDirectory(folder);
        }
    }

    /// <summary>The snapshots of the persistence id, newest first.</summary>
    /// <param name="persistenceId">The persistence id.</param>
    /// <param name="only">The only sequence number that is asked for, if it is one.</param>
    public List<SnapshotEntry> Find(string persistenceId, long? only = null)
    {
        // Only a listing may say that a snapshot is missing: an operator may have put it back.
        string folder = Folder(persistenceId);
        List<SnapshotEntry> found = Indexed(folder, only) is [_, ..] known && known.TrueForAll(entry => File.Exists(entry.Path))
            ? known
            : List(folder, only);
        found.Sort((a, b) => (b.SequenceNr, b.Ticks).CompareTo((a.SequenceNr, a.Ticks)));
        return found;
    }

    public (SnapshotHeader Header, byte[] Payload) Load(string persistenceId, SnapshotEntry entry)
    {
        using IStorageFile file = HeldFiles.Retry(entry.Path, () => files.Open(entry.Path, StorageMode.Read));
        (SnapshotHeader header, byte[] payload) = SnapshotFile.Read(file, entry.Path);
        return string.Equals(header.PersistenceId, persistenceId, StringComparison.Ordinal) && header.SequenceNr == entry.SequenceNr && header.Ticks == entry.Ticks
            ? (header, payload)
            : throw new JournalException($"The snapshot {entry.Path} is of [{header.PersistenceId}], event {header.SequenceNr}: the file was renamed.");
    }

    public void Delete(string persistenceId, Func<SnapshotEntry, bool> which, long? only = null)
    {
        // The place of each block is cleared before it is saved, so there is usually nothing to delete.
        string folder = Folder(persistenceId);
        bool deleted = false;
        IOException? held = null;
        foreach (SnapshotEntry entry in (Indexed(folder, only) is [] ? [] : Find(persistenceId, only)).Where(which))
        {
            try
            {
                // The files behind one that stays held go too, and the snapshots of other streams do not wait for each of them.
                HeldFiles.Retry(entry.Path, () => files.Delete(entry.Path), held is null ? null : TimeSpan.Zero);
                _indexes.GetValueOrDefault(folder)?.Remove(entry);
                deleted = true;
            }
            catch (IOException e) when (HeldFiles.MayBeHeld(e))
            {
                held ??= e;
            }
        }

        if (deleted && fsync)
        {
            files.SyncDirectory(folder);
        }

        if (held is not null)
        {
            throw held;
        }

        if (deleted)
        {
            DeleteIfEmpty(folder);
        }
    }

    /// <summary>Removes what crashes left half written.</summary>
    public void Sweep()
    {
        if (!Directory.Exists(root))
        {
            return;
        }

        foreach (string folder in Directory.GetDirectories(root))
        {
            foreach (string path in files.List(folder).Where(p => p.EndsWith(TemporaryExtension, StringComparison.Ordinal)))
            {
                TryDelete(path);
            }
        }
    }

    // Otherwise every deleted tenant would leave its folder behind. A link is the operator's. Only after a deletion, because states on disk
    // may have their folders in the same directory.
    private void DeleteIfEmpty(string folder)
    {
        try
        {
            if (new DirectoryInfo(folder) is { LinkTarget: null } info && !info.EnumerateFileSystemInfos().Any())
            {
                _indexes.Remove(folder);
                info.Delete();
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // An empty folder does no harm.
        }
    }

    private List<SnapshotEntry>? Indexed(string folder, long? only) =>
        only is { } number ? _indexes.GetValueOrDefault(folder)?.Find(number) : null;

    private List<SnapshotEntry> List(string folder, long? only)
    {
        _indexes.Remove(folder);
        List<SnapshotEntry> all = Directory.Exists(folder) ? [.. files.List(folder).Select(Parse).OfType<SnapshotEntry>()] : [];
        if (only is null)
        {
            return all;
        }

        if (all.Count >= FolderIndex.MinFiles)
        {
            _indexes[folder] = new FolderIndex(all);
        }

        return all.FindAll(entry => entry.SequenceNr == only);
    }

    // Readable where the id allows, and different for different ids in any case.
    private string Folder(string persistenceId)
    {
        StringBuilder readable = new();
        foreach (char c in persistenceId.AsSpan(0, Math.Min(60, persistenceId.Length)))
        {
            readable.Append(char.IsAsciiLetterOrDigit(c) || c is '-' or '_' ? c : '_');
        }

        string hash = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(persistenceId)).AsSpan(0, 12));
        return Path.Combine(root, $"{readable}-{hash}");
    }

    private static string Prefix(long sequenceNr) => string.Create(CultureInfo.InvariantCulture, $"{sequenceNr:d20}-");

    private static SnapshotEntry? Parse(string path)
    {
        string name = Path.GetFileName(path);
        int dash = name.IndexOf('-', StringComparison.Ordinal);
        return name.EndsWith(Extension, StringComparison.Ordinal) && dash > 0
            && long.TryParse(name.AsSpan(0, dash), NumberStyles.None, CultureInfo.InvariantCulture, out long number)
            && long.TryParse(name.AsSpan(dash + 1, name.Length - dash - 1 - Extension.Length), NumberStyles.None, CultureInfo.InvariantCulture, out long ticks)
            && ticks <= DateTime.MaxValue.Ticks
                ? new SnapshotEntry(path, number, ticks)
                : null;
    }

    private void TryDelete(string path)
    {
        try
        {
            files.Delete(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Sweep tries again at the next start.
        }
    }
}
