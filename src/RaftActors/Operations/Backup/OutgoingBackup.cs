using System.Buffers;
using System.IO.Pipelines;
using RaftActors.Internal.Operations.Nodes;

namespace RaftActors.Internal.Operations.Backup;

/// <summary>A backup that an operator is downloading. It is produced only as fast as it is read. Thread-safe.</summary>
internal sealed class OutgoingBackup : IDisposable
{
    private readonly Lock _lock = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly PipeReader _bytes;
    private Task _lastRead = Task.CompletedTask;
    private long _offset;
    private volatile string? _copying;

    public OutgoingBackup(Func<Action<string?>, Func<PipeWriter, CancellationToken, Task>> create) =>
        _bytes = BackupPipe.Start(create(text => _copying = text), _stop.Token).Bytes;

    /// <summary>The latest text of <see cref="BackupSource.OnCopying"/>.</summary>
    public string? Copying => _copying;

    /// <summary>The next bytes; none after <see cref="LongRequest.MaxWait"/>. Reads are served in the order of calls.</summary>
    /// <exception cref="BackupException">Producing the backup has failed.</exception>
    public Task<(long Offset, byte[] Data, bool IsLast)> ReadAsync(int maxBytes)
    {
        lock (_lock)
        {
            Task<(long, byte[], bool)> read =
                _stop.IsCancellationRequested ? throw new BackupException("The backup has ended.") : ReadAfterAsync(_lastRead, maxBytes);
            _lastRead = read;
            return read;
        }
    }

    /// <summary>Stops the producer. <see cref="OpenRequests{T}"/> calls it once.</summary>
    public void Dispose()
    {
        lock (_lock)
        {
            _ = StopAsync(_lastRead);
        }
    }

    private async Task StopAsync(Task lastRead)
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await lastRead.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _bytes.CompleteAsync().ConfigureAwait(false);
        _stop.Dispose();
    }

    private async Task<(long, byte[], bool)> ReadAfterAsync(Task previous, int maxBytes)
    {
        using CancellationTokenSource late = new(LongRequest.MaxWait);

        // Yields, so that the bytes are not copied on the caller's consensus thread.
        await previous.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        ReadResult result;
        try
        {
            result = _bytes.TryRead(out ReadResult ready) ? ready : await _bytes.ReadAsync(late.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (late.IsCancellationRequested)
        {
            return (_offset, [], false);
        }

        ReadOnlySequence<byte> taken = result.Buffer.Slice(0, Math.Min(maxBytes, result.Buffer.Length));
        (long, byte[], bool) chunk = (_offset, taken.ToArray(), result.IsCompleted && taken.Length == result.Buffer.Length);
        _offset += taken.Length;
        _bytes.AdvanceTo(taken.End);
        return chunk;
    }
}
