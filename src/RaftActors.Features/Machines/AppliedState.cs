using RaftActors.Features.Keys;
using RaftActors.Features.Tables;
using RaftActors.Features.Timers;
using RaftActors.Features.Versions;

namespace RaftActors.Features.Machines;

/// <summary>
/// The state of the replicated features that changes as entries are applied: the rules in force, the tables and the
/// <see cref="MachinePart"/>s. Only the actor that calls the state machine uses it. The <see cref="FeatureCore"/> learns of it only through
/// posted inputs.
/// </summary>
internal sealed class AppliedState : EffectQueue
{
    /// <summary>
    /// The logic that each feature runs beside the state machine, in the order in which it is called: the host's parts first.
    /// </summary>
    private readonly MachinePart[] _parts;

    /// <summary>
    /// Creates the state of a member's features, with the parts that the host supplies followed by those of the registered features.
    /// </summary>
    public AppliedState(IMachine machine, MachineTraits traits, FeatureOptions options, StreamTables? tables, params MachinePart[] ofHost)
    {
        Machine = machine;
        Traits = traits;
        Options = options;
        Tables = tables;
        Rules = new RulesInForce(this);
        _parts = [.. ofHost, .. FeatureRegistry.CreateParts(this)];
    }

    /// <summary>The application's state machine, as the features may call it between two entries.</summary>
    public IMachine Machine { get; }

    /// <summary>The fixed properties of the state machine, such as its version and whether it supports snapshots.</summary>
    public MachineTraits Traits { get; }

    public FeatureOptions Options { get; }

    /// <summary>
    /// The replicated tables that the runtime keeps beside a typed state machine, such as timers and idempotency keys; null for a byte
    /// state machine.
    /// </summary>
    public StreamTables? Tables { get; }

    /// <summary>The log rules, such as the effective version and the format, that hold at the applied index.</summary>
    public RulesInForce Rules { get; }

    /// <summary>How full the table of timers is, for the member's status; null for a byte state machine, which has no tables.</summary>
    public TableUsage? TimerUsage() => Tables?.Get<TimerTable>().Usage(Options);

    /// <summary>
    /// How full the table of idempotency keys is at the time <paramref name="now"/>, in UTC ticks; null for a byte state machine.
    /// </summary>
    public TableUsage? KeyUsage(long now) => Tables?.Get<IdempotencyTable>().Usage(Options, now);

    /// <summary>Returns the one feature part of this type; throws if there is none.</summary>
    public T Get<T>()
        where T : MachinePart => _parts.OfType<T>().Single();

    /// <summary>
    /// Returns the last index of the range that may be applied in one call: the first at which a feature part has to see the state, as to
    /// compare it with that of other members, or the range's end if there is none.
    /// </summary>
    public LogIndex PauseWithin(LogIndex from, LogIndex to)
    {
        foreach (MachinePart part in _parts)
        {
            if (part.NextPause is { } pause && pause >= from)
            {
                to = LogIndex.Min(pause, to);
            }
        }

        return to;
    }

    /// <summary>
    /// Tells each feature part that entries have been applied, up to the end of a run or to a pause that a part has asked for.
    /// </summary>
    public void OnApplied()
    {
        foreach (MachinePart part in _parts)
        {
            part.OnApplied();
        }
    }

    /// <summary>
    /// Tells each feature part that this member has become disputed, or no longer is: state hashes differ, and the comparison cannot tell
    /// which state is right.
    /// </summary>
    public void OnDisputeChanged(bool isDisputed) => Array.ForEach(_parts, part => part.OnDisputeChanged(isDisputed));

    /// <summary>
    /// Posts the changes of the replicated tables, such as timers and readers' positions, to the node's actor. Call it before the node
    /// learns that the entries are applied.
    /// </summary>
    public void Publish() => Tables?.Publish(this, Options);

    /// <summary>
    /// Posts the changes of the replicated tables to the node's actor, but only if a client's next request may depend on one, as on a
    /// reader's new position. The node has to know such a change before clients learn that the entries are applied.
    /// </summary>
    public void PublishUrgent()
    {
        if (Tables is { HasUrgentNews: true })
        {
            Publish();
        }
    }
}
