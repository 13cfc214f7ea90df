namespace RaftActors.Internal.Subscriptions;

/// <summary>
/// Holds the log for a backup, after the lowest position that each reader has had since the backup began. Readers move on while it runs,
/// but after a restore they continue from the positions that it contains.
/// </summary>
internal sealed class ReaderLease : IDisposable
{
    private volatile bool _isOver;

    public bool IsOver => _isOver;

    /// <summary>Only the node's <see cref="HeldLog"/> uses them.</summary>
    public (string Name, LogIndex Position)[] Readers { get; set; } = [];

    public void Dispose() => _isOver = true;
}
