using System.Buffers;
using System.IO.Pipelines;
using RaftActors.Internal.Operations.Nodes;

namespace RaftActors.Internal.Operations.Backup;

/// <summary>A backup that an operator is downloading. It is produced only as fast as it is read. Thread-safe.</summary>
internal sealed class OutgoingBackup : IDisposable
{
    private readonly Lock _lock = new();

    /// <summary>Cancels the backup's producer when the download is disposed.</summary>
    private readonly CancellationTokenSource _stop = new();

    /// <summary>The backup's bytes that have been produced and not yet downloaded.</summary>
    private readonly PipeReader _bytes;

    /// <summary>The most recent read. The next one waits for it, so that concurrent requests get consecutive bytes.</summary>
    private Task _lastRead = Task.CompletedTask;

    /// <summary>How many bytes of the backup the reads have returned so far.</summary>
    private long _offset;

    /// <summary>The producer's latest progress text while it copies a state on disk; otherwise null.</summary>
    private volatile string? _copying;

    /// <summary>Starts producing the backup in the background.</summary>
    /// <param name="create">Creates the producer, given the callback for its progress texts.</param>
    public OutgoingBackup(Func<Action<string?>, Func<PipeWriter, CancellationToken, Task>> create) =>
        _bytes = BackupPipe.Start(create(text => _copying = text), _stop.Token).Bytes;

    /// <summary>The producer's latest progress text while it copies a state on disk, for the operator; otherwise null.</summary>
    public string? Copying => _copying;

    /// <summary>
    /// Returns the backup's next bytes with their offset, and whether they are the last. If none are ready within
    /// <see cref="LongRequest.MaxWait"/>, the data is empty. Reads are served in the order of the calls.
    /// </summary>
    /// <exception cref="BackupException">Producing the backup has failed.</exception>
    public Task<(long Offset, byte[] Data, bool IsLast)> ReadAsync(int maxBytes)
    {
        lock (_lock)
        {
            if (_stop.IsCancellationRequested)
            {
                throw new BackupException("The backup has ended.");
            }

            Task<(long, byte[], bool)> read = ReadAfterAsync(_lastRead, maxBytes);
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

    /// <summary>Cancels the producer, and closes the pipe once the last read has returned.</summary>
    private async Task StopAsync(Task lastRead)
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await lastRead.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _bytes.CompleteAsync().ConfigureAwait(false);
        _stop.Dispose();
    }

    /// <summary>Waits for the previous read, and then takes the next bytes from the pipe, or none if they are not ready in time.</summary>
    /// <returns>Their offset in the backup, the bytes, and whether they are the last.</returns>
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
