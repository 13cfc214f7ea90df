using RaftActors.Features;
using RaftActors.Features.Rebuilds;
using RaftActors.Features.Skips;
using RaftActors.Internal.Client.Requests;

namespace RaftActors;

// Repairs of state machines that have stopped or diverged.
public sealed partial class RaftStream
{
    /// <summary>
    /// The time limit for replacing a member's state on disk with a fresh copy, as from the leader's snapshot. It is long, because such a
    /// rebuild continues after its caller's timeout.
    /// </summary>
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

    /// <summary>
    /// Skips an entry that has stopped the state machine, and the later ones that fail like it. Unless <paramref name="confirmation"/> is
    /// the text that an earlier call has answered with, it only lists those entries.
    /// </summary>
    internal Task<RepairAnswer> SkipAllAsync(LogIndex index, string confirmation) =>
        RepairAsync(new SkipRequest(index, confirmation), _link.Settings.ClientTimeout + (2 * _link.Settings.ElectionTimeoutMax), default);

    /// <summary>
    /// Rebuilds a state on disk, which replaces it with a fresh copy, as from the leader's snapshot, and answers "unknown" if that takes
    /// longer than <paramref name="wait"/>. The rebuild itself continues, because a copy that was ended by a timeout would start from the
    /// beginning, and a large one would never finish.
    /// </summary>
    private async Task<RepairAnswer> RebuildStoreAsync(TimeSpan wait, CancellationToken cancellationToken)
    {
        try
        {
            return await RepairAsync(new RebuildRequest(), LongestRebuild, CancellationToken.None)
                .WaitAsync(wait, cancellationToken).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            return new RepairAnswer(
                RepairOutcome.Unknown,
                "the rebuild takes longer than the timeout, and continues. The member's log shows the progress, and its status the end");
        }
    }

    /// <summary>Sends a skip or rebuild request to the feature that handles it, and converts its answer.</summary>
    private Task<RepairAnswer> RepairAsync(FeatureRequest request, TimeSpan timeout, CancellationToken cancellationToken) =>
        AskAsync(new PendingFeatureRequest<RepairAnswer>(request, RepairAnswer.Of), timeout, cancellationToken);
}
