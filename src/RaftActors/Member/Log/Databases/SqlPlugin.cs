using System.Data.Common;
using Akka.Actor;
using Akka.Configuration;
using RaftActors.Internal.Configuration;

namespace RaftActors.Internal.Members.Log.Databases;

/// <summary>
/// A journal or snapshot store of Akka.Persistence.Sql, as the configuration names it. Streams use a copy of its section, with what a consensus log needs of its connections; other actors of the
/// application keep theirs as they are.
/// </summary>
/// <param name="Path">The section.</param>
/// <param name="Provider"><c>provider-name</c>.</param>
/// <param name="Connection"><c>connection-string</c>.</param>
internal sealed record SqlPlugin(string Path, string Provider, string Connection)
{
    public const string JournalKey = LogStores.AkkaJournalKey;
    public const string SnapshotStoreKey = LogStores.AkkaSnapshotsKey;

    private const string Commit = "synchronous_commit";

    /// <summary>The plugin reads a thousand events at a time unless told otherwise, and those of streams may have megabytes each.</summary>
    private const string SmallReplays = "replay-batch-size = 32";

    public bool IsSqlite => Provider.StartsWith("SQLite", StringComparison.OrdinalIgnoreCase);

    public bool IsPostgreSql => Provider.StartsWith("PostgreSQL", StringComparison.OrdinalIgnoreCase);

    /// <summary>The section that streams use.</summary>
    public string StreamsPath => Path + "-of-streams";

    /// <summary>What the connections of streams are opened with. A commit of PostgreSQL waits for the disk, whatever the server's default is.</summary>
    public string StreamsConnection
    {
        get
        {
            if (!IsPostgreSql)
            {
                return Connection;
            }

            DbConnectionStringBuilder builder = new() { ConnectionString = Connection };
            string options = builder.TryGetValue("Options", out object? given) ? $"{given}" : "";
            if (options.Contains(Commit, StringComparison.OrdinalIgnoreCase))
            {
                return Connection;
            }

            builder["Options"] = $"{options} -c {Commit}=on".TrimStart();
            return builder.ConnectionString;
        }
    }

    /// <summary>The plugin that streams are to use; null when it is no SQLite or PostgreSQL database that the configuration names.</summary>
    /// <param name="config">The actor system's configuration.</param>
    /// <param name="own">What <c>raft-actors.journal</c> names; empty for Akka's default.</param>
    /// <param name="defaultKey">Where Akka's default stands.</param>
    public static SqlPlugin? Find(Config config, string own, string defaultKey)
    {
        string path = own.Length > 0 ? own : config.GetString(defaultKey, "") ?? "";
        if (path.Length == 0 || !config.HasPath(path))
        {
            return null;
        }

        SqlPlugin found = new(path, config.GetString(path + ".provider-name", "") ?? "", config.GetString(path + ".connection-string", "") ?? "");
        return found.Connection.Length > 0 && (found.IsSqlite || found.IsPostgreSql) ? found : null;
    }

    /// <summary>The id of the plugin that streams use: <see cref="StreamsPath"/> for a database, otherwise what is configured.</summary>
    public static string IdForStreams(Config config, string own, string defaultKey) => Find(config, own, defaultKey)?.StreamsPath ?? own;

    /// <summary>Puts the section of <see cref="StreamsPath"/> into the configuration. Before the first stream asks for the plugin.</summary>
    public void AddTo(ActorSystem system)
    {
        Config section = system.Settings.Config.GetConfig(Path);
        section = Settings(section.GetString("read-isolation-level", "")).WithFallback(SmallReplays).WithFallback(section);
        foreach (string key in StreamsPath.Split('.').Reverse())
        {
            section = section.Root.AtKey(key);
        }

        system.Settings.InjectTopLevelFallback(section);
    }

    private Config Settings(string? reads)
    {
        string settings = $"connection-string = \"{StreamsConnection.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal)}\"";
        return ConfigurationFactory.ParseString(IsSqlite && reads is (null or "" or "unspecified") ? $"{settings}\nread-isolation-level = {SqliteReads()}" : settings);
    }

    // The driver begins every other transaction with the lock of writers (BEGIN IMMEDIATE), and waits for it in steps of 150 ms: beside a busy writer a read nearly never gets it. At these levels it takes none;
    // SQLite shows it one state of the database all the same. With a shared cache that would not be so.
    private string SqliteReads() =>
        !Provider.Equals("SQLite.MS", StringComparison.OrdinalIgnoreCase) ? "read-committed"
        : SqliteDatabase.SharesCache(Connection) ? "unspecified"
        : "read-uncommitted";
}
