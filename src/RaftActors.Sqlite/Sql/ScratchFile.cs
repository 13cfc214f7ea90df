using Microsoft.Win32.SafeHandles;

namespace RaftActors.Sqlite.Sql;

/// <summary>
/// A file that a crash does not leave behind: Windows deletes it with its handle, and elsewhere it loses its name at once.
/// </summary>
internal static class ScratchFile
{
    public static SafeFileHandle Create(string path)
    {
        FileOptions options = OperatingSystem.IsWindows() ? FileOptions.DeleteOnClose : FileOptions.None;

        // FileMode.Create truncates, after which ext4 writes the whole file to the disk when it is closed, even if it has no name.
        SafeFileHandle file = File.OpenHandle(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None, options);
        if (!OperatingSystem.IsWindows())
        {
            File.Delete(path);
        }

        return file;
    }
}
