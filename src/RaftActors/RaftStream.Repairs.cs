using RaftActors.Features;
using RaftActors.Features.Readers;
using RaftActors.Features.Rebuilds;
using RaftActors.Features.Skips;
using RaftActors.Internal.FeatureHosting;

namespace RaftActors;

// Repairs of state machines that have stopped or diverged, and other requests that ask all members.
public sealed partial class RaftStream
{
    private static readonly TimeSpan LongestRebuild = TimeSpan.FromDays(1);

    /// <inheritdoc/>
    public Task<RepairAnswer> SkipEntryAsync(LogIndex index, bool confirm, CancellationToken cancellationToken = default) =>
        RepairAsync(new SkipRequest(index, confirm), _link.Settings.ClientTimeout + _link.Settings.ElectionTimeoutMax, cancellationToken);

    /// <inheritdoc/>
    public Task<RepairAnswer> RebuildAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default)
    {
        TimeSpan limit = timeout ?? RebuildRequest.DefaultTimeout;
        return _link.Status.IsOnDisk && limit > TimeSpan.Zero && limit < LongestRebuild
            ? RebuildStoreAsync(limit, cancellationToken)
            : RepairAsync(new RebuildRequest(), limit, cancellationToken);
    }

    /// <summary>Skips an entry and the later ones that fail like it. Without the words that it answers with, it only shows them.</summary>
    internal Task<RepairAnswer> SkipAllAsync(LogIndex index, string confirmation) =>
        RepairAsync(new SkipRequest(index, confirmation), _link.Settings.ClientTimeout + (2 * _link.Settings.ElectionTimeoutMax), default);

    /// <summary>Returns whether all members had to be asked.</summary>
    /// <exception cref="LogCompactedException">A member lacks the commands after the position.</exception>
    internal async Task<bool> CheckHoldAsync(string reader, LogIndex position, LogIndex recorded, CancellationToken cancellationToken)
    {
        // Silence is no objection, but then the position has to be checked again when it is recorded.
        PendingFeatureRequest<HoldAnswer> check =
            new(new HoldRequest(reader, position, recorded), static (answer, _) => answer as HoldAnswer ?? new HoldAnswer(IsNew: true));
        HoldAnswer found = await AskAsync(check, _link.Settings.ElectionTimeoutMin, cancellationToken).ConfigureAwait(false);
        return found.Lacking.IsNone ? found.IsNew : throw new LogCompactedException(reader, position, found.Lacking, found.Earliest);
    }

    /// <summary>A copy that was ended by a timeout would start from the beginning, and a large one would never finish.</summary>
    private async Task<RepairAnswer> RebuildStoreAsync(TimeSpan wait, CancellationToken cancellationToken)
    {
        try
        {
            return await RepairAsync(new RebuildRequest(), LongestRebuild, CancellationToken.None)
                .WaitAsync(wait, _clock.Timers, cancellationToken).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            return new RepairAnswer(
                RepairOutcome.Unknown,
                "the rebuild takes longer than the timeout, and continues. The member's log shows the progress, and its status the end");
        }
    }

    private Task<RepairAnswer> RepairAsync(FeatureRequest request, TimeSpan timeout, CancellationToken cancellationToken) =>
        AskAsync(new PendingFeatureRequest<RepairAnswer>(request, RepairAnswer.Of), timeout, cancellationToken);
}
