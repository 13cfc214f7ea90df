using RaftActors.Features.Keys;
using RaftActors.Features.Tables;
using RaftActors.Features.Timers;
using RaftActors.Features.Versions;

namespace RaftActors.Features.Machines;

/// <summary>
/// The features' side of a state machine: the rules in force, the tables and the <see cref="MachinePart"/>s. It belongs to the caller of
/// the state machine. The <see cref="FeatureCore"/> learns of it only through posted inputs.
/// </summary>
internal sealed class AppliedState : EffectQueue
{
    private readonly MachinePart[] _parts;

    public AppliedState(IMachine machine, MachineTraits traits, FeatureOptions options, StreamTables? tables, params MachinePart[] ofHost)
    {
        (Machine, Traits, Options, Tables) = (machine, traits, options, tables);
        Rules = new RulesInForce(this);
        _parts = [.. ofHost, .. FeatureRegistry.CreateParts(this)];
    }

    public IMachine Machine { get; }

    public MachineTraits Traits { get; }

    public FeatureOptions Options { get; }

    /// <summary>Null for a byte state machine.</summary>
    public StreamTables? Tables { get; }

    public RulesInForce Rules { get; }

    public TableUsage? TimerUsage() => Tables?.Get<TimerTable>().Usage(Options);

    public TableUsage? KeyUsage(long now) => Tables?.Get<IdempotencyTable>().Usage(Options, now);

    public T Get<T>()
        where T : MachinePart => _parts.OfType<T>().Single();

    /// <summary>The index up to which these entries may be applied in one call.</summary>
    public LogIndex PauseWithin(LogIndex from, LogIndex to)
    {
        foreach (MachinePart part in _parts)
        {
            to = part.NextPause is { } pause && pause >= from ? LogIndex.Min(pause, to) : to;
        }

        return to;
    }

    /// <summary>Entries have been applied, up to the end of a run or to a pause.</summary>
    public void OnApplied()
    {
        foreach (MachinePart part in _parts)
        {
            part.OnApplied();
        }
    }

    public void OnDisputeChanged(bool isDisputed) => Array.ForEach(_parts, part => part.OnDisputeChanged(isDisputed));

    /// <summary>Posts what has changed in the tables. To be called before the node learns that the entries are applied.</summary>
    public void Publish() => Tables?.Publish(this, Options);

    /// <summary>The same, but only if the node has to know before clients learn that the entries are applied.</summary>
    public void PublishUrgent()
    {
        if (Tables is { HasUrgentNews: true })
        {
            Publish();
        }
    }
}
