namespace RaftActors.Persistence.Format;

/// <summary>The stored form of an event, without its persistence ID, number and offset.</summary>
/// <param name="Tags">In ordinal order.</param>
/// <param name="Timestamp">The writer's clock, in ticks of UTC.</param>
/// <param name="WriterGuid">The incarnation of the persistent actor.</param>
/// <param name="AdapterManifest">The manifest of the event adapter.</param>
/// <param name="Payload">The event.</param>
internal sealed record EventRecord(string[] Tags, long Timestamp, string WriterGuid, string AdapterManifest, Payload Payload)
{
    public static EventRecord Decode(byte[] bytes) =>
        Binary.Decode(bytes, static from => new EventRecord(
            from.ReadTexts(), from.ReadInt64(), from.ReadString(), from.ReadString(), Payload.Read(from)));

    /// <summary>The bytes that count against <see cref="Limits.Metadata"/>.</summary>
    /// <exception cref="ArgumentException">A text is null or not valid Unicode.</exception>
    public int MeasureMetadata()
    {
        int bytes = SizeOf(WriterGuid) + SizeOf(AdapterManifest) + SizeOf(Payload.Manifest);
        foreach (string tag in Tags)
        {
            bytes += SizeOf(tag);
        }

        return bytes;

        static int SizeOf(string text) => Binary.Utf8.GetByteCount(text) + 2;
    }

    public byte[] Encode() => Binary.Encode(this, static (record, to) =>
    {
        to.WriteTexts(record.Tags);
        to.Write(record.Timestamp);
        to.Write(record.WriterGuid);
        to.Write(record.AdapterManifest);
        record.Payload.Write(to);
    });
}
