using System.Runtime.CompilerServices;
using Microsoft.Win32.SafeHandles;

namespace RaftActors.Determinism;

/// <summary>A real folder whose syncs take virtual time. It knows what has been synced, and so what a loss of power may leave.</summary>
public sealed class Drive
{
    public const long UsualTotalBytes = 100L << 30;
    public const long UsualFreeBytes = 50L << 30;

    private const int SectorBytes = 512;
    private const int BlockBytes = 4096;

    private static readonly ConditionalWeakTable<SafeFileHandle, Inode> Open = [];

    private readonly SortedDictionary<string, Inode> _names = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, Inode> _syncedNames = new(StringComparer.Ordinal);

    /// <summary>The paths that may differ between those two, so that the sync of a folder need not look at all files.</summary>
    private readonly HashSet<string> _changedNames = new(StringComparer.Ordinal);

    public Drive(string folder)
    {
        Folder = Directory.CreateDirectory(folder).FullName;
        EventLoop.Current.Drives.Add(this);
    }

    public string Folder { get; }

    public long TotalBytes { get; init; } = UsualTotalBytes;

    /// <summary>What the system reports. At zero, reserving space fails.</summary>
    public long FreeBytes { get; set; } = UsualFreeBytes;

    /// <summary>Writes fail for lack of space, also within what a file has reserved, as with copy-on-write.</summary>
    public bool RefusesWrites { get; set; }

    /// <summary>If false, writes and syncs allocate nothing and are not refused, and a loss of power leaves nothing intact.</summary>
    public bool RemembersSyncs { get; init; } = true;

    /// <summary>Runs within each sync of a file. It blocks for as long as the sync takes, and returns whether that succeeds.</summary>
    public Func<bool> WhileSyncing { get; set; } = () => true;

    /// <summary>Gets the new name of each file that is renamed while a loss of power could still take some of its content.</summary>
    public Action<string>? OnUnsyncedRename { get; set; }

    /// <summary>Copies a folder that is on no drive, with the files that a process has open.</summary>
    public static void CopyFiles(string from, string to, SearchOption depth = SearchOption.AllDirectories)
    {
        foreach (string path in Directory.GetFiles(from, "*", depth))
        {
            Write(to + path[from.Length..], Read(path));
        }
    }

    /// <summary>Changes a file on the medium itself, so that no sync is pending afterwards.</summary>
    public static void Damage(string path, byte[] content)
    {
        File.WriteAllBytes(path, content);
        At(path)?._names.GetValueOrDefault(path)?.Synced = [.. content];
    }

