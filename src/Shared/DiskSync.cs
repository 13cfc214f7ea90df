using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace RaftActors.Disk;

/// <summary>Makes files and folders durable, with the checked system calls that .NET does not offer on Unix.</summary>
/// <remarks>The file is part of every assembly that needs it.</remarks>
internal static class DiskSync
{
    private const int Interrupted = 4;
    private const int Invalid = 22;
    private const int NoSuchControl = 25;
    private const int NotSupportedMacOs = 45;
    private const int FullFsyncMacOs = 51;
    private const UnixFileMode OwnerFolder = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    private static readonly Lock Creating = new();

    /// <exception cref="IOException">The sync failed.</exception>
    public static void Sync(FileStream file)
    {
        file.Flush();
        Check(TrySync(file.SafeFileHandle), file.Name);
    }

    /// <summary>Syncs an open file, or a folder on Unix. Returns 0 or the error number; on Windows, a failure throws.</summary>
    /// <param name="file">The file.</param>
    /// <param name="metadata">False allows Linux to leave out what a read does not need, such as times.</param>
    public static int TrySync(SafeFileHandle file, bool metadata = true)
    {
        if (OperatingSystem.IsWindows())
        {
            RandomAccess.FlushToDisk(file);
            return 0;
        }

        return Sync(
            file,
            OperatingSystem.IsMacOS() ? static f => ErrorOf(Fcntl(f, FullFsyncMacOs)) : null,
            metadata || !OperatingSystem.IsLinux() ? static f => ErrorOf(Fsync(f)) : static f => ErrorOf(Fdatasync(f)));
    }

    /// <param name="file">What the calls get.</param>
    /// <param name="fullFsync">F_FULLFSYNC on macOS, where fsync leaves the data in the drive's cache; null elsewhere.</param>
    /// <param name="fsync">The ordinary call.</param>
    public static int Sync<T>(T file, Func<T, int>? fullFsync, Func<T, int> fsync)
    {
        // Network file systems lack F_FULLFSYNC. After any other error, an fsync that succeeds would hide the lost data.
        int error = fullFsync is null ? NotSupportedMacOs : Uninterrupted(file, fullFsync);
        return error is NotSupportedMacOs or Invalid or NoSuchControl ? Uninterrupted(file, fsync) : error;
    }

    /// <summary>Makes creations, renames and deletions in a folder durable. Returns 0 or the error number.</summary>
    public static int TrySyncFolder(string path)
    {
        // Windows has no such call; NTFS journals names.
        if (OperatingSystem.IsWindows())
        {
            return 0;
        }

        const int ReadOnly = 0;
        int descriptor = Open(path, ReadOnly);
        if (descriptor < 0)
        {
            return Marshal.GetLastPInvokeError();
        }

        using SafeFileHandle folder = new(descriptor, ownsHandle: true);
        int error = TrySync(folder);

        // Some file systems cannot sync a folder and say EINVAL; there is nothing better to do there.
        return error == Invalid ? 0 : error;
    }

    /// <exception cref="IOException">The sync failed.</exception>
    public static void SyncFolder(string path) => Check(TrySyncFolder(path), path);

    /// <summary>Creates a folder and its missing parents so that all of them survive a power cut.</summary>
    /// <param name="path">The folder, for its owner only; its parents get the default mode. Nothing is done if it exists.</param>
    /// <param name="syncFolder">Null for <see cref="SyncFolder"/>.</param>
    public static void CreateFolder(string path, Action<string>? syncFolder = null)
    {
        if (Directory.Exists(path))
        {
            return;
        }

        // The log and the snapshots share parents. Neither may rely on one that the other has created and not yet synced.
        lock (Creating)
        {
            List<string> changed = [];
            string folder = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
            for (; !Directory.Exists(folder) && Path.GetDirectoryName(folder) is { } parent; folder = parent)
            {
                changed.Add(parent);
            }

            Create(path, existing: folder);
            changed.ForEach(syncFolder ?? SyncFolder);
        }
    }

    /// <summary>The runtime's messages do not say that a folder was being created, or what stands in the way.</summary>
    /// <remarks>Its exceptions are replaced instead of wrapped, because a failed recovery reports only the innermost one.</remarks>
    private static void Create(string path, string existing)
    {
        try
        {
            _ = OperatingSystem.IsWindows() ? Directory.CreateDirectory(path) : Directory.CreateDirectory(path, OwnerFolder);
        }
        catch (UnauthorizedAccessException)
        {
            throw new UnauthorizedAccessException(
                $"The folder {path} cannot be created: access is denied. Let this process write to {existing}, or choose another.");
        }
        catch (DirectoryNotFoundException)
        {
            throw new DirectoryNotFoundException(
                $"The folder {path} cannot be created: a part of its path is a file, a broken link or a missing drive.");
        }
    }

    private static void Check(int error, string path)
    {
        if (error != 0)
        {
            throw new IOException($"{path} could not be made durable (fsync): {Marshal.GetPInvokeErrorMessage(error)}", error);
        }
    }

    private static int ErrorOf(int result) => result < 0 ? Marshal.GetLastPInvokeError() : 0;

    private static int Uninterrupted<T>(T file, Func<T, int> call)
    {
        int error;
        do
        {
            error = call(file);
        }
        while (error == Interrupted);
        return error;
    }

    [DllImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static extern int Fsync(SafeFileHandle file);

    [DllImport("libc", EntryPoint = "fdatasync", SetLastError = true)]
    private static extern int Fdatasync(SafeFileHandle file);

    [DllImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    private static extern int Fcntl(SafeFileHandle file, int command);

    [DllImport("libc", EntryPoint = "open", SetLastError = true, CharSet = CharSet.Ansi, BestFitMapping = false)]
    private static extern int Open([MarshalAs(UnmanagedType.LPUTF8Str)] string path, int flags);
}
