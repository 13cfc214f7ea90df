using System.Data.Common;

namespace RaftActors.Internal.Members.Log.Databases;

/// <summary>What a connection string says about a SQLite database.</summary>
internal static class SqliteDatabase
{
    /// <summary>The full path of the database's file, links followed; null for one in memory.</summary>
    public static string? FileOf(string connection)
    {
        if (ConfiguredFileOf(connection) is not { } source)
        {
            return null;
        }

        string path = Path.GetFullPath(source);
        return File.Exists(path) ? File.ResolveLinkTarget(path, returnFinalTarget: true)?.FullName ?? path : path;
    }

    /// <summary>That path as it is written, which may be relative.</summary>
    public static string? ConfiguredFileOf(string connection)
    {
        DbConnectionStringBuilder builder = new() { ConnectionString = connection };
        string source = Value(builder, "Data Source", "DataSource", "Filename");
        if (source.StartsWith("file:", StringComparison.OrdinalIgnoreCase))
        {
            string[] parts = source["file:".Length..].Split('?', 2);
            source = parts.Length > 1 && parts[1].Contains("mode=memory", StringComparison.OrdinalIgnoreCase) ? "" : Uri.UnescapeDataString(parts[0]);
        }

        bool isInMemory = source is "" or ":memory:" || Value(builder, "Mode").Equals("Memory", StringComparison.OrdinalIgnoreCase);
        return isInMemory ? null : source;
    }

    public static bool SharesCache(string connection) =>
        Value(new DbConnectionStringBuilder { ConnectionString = connection }, "Cache").Equals("Shared", StringComparison.OrdinalIgnoreCase)
        || connection.Contains("cache=shared", StringComparison.OrdinalIgnoreCase);

    private static string Value(DbConnectionStringBuilder builder, params string[] keys)
    {
        foreach (string key in keys)
        {
            if (builder.TryGetValue(key, out object? value))
            {
                return $"{value}";
            }
        }

        return "";
    }

    /// <summary>SQLite creates a missing file, but not its folder.</summary>
    public static void CreateFolderOf(string file) => Disk.DiskSync.CreateFolder(Path.GetDirectoryName(file)!);

    /// <summary>Keeps other users out of a database that has been opened.</summary>
    public static void Restrict(string file) => Disk.OwnerOnly.RestrictSqlite(file);
}
