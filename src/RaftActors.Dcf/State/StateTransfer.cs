using Microsoft.Win32.SafeHandles;
using RaftActors.Disk;
using RaftActors.Protocol;

namespace RaftActors.Dcf;

/// <summary>The application's state on its way to another node: written once into a file, and read from there.</summary>
internal sealed class StateTransfer : IDisposable
{
    private readonly string _path;
    private readonly CancellationTokenSource _ending = new();
    private SafeFileHandle? _file;

    public StateTransfer(string path, StateSource source, StreamId stream)
    {
        _path = path;
        Written = Task.Run(() => WriteAsync(source, stream));
    }

    /// <summary>Ends with the last entry that the state has.</summary>
    public Task<LogIndex> Written { get; }

    public TimeSpan LastUse { get; set; }

    /// <summary>Reads from the finished file.</summary>
    public byte[] Read(long offset, int most)
    {
        SafeFileHandle file = _file ??= File.OpenHandle(_path, share: FileShare.ReadWrite | FileShare.Delete);
        long length = RandomAccess.GetLength(file);
        byte[] data = new byte[Math.Clamp(length - offset, 0, most)];
        int read = 0;
        while (read < data.Length)
        {
            int more = RandomAccess.Read(file, data.AsSpan(read), offset + read);
            read += more > 0 ? more : throw new EndOfStreamException($"{_path} has become shorter.");
        }

        return StateFrames.Part(Written.Result, length, data);
    }

    public void Dispose()
    {
        _ending.Cancel();
        _file?.Dispose();
        _ = Written.ContinueWith(
            _ => HeldFiles.Delete(_path), CancellationToken.None, TaskContinuationOptions.LongRunning, TaskScheduler.Default);
    }

    private async Task<LogIndex> WriteAsync(StateSource source, StreamId stream)
    {
        DiskSync.CreateFolder(Path.GetDirectoryName(_path)!);
        FileStream file = OwnerOnly.Open(_path, FileMode.CreateNew, FileAccess.Write, FileShare.None);
        await using (file.ConfigureAwait(false))
        {
            return await source(stream, file, _ending.Token).ConfigureAwait(false);
        }
    }
}
