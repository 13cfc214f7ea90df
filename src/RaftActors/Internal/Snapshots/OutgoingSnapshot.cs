using RaftActors.Persistence;

namespace RaftActors.Internal.Snapshots;

/// <summary>A snapshot on its way to a peer. Each acknowledged block allows one more in flight, up to a limit.</summary>
/// <remarks>
/// Up to release 0.4.0, a peer drops a block that arrives while it stores another, and refuses those after it. So after a refusal or a
/// timeout, the transfer goes back to what the peer has, and sends single blocks for a while.
/// </remarks>
internal sealed class OutgoingSnapshot(SnapshotInfo snapshot) : IDisposable
{
    private const int SingleBlocksAfterLoss = 64;

    private readonly CancellationTokenSource _ended = new();
    private readonly Queue<long> _endsInFlight = new();
    private RateLimitedLog? _progress;
    private long _acknowledged;
    private int _window = 1;
    private int _singleBlocks;
    private bool _hasHeededRefusal;

    public SnapshotInfo Snapshot { get; } = snapshot;

    /// <summary>Null until the header is loaded.</summary>
    public SnapshotSource? Source { get; set; }

    public StoredSnapshotHeader? Header => Source?.Header;

    /// <summary>Where the next block begins.</summary>
    public long Offset { get; private set; }

    public bool MaySend => !Reading && Offset < Header!.TotalSize && _endsInFlight.Count < _window;

    public int Tries { get; set; }

    /// <summary>A block is being read, or waits for its turn.</summary>
    public bool Reading { get; set; }

    public CancellationToken Ended => _ended.Token;

    /// <summary>Ends the reads. The source has no timer, and its token may still be asked for.</summary>
    public void Dispose() => _ended.Cancel();

    public bool IsProgressDue(TimeSpan now) => (_progress ??= RateLimitedLog.ForProgress(now)).MayWrite(now, out _);

    public void OnSent(int bytes) => _endsInFlight.Enqueue(Offset += bytes);

    /// <summary>The peer has so much. False if that changes nothing.</summary>
    public bool OnAnswer(long offset, bool accepted)
    {
        if (offset > _acknowledged)
        {
            Advance(offset, accepted);
            return true;
        }

        // All the blocks after a gap are refused, and so is a duplicate. To send one for each refusal would multiply them.
        bool isOfDuplicate = offset == _acknowledged && offset > 0 && _endsInFlight.Count < 2;
        if (accepted || isOfDuplicate || _hasHeededRefusal)
        {
            return false;
        }

        _acknowledged = offset;
        GoBack();
        _hasHeededRefusal = true;
        return true;
    }

    /// <summary>Gives up the blocks in flight. A peer that has everything, but has not installed it, gets the last byte.</summary>
    public void GoBack()
    {
        Offset = Math.Min(_acknowledged, Header!.TotalSize - 1);
        (_window, _singleBlocks, _hasHeededRefusal) = (1, SingleBlocksAfterLoss, false);
        _endsInFlight.Clear();
    }

    /// <summary>The block that holds the offset.</summary>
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

    private void Advance(long offset, bool accepted)
    {
        (_acknowledged, Offset) = (offset, Math.Max(Offset, offset));
        _hasHeededRefusal &= !accepted;
        while (_endsInFlight.TryPeek(out long end) && end <= offset)
        {
            _endsInFlight.Dequeue();
        }

        // Near the end, no later block would show that one was dropped.
        int blockBytes = Header!.Blocks[0];
        if (accepted && --_singleBlocks < 0 && Header.TotalSize - Offset > 2L * blockBytes)
        {
            _window = Math.Min(_window + 1, BlockWindow.Of(blockBytes));
        }
    }
}
