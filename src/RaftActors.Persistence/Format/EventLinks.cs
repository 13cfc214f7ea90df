namespace RaftActors.Persistence.Format;

/// <summary>What a member needs of an <see cref="EventRecord"/> to store it: the tables that have to know of it.</summary>
/// <param name="Tags">Its tags.</param>
/// <param name="Blob">Its content, if that is in a blob; otherwise the default.</param>
internal readonly record struct EventLinks(string[] Tags, Content Blob)
{
    /// <summary>Refuses the same bytes as <see cref="EventRecord.Decode"/>, but copies neither the usual texts nor the payload.</summary>
    /// <exception cref="MalformedException">The bytes are no record.</exception>
    public static EventLinks Decode(byte[] record) => Binary.Decode(record, static from =>
    {
        string[] tags = from.ReadTexts();
        from.ReadInt64();
        from.SkipText();
        from.SkipText();
        from.Read7BitEncodedInt();
        from.SkipText();
        return new EventLinks(tags, Content.ReadIfBlob(from));
    });
}
