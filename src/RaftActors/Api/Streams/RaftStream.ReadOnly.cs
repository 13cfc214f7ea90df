using RaftActors.Internal.Client.Requests;

namespace RaftActors;

// Read-only mode.
public sealed partial class RaftStream
{
    /// <summary>
    /// Puts this member into read-only mode (braft: <c>enter_readonly_mode</c>). While it leads, it refuses client proposals and new
    /// sessions with <see cref="RefusalCode.ReadOnly"/>, including those that other members forward. Once the task has completed, no more
    /// of them enter its log; entries that are already in the log proceed as usual. Reads, replication, membership changes, session
    /// keep-alives and closing sessions continue.
    /// </summary>
    /// <remarks>
    /// The mode belongs to this member, not to the stream: a read-only follower replicates and forwards proposals as usual, and another
    /// leader that is not read-only accepts writes. The mode is not persisted. It survives role changes and restarts of the node's actor,
    /// and ends with <see cref="LeaveReadOnlyModeAsync"/> or when the stream stops on this node. Setting it twice has no further effect.
    /// </remarks>
    /// <param name="cancellationToken">Stops waiting; the mode is set anyway.</param>
    public Task EnterReadOnlyModeAsync(CancellationToken cancellationToken = default) => SetReadOnlyAsync(true, cancellationToken);

    /// <summary>
    /// Ends the mode that <see cref="EnterReadOnlyModeAsync"/> set (braft: <c>leave_readonly_mode</c>); does nothing when this member is
    /// not in that mode.
    /// </summary>
    /// <param name="cancellationToken">Stops waiting; the mode is ended anyway.</param>
    public Task LeaveReadOnlyModeAsync(CancellationToken cancellationToken = default) => SetReadOnlyAsync(false, cancellationToken);

    /// <summary>Switches read-only mode on or off, and completes when the node's actor has seen the change.</summary>
    private Task SetReadOnlyAsync(bool isReadOnly, CancellationToken cancellationToken)
    {
        // The flag is set first, so the mode holds whatever becomes of the node. The request only shows when the node has seen it. It is
        // not counted among the open requests, because an operator may need this most when the stream is overloaded.
        PendingReadOnlyMode request = new(isReadOnly, _link.Status.SetReadOnly(isReadOnly));
        _link.Gate.SendUncounted(request);
        return request.Task.WaitAsync(cancellationToken);
    }
}
