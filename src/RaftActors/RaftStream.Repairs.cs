using RaftActors.Internal.Replicas;

namespace RaftActors;

// Repairs of state machines that have stopped or diverged, and other requests that ask all members.
public sealed partial class RaftStream
{
    /// <inheritdoc/>
    public Task<RepairAnswer> SkipEntryAsync(LogIndex index, bool confirm, CancellationToken cancellationToken = default) =>
        AskAsync(new PendingSkip(index, confirm), _link.Settings.ClientTimeout + _link.Settings.ElectionTimeoutMax, cancellationToken);

    /// <inheritdoc/>
    public Task<RepairAnswer> RebuildAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        AskAsync(new PendingRebuild(), timeout ?? PendingRebuild.DefaultTimeout, cancellationToken);

    /// <summary>Skips an entry and the later ones that fail like it. Without the words that it answers with, it only shows them.</summary>
    internal Task<RepairAnswer> SkipAllAsync(LogIndex index, string confirmation) =>
        AskAsync(new PendingSkip(index, confirmation), _link.Settings.ClientTimeout + (2 * _link.Settings.ElectionTimeoutMax), default);

    /// <summary>Returns whether all members had to be asked.</summary>
    /// <exception cref="LogCompactedException">A member lacks the commands after the position.</exception>
    internal async Task<bool> CheckHoldAsync(string reader, LogIndex position, LogIndex recorded, CancellationToken cancellationToken)
    {
        PendingHoldCheck check = new(reader, position) { IsNew = recorded > LogIndex.Zero, Recorded = recorded };
        return await AskAsync(check, _link.Settings.ElectionTimeoutMin, cancellationToken).ConfigureAwait(false) is { } compacted
            ? throw compacted
            : check.IsNew;
    }
}
