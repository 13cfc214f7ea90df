namespace RaftActors.Determinism.Substitutes;

/// <summary>Files are real. Their asynchronous calls complete at once, and folders are listed in the order of the names.</summary>
[Replaces(typeof(File), typeof(FileStream), typeof(Path))]
public static class Files
{
    private static readonly Lazy<string> Temporary = new(CreateTemporaryFolder);

    /// <summary>One of this process, since another with the same seed draws the same file names.</summary>
    public static string GetTempPath() => Temporary.Value;

    public static FileStream NewFileStream(string path, FileStreamOptions options) => new SynchronousFile(path, options);

    public static FileStream NewFileStream(string path, FileMode mode, FileAccess access, FileShare share) =>
        NewFileStream(path, new FileStreamOptions { Mode = mode, Access = access, Share = share });

    public static FileStream NewFileStream(string path, FileMode mode) =>
        NewFileStream(path, mode, mode == FileMode.Append ? FileAccess.Write : FileAccess.ReadWrite, FileShare.Read);

    public static FileStream OpenRead(string path) => NewFileStream(path, FileMode.Open, FileAccess.Read, FileShare.Read);

    public static FileStream Create(string path) => NewFileStream(path, FileMode.Create, FileAccess.ReadWrite, FileShare.None);

    /// <summary>Filters the result of every method that lists a folder.</summary>
    public static T[] Sorted<T>(IEnumerable<T> entries) => [.. entries.OrderBy(entry => $"{entry}", StringComparer.Ordinal)];

    private static string CreateTemporaryFolder()
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory("raft-simulation-");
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
