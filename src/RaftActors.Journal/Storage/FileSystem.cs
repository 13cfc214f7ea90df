using Microsoft.Win32.SafeHandles;
using RaftActors.Disk;
using RaftActors.Storage;

namespace RaftActors.Journal.Storage;

/// <summary>
/// The real file system, as the write-ahead log uses it. Only the owning user may access the files, and every failure throws.
/// </summary>
internal sealed class FileSystem : IFileSystem
{
    public static FileSystem Instance { get; } = new();

    /// <summary>Creates a directory if it is missing, and syncs its parent so that it survives a power loss.</summary>
    public void CreateDirectory(string path) => DiskSync.CreateFolder(path, SyncDirectory);

    public IReadOnlyList<string> List(string directory) => Directory.GetFiles(directory);

    /// <summary>Opens or creates a file for unbuffered reads and writes at given offsets.</summary>
    public IStorageFile Open(string path, StorageMode mode) => new StorageFile(path, OpenStream(path, mode));

    /// <summary>Renames a file, replacing any that has the new name. That is durable only after <see cref="SyncDirectory"/>.</summary>
    public void Rename(string from, string to) => File.Move(from, to, overwrite: true);

    public void Delete(string path) => File.Delete(path);

    /// <summary>Returns the free space on the directory's disk; null if it is not known.</summary>
    public long? FreeBytes(string directory) => DiskUsage.Of(directory)?.Free;

    /// <summary>Makes the creations, renames and deletions of files in the directory durable, or throws.</summary>
    public void SyncDirectory(string path)
    {
        if (DiskSync.TrySyncFolder(path) is not 0 and int error)
        {
            throw new StorageException("Sync of the directory", path, error);
        }
    }

    /// <summary>
    /// Takes an exclusive advisory lock on a file, so that only one journal uses its directory. Returns null if another holds the lock.
    /// Disposing the result releases it.
    /// </summary>
    public IDisposable? TryLock(string path)
    {
        if (HeldFiles.TryLock(path) is not { } stream)
        {
            return null;
        }

        // .NET has locked the file already, unless file locking is disabled for the process. This flock ignores that setting.
        if (!OperatingSystem.IsWindows() && NativeMethods.Flock(stream.SafeFileHandle, NativeMethods.LockExclusiveNonBlocking) != 0)
        {
            stream.Dispose();
            return null;
        }

        return stream;
    }

    /// <summary>
    /// Opens a file without buffering, in a way that lets others read, write, rename or delete it meanwhile. A new file is accessible only
    /// to its owner.
    /// </summary>
    private static FileStream OpenStream(string path, StorageMode mode) => mode switch
    {
        StorageMode.Read => OwnerOnly.Open(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0),
        StorageMode.ReadWrite =>
            OwnerOnly.Open(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0),
        _ => OwnerOnly.Open(path, FileMode.CreateNew, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0),
    };

    /// <summary>
    /// An open file of the real file system. All reads and writes name their offset, so the stream's position is never used.
    /// </summary>
    private sealed class StorageFile(string path, FileStream stream) : IStorageFile
    {
        private readonly SafeFileHandle _handle = stream.SafeFileHandle;

        /// <summary>The file's current path, only for error messages.</summary>
        private string _path = path;

        public long Length => RandomAccess.GetLength(_handle);

        /// <summary>Reads from the offset until the buffer is full or the file ends. Returns the number of bytes read.</summary>
        public int Read(Span<byte> buffer, long offset)
        {
            int total = 0;
            while (total < buffer.Length)
            {
                int read = RandomAccess.Read(_handle, buffer[total..], offset + total);
                if (read == 0)
                {
                    break;
                }

                total += read;
            }

            return total;
        }

        /// <summary>Writes all the bytes at the offset. .NET continues after a short write, and throws on an error.</summary>
        public void Write(ReadOnlySpan<byte> bytes, long offset) => RandomAccess.Write(_handle, bytes, offset);

        /// <summary>Writes the buffers one after the other from the offset, with a gathering write if there are several.</summary>
        public void Write(IReadOnlyList<ReadOnlyMemory<byte>> pieces, long offset)
        {
            if (pieces.Count == 1)
            {
                Write(pieces[0].Span, offset);
            }
            else
            {
                RandomAccess.Write(_handle, pieces, offset);
            }
        }

        /// <summary>
        /// Makes the file's content durable, or throws. With <paramref name="metadata"/>, so are its other attributes such as times, as
        /// with <c>fsync</c> instead of <c>fdatasync</c>.
        /// </summary>
        public void Sync(bool metadata)
        {
            if (DiskSync.TrySync(_handle, metadata) is not 0 and int error)
            {
                throw new StorageException("Sync", _path, error);
            }
        }

        /// <summary>
        /// Grows the file to at least this length. On Linux it also reserves the disk space, where the file system can, so that a full disk
        /// shows now and not during a later write.
        /// </summary>
        public void Allocate(long length)
        {
            if (OperatingSystem.IsLinux())
            {
                int error = 0;
                try
                {
                    do
                    {
                        error = NativeMethods.PosixFallocate(_handle, 0, length);
                    }
                    while (error == NativeMethods.ErrorInterrupted);
                }
                catch (EntryPointNotFoundException)
                {
                    // musl lacks this entry point. The zeroes that the log writes next reserve the space as well.
                }

                if (error is not (0 or NativeMethods.ErrorInvalid or NativeMethods.ErrorNotSupportedLinux))
                {
                    throw new StorageException("Reserving space", _path, error);
                }
            }

            if (Length < length)
            {
                stream.SetLength(length);
            }
        }

        /// <summary>Records the file's new path after a rename, for error messages.</summary>
        public void MovedTo(string path) => _path = path;

        /// <summary>Opens this file a second time, for writes that bypass the page cache; null where that is not possible.</summary>
        public IBlockFile? OpenBlocks() => BlockFile.TryOpen(_handle, _path);

        public void Dispose() => stream.Dispose();
    }
}
