using RaftActors.Internal.Replicas;

namespace RaftActors;

// Repairs of state machines that have stopped or diverged.
public sealed partial class RaftStream
{
    /// <inheritdoc/>
    public Task<RepairAnswer> SkipEntryAsync(LogIndex index, bool confirm, CancellationToken cancellationToken = default) =>
        AskAsync(new PendingSkip(index, confirm), _link.Settings.ClientTimeout + _link.Settings.ElectionTimeoutMax, cancellationToken);

    /// <inheritdoc/>
    public Task<RepairAnswer> RebuildAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        AskAsync(new PendingRebuild(), timeout ?? PendingRebuild.DefaultTimeout, cancellationToken);
}
