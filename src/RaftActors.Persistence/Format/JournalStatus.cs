namespace RaftActors.Persistence.Format;

/// <summary>What concerns the whole journal.</summary>
/// <param name="Head">The highest offset that was given out.</param>
/// <param name="Importing">The source of an import that has not ended; otherwise empty.</param>
internal readonly record struct JournalStatus(long Head, string Importing)
{
    public const string ImportUnfinished =
        "An import into this journal has not finished. Wait for it, or run its command again to resume it.";

    public static JournalStatus Read(BinaryReader from) => new(from.ReadNumber(), from.ReadString());

    public void Write(BinaryWriter to)
    {
        to.WriteNumbers(Head);
        to.Write(Importing);
    }
}
