using RaftActors.Features.Readers;

namespace RaftActors.Protocol.Tests.Simulation.Features;

/// <summary>Emits the events of one member's application, and checks what its <see cref="ReaderTable"/> keeps of them.</summary>
internal sealed class SimulatedEvents(FeatureWorld world, NodeId self, ReaderTable table)
{
    private long _knownAfter;

    public void Emit(LogIndex index, ulong value)
    {
        world.Events[index.Value] = value;
        table.Events.Add(index, BitConverter.GetBytes(value));
    }

    /// <summary>The table may have dropped events since the last check.</summary>
    public void CheckDropped(LogIndex applied)
    {
        if (table.Events.KnownAfter is not { } known || known == _knownAfter)
        {
            return;
        }

        world.Count("dropped events");
        foreach ((string reader, long position) in table.Positions)
        {
            Require(position < _knownAfter || position >= known, $"has dropped events after {position}, which {reader} holds");
        }

        CheckComplete(applied);
    }

    /// <summary>The table has exactly the events of the range that it claims.</summary>
    public void CheckComplete(LogIndex applied)
    {
        _knownAfter = table.Events.KnownAfter ?? 0;
        IEnumerable<(long, ulong)> kept = table.Events.After(_knownAfter).Select(e => (e.Index, BitConverter.ToUInt64(e.Events)));
        IEnumerable<(long, ulong)> emitted =
            world.Events.Where(e => e.Key > _knownAfter && e.Key <= applied.Value).Select(e => (e.Key, e.Value));
        Require(kept.SequenceEqual(emitted), $"does not have the events from {_knownAfter + 1} to {applied}");
    }

    private void Require(bool holds, string what) => FeatureWorld.Require(holds, "HeldEventsAreKept", $"member {self} {what}");
}
