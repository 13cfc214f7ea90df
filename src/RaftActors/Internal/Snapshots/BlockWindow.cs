namespace RaftActors.Internal.Snapshots;

/// <summary>How many blocks of a snapshot may be on their way to a member, so that a transfer does not take a round trip for each.</summary>
internal static class BlockWindow
{
    private const int MaxBlocks = 16;
    private const int MaxBytes = 4 << 20;

    public static int Of(int blockBytes) => Math.Clamp(MaxBytes / Math.Max(1, blockBytes), 1, MaxBlocks);
}
