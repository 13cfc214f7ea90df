using Microsoft.Win32.SafeHandles;
using RaftActors.Disk;
using RaftActors.Storage;

namespace RaftActors.Journal.Storage;

/// <summary>The real file system. Files are for the owner alone; every result is checked.</summary>
internal sealed class FileSystem : IFileSystem
{
    public static FileSystem Instance { get; } = new();

    public void CreateDirectory(string path) => DiskSync.CreateFolder(path, SyncDirectory);

    public IReadOnlyList<string> List(string directory) => Directory.GetFiles(directory);

    public IStorageFile Open(string path, StorageMode mode) => new StorageFile(path, OpenStream(path, mode));

    public void Rename(string from, string to) => File.Move(from, to, overwrite: true);

    public void Delete(string path) => File.Delete(path);

    public long? FreeBytes(string directory) => DiskUsage.Of(directory)?.Free;

    public void SyncDirectory(string path)
    {
        if (DiskSync.TrySyncFolder(path) is not 0 and int error)
        {
            throw new StorageException("Sync of the directory", path, error);
        }
    }

    public IDisposable? TryLock(string path)
    {
        if (HeldFiles.TryLock(path) is not { } stream)
        {
            return null;
        }

        // The stream above locks already, unless that is switched off for the process; this one does not ask.
        if (!OperatingSystem.IsWindows() && NativeMethods.Flock(stream.SafeFileHandle, NativeMethods.LockExclusiveNonBlocking) != 0)
        {
            stream.Dispose();
            return null;
        }

        return stream;
    }

    private static FileStream OpenStream(string path, StorageMode mode) => mode switch
    {
        StorageMode.Read => OwnerOnly.Open(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0),
        StorageMode.ReadWrite =>
            OwnerOnly.Open(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0),
        _ => OwnerOnly.Open(path, FileMode.CreateNew, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0),
    };

    private sealed class StorageFile(string path, FileStream stream) : IStorageFile
    {
        private readonly SafeFileHandle _handle = stream.SafeFileHandle;
        private string _path = path;

        public long Length => RandomAccess.GetLength(_handle);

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

        // Goes on after a short write and throws on an error.
        public void Write(ReadOnlySpan<byte> bytes, long offset) => RandomAccess.Write(_handle, bytes, offset);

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

        public void Sync(bool metadata)
        {
            if (DiskSync.TrySync(_handle, metadata) is not 0 and int error)
            {
                throw new StorageException("Sync", _path, error);
            }
        }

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
                    // musl has no such name; the zeroes that follow reserve the space as well.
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

        public void MovedTo(string path) => _path = path;

        public IBlockFile? OpenBlocks() => BlockFile.TryOpen(_handle, _path);

        public void Dispose() => stream.Dispose();
    }
}
