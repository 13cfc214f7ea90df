using RaftActors.Internal.Client.Published;

namespace RaftActors.Internal.Client.Requests;

/// <summary>
/// Follows the switch of the mode (<see cref="PublishedStatus.IsReadOnly"/>) through the node's mailbox: what comes after it finds the
/// mode as it is now. Anyone who ends it early does no harm, because a node that is gone takes nothing in, and the next one knows the mode.
/// </summary>
internal sealed class PendingReadOnlyMode(bool isReadOnly, bool isChange) : PendingAcknowledgement
{
    public bool IsReadOnly { get; } = isReadOnly;

    /// <summary>False when the mode was so already.</summary>
    public bool IsChange { get; } = isChange;
}
