using RaftActors.Disk;
using RaftActors.Internal.Diagnostics;

namespace RaftActors.Databases;

/// <summary>
/// Claims a SQLite journal for this process by locking a file next to it, <c>journal.db.lock</c>. The operating system releases the lock
/// when the process ends, however it ends. Streams take it automatically; an application that inspects the file earlier may take it too.
/// Within one process it is shared.
/// </summary>
public sealed class SqliteFileLock : IDisposable
{
    private static readonly Dictionary<string, (FileStream File, int Users)> Held = new(StringComparer.Ordinal);

    private readonly string _file;
    private bool _disposed;

    private SqliteFileLock(string file) => _file = file;

    /// <summary>Takes the lock. Does not wait.</summary>
    /// <param name="database">The database's file; it need not exist yet, its folder must.</param>
    /// <returns>Keeps the lock until it is disposed.</returns>
    /// <exception cref="DatabaseUnusableException">Another process has it, or the lock's file cannot be written.</exception>
    public static SqliteFileLock Take(string database)
    {
        ArgumentException.ThrowIfNullOrEmpty(database);
        string file = Path.GetFullPath(database) + ".lock";
        lock (Held)
        {
            Held[file] = Held.TryGetValue(file, out (FileStream File, int Users) held) ? (held.File, held.Users + 1) : (Open(file, database), 1);
            return new SqliteFileLock(file);
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (Held)
        {
            if (_disposed)
            {
                return;
            }

            _disposed = true;
            (FileStream file, int users) = Held[_file];
            if (users > 1)
            {
                Held[_file] = (file, users - 1);
                return;
            }

            Held.Remove(_file);
            file.Dispose();
        }
    }

    private static FileStream Open(string file, string database)
    {
        try
        {
            return HeldFiles.TryLock(file) ?? throw new DatabaseInUseException(
                $"The SQLite file {database} is in use by another process. A journal belongs to one running node: "
                + "stop the other process, or give this node a journal of its own.");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new DatabaseUnusableException($"The SQLite file {database} cannot be used: {StorageTrouble.Say(e)}", e);
        }
    }
}
