using System.Globalization;
using System.Runtime.InteropServices;

namespace RaftActors.Hosting.Watchers;

/// <summary>
/// The inotify watches of this process, as Linux lists them in /proc (proc_pid_fdinfo(5)). A recursive <see cref="FileSystemWatcher"/> is
/// an inotify instance with one watch for each folder. When a watch is removed, it treats the folder as deleted, and carries on.
/// </summary>
internal static class InotifyWatches
{
    private const int CloseOnExec = 0x80000;
    private const int NoSpace = 28;
    private const uint DeleteSelf = 0x400;

    private static readonly EnumerationOptions Subfolders = new()
    {
        RecurseSubdirectories = true,
        AttributesToSkip = FileAttributes.ReparsePoint,
    };

    /// <summary>Removes the watches of the folders and their subfolders from the instances that also watch the root.</summary>
    /// <returns>How many were removed.</returns>
    /// <exception cref="IOException">Linux does not list the watches, or a limit of inotify is reached.</exception>
    public static int Remove(string root, IEnumerable<string> folders)
    {
        // The device and inode that stat reports differ from the listed ones on btrfs and overlayfs. So an instance of our own tells how
        // the folders are listed.
        int own = Init(CloseOnExec);
        if (own < 0)
        {
            throw new IOException($"inotify_init1 failed: {Marshal.GetLastPInvokeErrorMessage()}");
        }

        try
        {
            int rootWatch = AddWatch(own, root, DeleteSelf);
            foreach (string folder in folders.SelectMany(WithSubfolders))
            {
                // After other errors the folder is gone or unreadable, so that nobody watches it.
                if (AddWatch(own, folder, DeleteSelf) < 0 && Marshal.GetLastPInvokeError() == NoSpace)
                {
                    throw new IOException("fs.inotify.max_user_watches is reached");
                }
            }

            Dictionary<string, int> targets = WatchesOf(own);
            string rootInode = targets.FirstOrDefault(watch => watch.Value == rootWatch).Key
                ?? throw new IOException($"{root} cannot be watched, or /proc does not list the watch");
            targets.Remove(rootInode);
            return Instances().Where(instance => instance != own).Sum(instance => Remove(instance, rootInode, targets.Keys));
        }
        finally
        {
            _ = Close(own);
        }
    }

    private static int Remove(int instance, string root, IEnumerable<string> inodes)
    {
        Dictionary<string, int> watches = WatchesOf(instance);
        return watches.ContainsKey(root)
            ? inodes.Count(inode => watches.TryGetValue(inode, out int watch) && RemoveWatch(instance, watch) == 0)
            : 0;
    }

    private static string[] WithSubfolders(string folder) =>
        UnlessGone<string[]>(() => [folder, .. Directory.EnumerateDirectories(folder, "*", Subfolders)]) ?? [];

    private static IEnumerable<int> Instances() =>
        from path in Directory.GetFileSystemEntries("/proc/self/fd")
        where UnlessGone(() => new FileInfo(path).LinkTarget) is "anon_inode:inotify"
        select int.Parse(Path.GetFileName(path), CultureInfo.InvariantCulture);

    /// <summary>The watch descriptors of an instance, by the identity of their inodes.</summary>
    private static Dictionary<string, int> WatchesOf(int instance)
    {
        Dictionary<string, int> watches = new(StringComparer.Ordinal);
        foreach (string line in UnlessGone(() => File.ReadAllLines($"/proc/self/fdinfo/{instance}")) ?? [])
        {
            if (line.Split(' ') is ["inotify", ['w', 'd', ':', .. string watch], .. string[] fields])
            {
                string inode = string.Join(' ', fields.Where(field => field.Split(':')[0] is "ino" or "sdev" or "f_handle"));
                watches[inode] = int.Parse(watch, NumberStyles.HexNumber, CultureInfo.InvariantCulture);
            }
        }

        return watches;
    }

    /// <summary>Descriptors are closed, and folders deleted, while they are listed.</summary>
    private static T? UnlessGone<T>(Func<T?> read)
        where T : class
    {
        try
        {
            return read();
        }
        catch (IOException)
        {
            return null;
        }
    }

    [DllImport("libc", EntryPoint = "inotify_init1", SetLastError = true)]
    private static extern int Init(int flags);

    [DllImport("libc", EntryPoint = "inotify_add_watch", SetLastError = true, CharSet = CharSet.Ansi, BestFitMapping = false)]
    private static extern int AddWatch(int instance, [MarshalAs(UnmanagedType.LPUTF8Str)] string path, uint mask);

    [DllImport("libc", EntryPoint = "inotify_rm_watch")]
    private static extern int RemoveWatch(int instance, int watch);

    [DllImport("libc", EntryPoint = "close")]
    private static extern int Close(int descriptor);
}
