using RaftActors.Internal.Client.Requests;

namespace RaftActors;

// What may be changed while the stream runs.
public sealed partial class RaftStream
{
    /// <summary>
    /// The overrides that <see cref="TuneAsync"/> has set so far; where a property is null, the configured setting applies.
    /// </summary>
    public RaftTuning Tuning => _link.Status.Tuning;

    /// <summary>
    /// Changes settings of this member while it runs; they are in effect when the task has completed. They apply to this member only, so
    /// call it on every member. They are not persisted: they survive role changes and restarts of the node's actor, and end when the stream
    /// stops on this node.
    /// </summary>
    /// <param name="tuning">What to change.</param>
    /// <param name="cancellationToken">Stops waiting; the change is made anyway.</param>
    /// <exception cref="ArgumentException">A value is invalid; nothing is changed.</exception>
    public Task TuneAsync(RaftTuning tuning, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(tuning);
        tuning.ApplyTo(_link.Settings.ToOptions(NodeId, _link.Definition.InitialMembership, seed: 0));

        // As with the read-only mode: the switch comes first, and the request shows when the node has seen it.
        _link.Status.Tune(tuning);
        PendingTuning request = new();
        _link.Gate.SendUncounted(request);
        return request.Task.WaitAsync(cancellationToken);
    }

    /// <summary>
    /// Deletes old entries from this member's log now, without the reserve of <c>snapshot-reserved-entries</c> (DCF: <c>dcf_truncate</c>).
    /// This member's newest snapshot must cover them, and its state machine must have applied them; otherwise nothing is deleted, and the
    /// answer names the highest possible index. Peers that need the deleted entries get a snapshot. A typed member that has stopped
    /// refuses, because it may not know what named readers hold.
    /// </summary>
    /// <param name="firstKept">The first entry to keep. Older entries of the same batch may be kept too.</param>
    /// <param name="cancellationToken">Stops waiting for the answer.</param>
    public Task<TruncateAnswer> TruncateLogAsync(LogIndex firstKept, CancellationToken cancellationToken = default) =>
        AskAsync(new PendingTruncation(firstKept), _link.Settings.ClientTimeout, cancellationToken);
}
