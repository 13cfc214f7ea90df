using RaftActors.Persistence;

namespace RaftActors.Internal.Members.Snapshots;

/// <summary>A snapshot on its way to a peer. It has a window of blocks in flight.</summary>
/// <remarks>
/// A peer refuses all blocks after one that it has missed. So after a refusal or a timeout, the transfer goes back to what the peer has,
/// and sends single blocks for a while.
/// </remarks>
internal sealed class OutgoingSnapshot(SnapshotInfo snapshot, BlockWindow window) : IDisposable
{
    private const int SingleBlocksAfterLoss = 64;

    private readonly CancellationTokenSource _ended = new();
    private readonly Queue<(long End, BlockWindow.Sent Sent)> _inFlight = new();
    private RateLimitedLog? _progress;
    private long _acknowledged;
    private int _singleBlocks;
    private bool _hasHeededRefusal;

    public SnapshotInfo Snapshot { get; } = snapshot;

    /// <summary>Null until the header is loaded.</summary>
    public SnapshotSource? Source { get; set; }

    public StoredSnapshotHeader? Header => Source?.Header;

    /// <summary>Where the next block begins.</summary>
    public long Offset { get; private set; }

    public bool MaySend => !Reading && Offset < Header!.TotalSize && _inFlight.Count < window.Size;

    public int Tries { get; set; }

    /// <summary>A block is being read, or waits for its turn.</summary>
    public bool Reading { get; set; }

    public CancellationToken Ended => _ended.Token;

    /// <summary>Where each block ends. A large snapshot has tens of thousands.</summary>
    private long[] Ends => field ??= EndsOf(Header!.Blocks);

    /// <summary>Ends the reads. The source has no timer, and its token may still be asked for.</summary>
    public void Dispose() => _ended.Cancel();

    public bool IsProgressDue(TimeSpan now) => (_progress ??= RateLimitedLog.ForProgress(now)).MayWrite(now, out _);

    public void OnSent(int bytes, TimeSpan now) => _inFlight.Enqueue((Offset += bytes, new(now, _inFlight.Count + 1)));

    /// <summary>The peer has so much. False if that changes nothing.</summary>
    public bool OnAnswer(long offset, bool accepted, TimeSpan now)
    {
        if (offset > _acknowledged)
        {
            Advance(offset, accepted, now);
            return true;
        }

        // All the blocks after a gap are refused, and so is a duplicate. To send one for each refusal would multiply them.
        bool isOfDuplicate = offset == _acknowledged && offset > 0 && _inFlight.Count < 2;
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
        (_singleBlocks, _hasHeededRefusal) = (SingleBlocksAfterLoss, false);
        _inFlight.Clear();
        window.Reset();
    }

    /// <summary>The block that holds the offset.</summary>
    public int BlockAtOffset()
    {
        int found = Array.BinarySearch(Ends, Offset);
        return Math.Min(found >= 0 ? found + 1 : ~found, Ends.Length - 1);
    }

    public long StartOf(int block) => block == 0 ? 0 : Ends[block - 1];

    private static long[] EndsOf(IReadOnlyList<int> blocks)
    {
        long end = 0;
        return [.. blocks.Select(bytes => end += bytes)];
    }

    private void Advance(long offset, bool accepted, TimeSpan now)
    {
        (_acknowledged, Offset) = (offset, Math.Max(Offset, offset));
        _hasHeededRefusal &= !accepted;
        BlockWindow.Sent? answered = null;
        while (_inFlight.Count > 0 && _inFlight.Peek().End <= offset)
        {
            answered = _inFlight.Dequeue().Sent;
        }

        if (accepted && --_singleBlocks < 0 && answered is { } block)
        {
            // Near the end, no later block would show that one was dropped.
            int blockBytes = Header!.Blocks[0];
            window.OnAnswered(block, blockBytes, now, mayGrow: Header.TotalSize - Offset > 2L * blockBytes);
        }
    }
}