    /// <summary>Whether a loss of power would leave these bytes in one of the files below a folder.</summary>
    public bool HasSynced(string folder, ReadOnlySpan<byte> bytes)
    {
        foreach ((string path, Inode file) in _syncedNames.Reverse())
        {
            if (path.StartsWith(folder, StringComparison.Ordinal) && file.Synced.AsSpan().IndexOf(bytes) >= 0)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>The chosen files whose name or content a loss of power could take.</summary>
    public IEnumerable<string> Unsynced(Func<string, bool> isChosen) =>
        from name in _names
        where isChosen(name.Key)
        where _syncedNames.GetValueOrDefault(name.Key) != name.Value || !name.Value.Synced.AsSpan().SequenceEqual(Read(name.Key))
        select name.Key;

    /// <summary>The files below a folder, on a drive or not, that have these bytes.</summary>
    public static IEnumerable<string> FilesWith(string folder, byte[] bytes) =>
        Directory.GetFiles(folder, "*", SearchOption.AllDirectories).Where(path => Read(path).AsSpan().IndexOf(bytes) >= 0).Order();

    /// <summary>Returns what the next process finds if this one ends now. With power, what is not synced stays so in the copy.</summary>
    /// <param name="losesPower">
    /// Each sector that was written since its file's last sync is then old or new. Each folder has its synced names or its present ones.
    /// </param>
    public Drive CopyTo(string folder, bool losesPower)
    {
        Drive copy = new(folder);
        if (!losesPower)
        {
            Dictionary<Inode, Inode> copies = _names.ToDictionary(n => n.Value, n => copy.Add(InCopy(n.Key), Read(n.Key), n.Value.Synced));
            foreach ((Inode file, Inode twin) in copies)
            {
                twin.Dropped.UnionWith(file.Dropped);
            }

            foreach ((string path, Inode file) in _syncedNames)
            {
                copy._syncedNames[InCopy(path)] = copies.GetValueOrDefault(file) ?? new Inode(copy) { Synced = file.Synced };
                copy._changedNames.Add(InCopy(path));
            }

            return copy;
        }

        foreach (string parent in _names.Keys.Concat(_syncedNames.Keys).Select(Path.GetDirectoryName).OfType<string>().Distinct())
        {
            foreach ((string path, Inode file) in In(parent, EventLoop.Current.Random.Next(2) == 0 ? _syncedNames : _names))
            {
                byte[] torn = Tear(file.Synced, file.Path is null ? file.Synced : Read(file.Path));
                copy._syncedNames[InCopy(path)] = copy.Add(InCopy(path), torn, torn);
            }
        }

        return copy;

        string InCopy(string path) => copy.Folder + path[Folder.Length..];
    }

    internal static Drive? At(string path) => EventLoop.Current.Drives.FindLast(drive =>
        path.StartsWith(drive.Folder, StringComparison.Ordinal) && path.AsSpan(drive.Folder.Length) is [] or ['/' or '\\', ..]);

    internal static bool IsFull(SafeFileHandle handle) => Open.TryGetValue(handle, out Inode? file) && file.Drive.FreeBytes == 0;

    internal static bool RemembersSyncsOf(SafeFileHandle handle) => TrackedFileOf(handle) is not null;

    /// <summary>Finds the file of a handle that native code has opened on Linux.</summary>
    internal static void Adopt(SafeFileHandle handle)
    {
        if (!Open.TryGetValue(handle, out _) && new FileInfo($"/proc/self/fd/{handle.DangerousGetHandle()}").LinkTarget is { } path)
        {
            At(path)?.OnOpened(path, handle);
        }
    }

    /// <summary>Returns how many of the bytes are written.</summary>
    internal static int BeginWrite(SafeFileHandle handle, long offset, int length)
    {
        if (TrackedFileOf(handle) is not { } file || length == 0)
        {
            return length;
        }

        length = file.Drive.RefusesWrites ? EventLoop.Current.Random.Next(length) / BlockBytes * BlockBytes : length;
        for (long sector = offset / SectorBytes; sector * SectorBytes < offset + length; sector++)
        {
            file.Dropped.Remove(sector);
            file.Written.Add(sector);
        }

        return length;
    }

    internal static bool TrySync(SafeFileHandle handle)
    {
        if (!Open.TryGetValue(handle, out Inode? file))
        {
            return true;
        }

        if (!file.Drive.RemembersSyncs)
        {
            return file.Drive.WhileSyncing();
        }

        // A sync need not cover what is written while it runs.
        long[] written = [.. file.Written];
        int length = (int)RandomAccess.GetLength(handle);

        // Most syncs are those of a log, which changes a few sectors of a large file.
        bool isPartial = file.WasSyncedHere && written.Length > 0 && length == file.Synced.Length;
        int start = isPartial ? (int)written.Min() * SectorBytes : 0;
        int end = isPartial ? Math.Min(length, ((int)written.Max() + 1) * SectorBytes) : length;
        byte[] content = Read(handle, start, end - start);
        file.Written.Clear();
        if (!file.Drive.WhileSyncing())
        {
            file.Dropped.UnionWith(written);
            return false;
        }

        foreach (int at in file.Dropped.Select(sector => (int)sector * SectorBytes).Where(at => at >= start && at < end))
        {
            Span<byte> sector = content.AsSpan(at - start, Math.Min(SectorBytes, end - at));
            sector.Clear();
            file.Synced.Skip(at).Take(sector.Length).ToArray().CopyTo(sector);
        }

        if (isPartial)
        {
            content.CopyTo(file.Synced, start);
        }
        else
        {
            (file.Synced, file.WasSyncedHere) = (content, true);
        }

        return true;
    }

    // It never hangs: the runtime creates folders under a lock of the process, which all simulated machines share.
    internal void SyncFolder(string folder)
    {
        folder = Path.TrimEndingDirectorySeparator(folder);
        Substitutes.Threads.Sleep(1);
        foreach (string path in _changedNames.Where(path => IsIn(folder, path)).ToArray())
        {
            _changedNames.Remove(path);
            _syncedNames.Remove(path);
            if (_names.TryGetValue(path, out Inode? file))
            {
                _syncedNames.Add(path, file);
            }
        }
    }

    internal void OnOpened(string path, SafeFileHandle handle)
    {
        if (_names.TryAdd(path, new Inode(this) { Path = path }))
        {
            _changedNames.Add(path);
        }

        Open.Add(handle, _names[path]);
    }

    /// <param name="to">Null if the file was deleted.</param>
    internal void OnMoved(string from, string? to)
    {
        _changedNames.Add(from);
        if (_names.Remove(from, out Inode? file) && (file.Path = to) is not null)
        {
            OnMoved(to!, null);
            _names[to!] = file;
            if (OnUnsyncedRename is not null && !file.Synced.AsSpan().SequenceEqual(Read(to!)))
            {
                OnUnsyncedRename(to!);
            }
        }
    }

    private static Inode? TrackedFileOf(SafeFileHandle handle) =>
        Open.TryGetValue(handle, out Inode? file) && file.Drive.RemembersSyncs ? file : null;

    private static List<KeyValuePair<string, Inode>> In(string folder, SortedDictionary<string, Inode> names) =>
        [.. names.Where(name => IsIn(folder, name.Key))];

    private static bool IsIn(string folder, string path) => Path.GetDirectoryName(path.AsSpan()).SequenceEqual(folder);

    private static byte[] Tear(byte[] synced, byte[] written)
    {
        Random random = EventLoop.Current.Random;
        double share = random.GetItems([0, 0.5, 0.5, 0.9], 1)[0];
        byte[] torn = new byte[random.NextDouble() < share ? written.Length : synced.Length];
        for (int at = 0; at < torn.Length; at += SectorBytes)
        {
            byte[] source = at < written.Length && random.NextDouble() < share ? written : synced;
            if (Math.Min(SectorBytes, Math.Min(source.Length, torn.Length) - at) is > 0 and int length)
            {
                source.AsSpan(at, length).CopyTo(torn.AsSpan(at));
            }
        }

        return torn;
    }

    private static byte[] Read(string path)
    {
        // Lock files are empty, and cannot be opened.
        if (new FileInfo(path) is not { Exists: true, Length: > 0 })
        {
            return [];
        }

        if (EventLoop.Current.LockedFiles.GetValueOrDefault(path) is { IsClosed: false } locked)
        {
            return Read(locked);
        }

        using SafeFileHandle handle = File.OpenHandle(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
        return Read(handle);
    }

    private static byte[] Read(SafeFileHandle handle) => Read(handle, 0, (int)RandomAccess.GetLength(handle));

    private static byte[] Read(SafeFileHandle handle, int offset, int length)
    {
        byte[] content = GC.AllocateUninitializedArray<byte>(length);
        return RandomAccess.Read(handle, content, offset) == length ? content : throw new IOException("A read was incomplete.");
    }

    private static void Write(string path, byte[] content)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllBytes(path, content);
    }

    private Inode Add(string path, byte[] content, byte[] synced)
    {
        Write(path, content);
        _changedNames.Add(path);
        return _names[path] = new Inode(this) { Path = path, Synced = synced };
    }

    private sealed class Inode(Drive drive)
    {
        public Drive Drive => drive;

        /// <summary>Null once it is deleted.</summary>
        public string? Path { get; set; }

        public byte[] Synced { get; set; } = [];

        /// <summary>False in a copy until its first sync, because <see cref="Written"/> lacks the writes of the previous process.</summary>
        public bool WasSyncedHere { get; set; }

        /// <summary>The sectors that were written at an offset since the last sync began.</summary>
        public HashSet<long> Written { get; } = [];

        /// <summary>Those of a failed sync. As on Linux, readers see them, but no sync stores them until they are written again.</summary>
        public HashSet<long> Dropped { get; } = [];
    }
}
