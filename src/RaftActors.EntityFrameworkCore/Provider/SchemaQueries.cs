namespace RaftActors.EntityFrameworkCore.Provider;

/// <summary>Queries for the application's part of the schema, which leave out the tables of SQLite and of the runtime.</summary>
internal static class SchemaQueries
{
    /// <summary>The rest of a query for the application's tables, views, indexes and triggers.</summary>
    public const string OwnObjects = "FROM sqlite_schema WHERE name <> '_raft' AND name NOT GLOB 'sqlite_*'";

    public const string AnyTable = $"SELECT 1 {OwnObjects} AND type = 'table'";
}
