namespace RaftActors.Storage;

/// <summary>The HResults of the write-ahead log. Its assembly and the runtime do not reference each other.</summary>
internal static class JournalErrors
{
    // The customer bit keeps them apart from the codes of the system.
    public const int Failed = unchecked((int)0xA2AF0001);
    public const int Damaged = unchecked((int)0xA2AF0002);
}
