using System.Globalization;
using RaftActors.Internal.Client.Requests;

namespace RaftActors.Internal.Operations.Backup;

/// <summary>
/// The lease of a copy of a state on disk in its member's snapshot store. The member keeps the copy until this is disposed. No
/// <see cref="SnapshotPins"/> may be held meanwhile: a new copy waits for the deletion of the previous one, which would wait for the pin.
/// </summary>
internal sealed class StoreCopy : IDisposable
{
    /// <summary>Completed on disposal, which tells the member that it may delete the copy.</summary>
    private readonly TaskCompletionSource _released = new();

    /// <summary>The log index of the snapshot that holds the copy.</summary>
    public LogIndex Index { get; private set; }

    /// <summary>Has the member copy its state on disk, and waits however long that takes for a copy that covers the needed index.</summary>
    /// <exception cref="BackupException">The member cannot copy its state.</exception>
    public static async Task<StoreCopy> TakeAsync(
        RaftStream stream, LogIndex needed, Action<string>? onProgress, CancellationToken cancellation)
    {
        while (true)
        {
            StoreCopy copy = new();
            try
            {
                copy.Index = await copy.AskAsync(stream, needed, onProgress, cancellation).ConfigureAwait(false);
                if (copy.Index >= needed)
                {
                    return copy;
                }
            }
            catch
            {
                copy.Dispose();
                throw;
            }

            // The request has joined a copy that began before the backup.
            copy.Dispose();
        }
    }

    /// <summary>Ends the lease, so that the member may delete the copy.</summary>
    public void Dispose() => _released.TrySetResult();

    /// <summary>
    /// Asks the member once for a copy of its state, which it keeps until this lease is disposed, and returns the copy's index. That may be
    /// below the needed one, if the request has joined an earlier copy.
    /// </summary>
    private async Task<LogIndex> AskAsync(RaftStream stream, LogIndex needed, Action<string>? onProgress, CancellationToken cancellation)
    {
        string activity = $"node {stream.NodeId} is copying the state of stream {stream.Definition.Name ?? stream.Id.ToString()}";
        PendingSnapshot request = new()
        {
            ContentAfter = needed.Previous,
            UsedUntil = _released.Task,
            OnCopied = bytes => onProgress?.Invoke(string.Create(CultureInfo.InvariantCulture, $"{activity}: {bytes >> 20} MiB so far")),
            Deadline = TimeSpan.MaxValue,
        };
        onProgress?.Invoke(activity);

        // An unanswered request would delay the node's stop, and start a copy that nobody reads.
        CancellationTokenRegistration withdrawal = cancellation.Register(request.TimeOut);
        stream.Link.Gate.SendUncounted(request);
        SnapshotAnswer answer = await request.Task.ConfigureAwait(false);
        withdrawal.Unregister();
        cancellation.ThrowIfCancellationRequested();
        return answer is SnapshotCompleted completed
            ? completed.Index
            : throw new BackupException($"its state on disk could not be copied: {((SnapshotFailed)answer).Reason}");
    }
}
