namespace RaftActors.Persistence.Format;

/// <summary>An event or a snapshot as one of Akka's serializers has written it.</summary>
internal readonly record struct Payload(int SerializerId, string Manifest, Content Content)
{
    /// <summary>The serializer ID of old imported rows that have none. Their manifest names the type, which decides.</summary>
    public const int ByType = int.MinValue;

    public static Payload Read(BinaryReader from) => new(from.Read7BitEncodedInt(), from.ReadString(), Content.Read(from));

    public void Write(BinaryWriter to)
    {
        to.Write7BitEncodedInt(SerializerId);
        to.Write(Manifest);
        Content.Write(to);
    }
}
