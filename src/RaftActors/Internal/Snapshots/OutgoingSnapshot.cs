using RaftActors.Persistence;

namespace RaftActors.Internal.Snapshots;

/// <summary>A snapshot on its way to a peer.</summary>
internal sealed class OutgoingSnapshot(SnapshotInfo snapshot) : IDisposable
{
    private readonly CancellationTokenSource _ended = new();
    private RateLimitedLog? _progress;

    public SnapshotInfo Snapshot { get; } = snapshot;

    /// <summary>Null until the header is loaded.</summary>
    public SnapshotSource? Source { get; set; }

    public StoredSnapshotHeader? Header => Source?.Header;

    /// <summary>How much the peer has.</summary>
    public long Offset { get; set; }

    public int Tries { get; set; }

    /// <summary>A block is being read, or waits for its turn.</summary>
    public bool Reading { get; set; }

    public CancellationToken Ended => _ended.Token;

    /// <summary>Ends the reads. The source has no timer, and its token may still be asked for.</summary>
    public void Dispose() => _ended.Cancel();

    public bool IsProgressDue(TimeSpan now) => (_progress ??= RateLimitedLog.ForProgress(now)).MayWrite(now, out _);

    /// <summary>The block that holds the offset; the last one when the peer has everything but has not said that it is installed.</summary>
    public int BlockAtOffset()
    {
        long end = 0;
        for (int i = 0; i < Header!.Blocks.Count; i++)
        {
            end += Header.Blocks[i];
            if (Offset < end)
            {
                return i;
            }
        }

        return Header.Blocks.Count - 1;
    }
}
