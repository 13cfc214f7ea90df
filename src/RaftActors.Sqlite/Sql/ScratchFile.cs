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
        SafeFileHandle file = File.OpenHandle(path, FileMode.Create, FileAccess.ReadWrite, FileShare.None, options);
        if (!OperatingSystem.IsWindows())
        {
            File.Delete(path);
        }

        return file;
    }
}
