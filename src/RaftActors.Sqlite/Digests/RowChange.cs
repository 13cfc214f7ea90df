namespace RaftActors.Sqlite.Digests;

/// <summary>A statement that inserts, updates or deletes exactly one row, and computes nothing. Its parameters are positional.</summary>
internal sealed record RowChange(string Sql, object?[] Values);
