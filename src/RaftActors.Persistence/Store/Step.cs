namespace RaftActors.Persistence.Store;

/// <summary>What the operations of one command share.</summary>
/// <param name="now">The replicated time.</param>
/// <param name="head">The highest offset before the command.</param>
/// <param name="rows">Those of the batch.</param>
internal sealed class Step(DateTimeOffset now, long head, PendingRows rows)
{
    // About the rows, or pages of large rows, that one command deletes. Changing it needs a new version of the state machine.
    private int _budget = 1000;

    public long Now { get; } = now.UtcTicks;

    public long Head { get; set; } = head;

    public PendingRows Rows => rows;

    /// <summary>There may be more to sweep than before, or less.</summary>
    public bool NeedsSweep { get; set; }

    public bool MayDelete => _budget > 0;

    public void CountDeletion(int rows, long bytes) => _budget -= rows + (int)(bytes / 4096);
}
