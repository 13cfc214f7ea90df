using RaftActors.Persistence.Format;

namespace RaftActors.Node.Migration;

/// <summary>An event on its way between two journals. Its content is inline, however large.</summary>
internal sealed record CopiedEvent(long Offset, string Id, long SequenceNr, EventRecord Record)
{
    public override string ToString() => $"event {SequenceNr} of '{Id}' at offset {Offset}";
}
