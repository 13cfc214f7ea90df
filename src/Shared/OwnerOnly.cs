namespace RaftActors.Disk;

/// <summary>Keeps the application's data from other users on Unix. On Windows, files inherit the access rules of their folder.</summary>
/// <remarks>The file is part of every assembly that needs it.</remarks>
internal static class OwnerOnly
{
    private const UnixFileMode ReadWrite = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const UnixFileMode GroupAndOthers = (UnixFileMode)0b000_111_111;

    /// <summary>Opens a file. If that creates it, only its owner has access.</summary>
    public static FileStream Open(string path, FileMode mode, FileAccess access, FileShare share, int bufferSize = 4096)
    {
        FileStreamOptions options = new() { Mode = mode, Access = access, Share = share, BufferSize = bufferSize };
        if (!OperatingSystem.IsWindows() && mode != FileMode.Open)
        {
            options.UnixCreateMode = ReadWrite;
        }

        return new FileStream(path, options);
    }

    /// <summary>SQLite creates a database as the umask allows, and gives its mode to the files that it adds later.</summary>
    public static void RestrictSqlite(string database) =>
        Array.ForEach(["", "-wal", "-shm"], suffix => Restrict(new FileInfo(database + suffix)));

    /// <summary>Restricts a file, or a folder with its content. What a link points to is the user's, and stays as it is.</summary>
    public static void Restrict(FileSystemInfo entry)
    {
        try
        {
            if (OperatingSystem.IsWindows() || !entry.Exists || entry.LinkTarget is not null)
            {
                return;
            }

            Array.ForEach((entry as DirectoryInfo)?.GetFileSystemInfos() ?? [], Restrict);
            if ((entry.UnixFileMode & GroupAndOthers) != 0)
            {
                entry.UnixFileMode &= ~GroupAndOthers;
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Another user owns it, as on a volume that is shared through a group, or the file system has no modes.
        }
    }
}
