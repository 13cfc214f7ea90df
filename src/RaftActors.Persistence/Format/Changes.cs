namespace RaftActors.Persistence.Format;

/// <summary>The persistence IDs and tags that have new events.</summary>
/// <param name="Head">The highest offset in the journal.</param>
/// <param name="IsComplete">False if they are too many to list, so that any may have changed.</param>
/// <param name="Ids">The persistence IDs.</param>
/// <param name="Tags">The tags.</param>
internal sealed record Changes(long Head, bool IsComplete, IReadOnlyCollection<string> Ids, IReadOnlyCollection<string> Tags)
{
    /// <summary>Any persistence ID or tag may have new events.</summary>
    public static Changes Unlisted(long head) => new(head, IsComplete: false, [], []);

    public static Changes Decode(byte[] bytes) =>
        Binary.Decode(bytes, static from => new Changes(from.ReadNumber(), from.ReadBoolean(), from.ReadTexts(), from.ReadTexts()));

    public byte[] Encode() => Binary.Encode(to =>
    {
        to.WriteNumbers(Head);
        to.Write(IsComplete);
        to.WriteTexts(Ids);
        to.WriteTexts(Tags);
    });
}
