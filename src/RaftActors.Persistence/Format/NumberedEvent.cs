namespace RaftActors.Persistence.Format;

/// <summary>An event in a write.</summary>
/// <param name="SequenceNr">Its number.</param>
/// <param name="Record">An encoded <see cref="EventRecord"/>.</param>
internal readonly record struct NumberedEvent(long SequenceNr, byte[] Record)
{
    /// <summary>At least its encoded size.</summary>
    public int Size => Record.Length + 16;

    public static byte[] Encode(IReadOnlyCollection<NumberedEvent> events) =>
        Binary.Encode(events, static (events, to) => to.WriteList(events, static (e, to) =>
        {
            to.WriteNumbers(e.SequenceNr);
            to.WriteBytes(e.Record);
        }));

    public static NumberedEvent[] Decode(ArraySegment<byte> bytes) =>
        Binary.Decode(bytes, static from => from.ReadList(static from => new NumberedEvent(from.ReadNumber(), from.ReadBytes())));
}
