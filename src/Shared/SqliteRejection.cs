namespace RaftActors.Storage;

/// <summary>Shared by RaftActors.Sqlite, which writes the tag, and the runtime, which reads it.</summary>
internal static class SqliteRejection
{
    /// <summary>
    /// Starts the reason of a rejection that SQLite caused. That reason names tables and columns, so HTTP clients do not get it.
    /// These bytes are a stored format: sessions and idempotency keys keep replies, and members of all releases must keep the same.
    /// </summary>
    public const string Tag = "SQLite Error ";
}
