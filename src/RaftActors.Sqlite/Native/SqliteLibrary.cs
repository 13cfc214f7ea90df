namespace RaftActors.Sqlite.Native;

/// <summary>The SQLite library of this process. Other members may have another, as they do during each update of its package.</summary>
internal static class SqliteLibrary
{
    /// <summary>The version as SQLite numbers it: 3050004 is 3.50.4.</summary>
    public static int Version { get; } = Sqlite3.sqlite3_libversion_number();

    /// <summary>Formats a <see cref="Version"/> for people.</summary>
    public static string NameOf(int version) => new Version(version / 1_000_000, version / 1000 % 1000, version % 1000).ToString();
}
