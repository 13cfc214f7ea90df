using System.Buffers;
using Microsoft.Win32.SafeHandles;

namespace RaftActors.Determinism.Substitutes;

/// <summary>Files are real. Their asynchronous calls complete at once, and folders are listed in the order of the names.</summary>
[Replaces(typeof(File), typeof(FileStream), typeof(Path), typeof(RandomAccess),
    "RaftActors.Disk.DiskSync", "RaftActors.Journal.Storage.NativeMethods")]
public static class Files
{
    private const int InputOutputError = 5;
    private const int NoSpaceError = 28;

    private static readonly Lazy<string> Temporary = new(CreateTemporaryFolder);

    /// <summary>One of this process, since another with the same seed draws the same file names.</summary>
    public static string GetTempPath() => Temporary.Value;

    public static FileStream NewFileStream(string path, FileStreamOptions options)
    {
        SynchronousFile file = new(path, options);
        Drive.At(path)?.OnOpened(path, file.SafeFileHandle);
        if (options is { Share: FileShare.None, Access: FileAccess.ReadWrite })
        {
            EventLoop.Current.LockedFiles[path] = file.SafeFileHandle;
        }

        return file;
    }

    public static FileStream NewFileStream(string path, FileMode mode, FileAccess access, FileShare share) =>
        NewFileStream(path, new FileStreamOptions { Mode = mode, Access = access, Share = share });

    public static FileStream NewFileStream(string path, FileMode mode) =>
        NewFileStream(path, mode, mode == FileMode.Append ? FileAccess.Write : FileAccess.ReadWrite, FileShare.Read);

    public static FileStream OpenRead(string path) => NewFileStream(path, FileMode.Open, FileAccess.Read, FileShare.Read);

    public static FileStream Create(string path) => NewFileStream(path, FileMode.Create, FileAccess.ReadWrite, FileShare.None);

    public static void Move(string from, string to, bool overwrite)
    {
        File.Move(from, to, overwrite);
        Drive.At(from)?.OnMoved(from, to);
    }

    public static void Delete(string path)
    {
        File.Delete(path);
        Drive.At(path)?.OnMoved(path, null);
    }

    /// <summary>On a drive that refuses writes, a part of it reaches the file.</summary>
    public static void Write(SafeFileHandle file, ReadOnlySpan<byte> bytes, long offset)
    {
        int length = Drive.BeginWrite(file, offset, bytes.Length);
        RandomAccess.Write(file, bytes[..length], offset);
        if (length < bytes.Length)
        {
            throw new IOException("No space left on device", NoSpaceError);
        }
    }

    public static void Write(SafeFileHandle file, IReadOnlyList<ReadOnlyMemory<byte>> pieces, long offset)
    {
        if (!Drive.RemembersSyncsOf(file))
        {
            RandomAccess.Write(file, pieces, offset);
            return;
        }

        ArrayBufferWriter<byte> joined = new();
        foreach (ReadOnlyMemory<byte> piece in pieces)
        {
            joined.Write(piece.Span);
        }

        Write(file, joined.WrittenSpan, offset);
    }

    /// <summary>Direct I/O on Linux. Its handle was not opened through this class.</summary>
    public static unsafe nint Write(SafeFileHandle file, byte* bytes, nint length, long offset)
    {
        Drive.Adopt(file);
        Write(file, new ReadOnlySpan<byte>(bytes, (int)length), offset);
        return length;
    }

    /// <summary>Outside of a <see cref="Drive"/>, every write is durable at once.</summary>
    public static int TrySync(SafeFileHandle file, bool metadata) => Drive.TrySync(file) ? 0 : InputOutputError;

    public static int PosixFallocate(SafeFileHandle file, long offset, long length) => Drive.IsFull(file) ? NoSpaceError : 0;

    public static int TrySyncFolder(string path)
    {
        Drive.At(path)?.SyncFolder(path);
        return 0;
    }

    /// <summary>Filters the result of every method that lists a folder.</summary>
    public static T[] Sorted<T>(IEnumerable<T> entries) => [.. entries.OrderBy(entry => $"{entry}", StringComparer.Ordinal)];

    private static string CreateTemporaryFolder()
    {
        // SQLite syncs its files itself, which takes no time in memory.
        const string Memory = "/dev/shm";
        string root = Directory.Exists(Memory) && new DriveInfo(Memory).TotalSize > 2L << 30 ? Memory : Path.GetTempPath();
        DirectoryInfo folder = Directory.CreateDirectory(Path.Combine(root, $"raft-simulation-{Guid.NewGuid():N}"));
        AppDomain.CurrentDomain.ProcessExit += (_, _) =>
        {
            try
            {
                folder.Delete(recursive: true);
            }
            catch (IOException)
            {
                // On Windows, a run that has failed may still have files open.
            }
        };
        return folder.FullName + Path.DirectorySeparatorChar;
    }

    private sealed class SynchronousFile(string path, FileStreamOptions options) : FileStream(path, options)
    {
        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            cancellationToken.IsCancellationRequested ? ValueTask.FromCanceled<int>(cancellationToken) : new(Read(buffer.Span));

        public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
            ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            cancellationToken.ThrowIfCancellationRequested();
            Write(buffer.Span);
            return ValueTask.CompletedTask;
        }

        public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
            WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

        public override Task FlushAsync(CancellationToken cancellationToken)
        {
            Flush();
            return Task.CompletedTask;
        }
    }
}
