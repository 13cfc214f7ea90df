namespace RaftActors.Internal.Members.Snapshots;

/// <summary>How many blocks of a snapshot may be on their way to a member, so that a transfer does not take a round trip for each.</summary>
/// <remarks>
/// On a slow link, heartbeats and appends wait behind those blocks. So it allows only as many as would be answered within half an election
/// timeout, even if each took its turn on the link.
/// </remarks>
internal sealed class BlockWindow(TimeSpan electionTimeout)
{
    private const int MaxBlocks = 16;
    private const int MaxBytes = 4 << 20;

    public int Size { get; private set; } = 1;

    public static int MaxSize(int blockBytes) => Math.Clamp(MaxBytes / Math.Max(1, blockBytes), 1, MaxBlocks);

    /// <summary>Grows by one at most.</summary>
    public void OnAnswered(Sent block, int blockBytes, TimeSpan now, bool mayGrow = true)
    {
        double inTime = now > block.At ? block.InFlight * (electionTimeout / 2 / (now - block.At)) : MaxBlocks;
        Size = (int)Math.Clamp(Math.Min(inTime, mayGrow ? Size + 1 : Size), 1, MaxSize(blockBytes));
    }

    public void Reset() => Size = 1;

    /// <param name="At">When the block was sent, or asked for.</param>
    /// <param name="InFlight">How many were in flight then, with this one.</param>
    public readonly record struct Sent(TimeSpan At, int InFlight);
}
