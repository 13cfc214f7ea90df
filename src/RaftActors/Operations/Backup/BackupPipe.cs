using System.IO.Pipelines;

namespace RaftActors.Internal.Operations.Backup;

/// <summary>A bounded buffer between the producer of a backup and its reader. The producer's exception is thrown to the reader.</summary>
internal static class BackupPipe
{
    /// <summary>Limits the buffer: the producer waits once 2 MiB are unread, until the reader has brought that down to 1 MiB.</summary>
    private static readonly PipeOptions Options = new(
        pauseWriterThreshold: 2 << 20, resumeWriterThreshold: 1 << 20, minimumSegmentSize: 64 * 1024, useSynchronizationContext: false);

    /// <summary>
    /// Runs a producer concurrently with a reader of its bytes, and returns the reader's result. When the reader ends, the producer is
    /// cancelled and awaited.
    /// </summary>
    public static async Task<T> ReadAsync<T>(
        Func<PipeWriter, CancellationToken, Task> produce, Func<Stream, Task<T>> read, CancellationToken cancellation)
    {
        using CancellationTokenSource stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        (PipeReader bytes, Task ended) = Start(produce, stop.Token);
        try
        {
            return await read(bytes.AsStream()).ConfigureAwait(false);
        }
        finally
        {
            await stop.CancelAsync().ConfigureAwait(false);
            await ended.ConfigureAwait(false);
            await bytes.CompleteAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Starts a producer on the thread pool. If it throws, the reader of the pipe gets its exception.</summary>
    /// <returns>The bytes, and a task that completes, never with an exception, when the producer has ended.</returns>
    public static (PipeReader Bytes, Task Ended) Start(Func<PipeWriter, CancellationToken, Task> produce, CancellationToken stop)
    {
        Pipe pipe = new(Options);
        return (pipe.Reader, Task.Run(RunAsync, CancellationToken.None));

        async Task RunAsync()
        {
            try
            {
                await produce(pipe.Writer, stop).ConfigureAwait(false);
                await pipe.Writer.CompleteAsync().ConfigureAwait(false);
            }
            catch (Exception e)
            {
                await pipe.Writer.CompleteAsync(e).ConfigureAwait(false);
            }
        }
    }
}
