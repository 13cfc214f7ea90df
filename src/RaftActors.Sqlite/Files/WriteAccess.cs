using Microsoft.Win32.SafeHandles;
using RaftActors.Disk;

namespace RaftActors.Sqlite.Files;

/// <summary>
/// Keeps a database's files open for writing until SQLite has opened them. On Windows, SQLite silently opens a file read-only if another
/// program is reading it and allows no writer, and the first write then fails as on a read-only disk.
/// </summary>
internal sealed class WriteAccess : IDisposable
{
    private readonly List<SafeFileHandle> _files = [];

    /// <exception cref="IOException">One of the files is held.</exception>
    public WriteAccess(string database)
    {
        // On Unix, closing a descriptor would release SQLite's locks.
        string[] paths = OperatingSystem.IsWindows() ? [database, $"{database}-wal", $"{database}-shm"] : [];
        try
        {
            foreach (string path in paths.Where(File.Exists))
            {
                _files.Add(HeldFiles.Retry(
                    path, () => File.OpenHandle(path, FileMode.OpenOrCreate, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete)));
            }
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public void Dispose() => _files.ForEach(static file => file.Dispose());
}
