using Akka.Configuration;
using Akka.Configuration.Hocon;
using Akka.Persistence.Sql;
using Akka.Persistence.Sql.Config;
using RaftActors.Internal.Diagnostics;
using RaftActors.Persistence;

namespace RaftActors.Node.Migration;

/// <summary>Where Akka.Persistence.Sql has its tables, as that plugin reads it from an application's HOCON.</summary>
/// <param name="Journal">The journal's section.</param>
/// <param name="Snapshots">The snapshot store's section; null if the application has another kind of store.</param>
internal sealed record SqlSettings(JournalConfig Journal, SnapshotConfig? Snapshots)
{
    public bool NeedsCultures =>
        SqlDialect.Of(Journal.ProviderName).NeedsCultures || (Snapshots is not null && SqlDialect.Of(Snapshots.ProviderName).NeedsCultures);

    /// <param name="file">The application's configuration, or an empty one.</param>
    /// <param name="provider">Replaces <c>provider-name</c>.</param>
    /// <param name="connection">Replaces <c>connection-string</c>.</param>
    /// <exception cref="MigrationException">A setting is missing or invalid.</exception>
    public static SqlSettings Read(Config file, string? provider, string? connection)
    {
        try
        {
            Config section = SectionOf(file, RaftPersistence.DefaultJournalKey, SqlPersistence.JournalConfigPath)
                ?? file.GetConfig(SqlPersistence.JournalConfigPath) ?? Config.Empty;
            JournalConfig journal = new(Complete(section, null).WithFallback(SqlPersistence.DefaultJournalConfiguration));
            return new SqlSettings(
                journal,
                SectionOf(file, RaftPersistence.DefaultSnapshotStoreKey, SqlPersistence.SnapshotStoreConfigPath) is { } store
                    ? new SnapshotConfig(Complete(store, journal).WithFallback(SqlPersistence.DefaultSnapshotConfiguration))
                    : null);
        }
        catch (Exception e) when (e is ConfigurationException or FormatException or NotSupportedException or ArgumentException)
        {
            throw new MigrationException(
                $"The settings of Akka.Persistence.Sql are invalid: {StorageTrouble.Say(e)}", ExitCode.Configuration, e);
        }

        Config Complete(Config section, JournalConfig? journal)
        {
            string name = provider ?? Given(section, "provider-name") ?? journal?.ProviderName
                ?? throw Missing("provider-name", "--provider");
            string text = connection ?? Given(section, "connection-string") ?? journal?.ConnectionString
                ?? throw Missing("connection-string", "--connection");
            return Setting("provider-name", SqlDialect.Of(name).CreatorFor(name)).WithFallback(Setting("connection-string", text))
                .WithFallback("use-clone-connection = off").WithFallback(section);
        }
    }

    /// <summary>That of the default plugin, or the usual one if the default is ours or not given. Null for other plugins.</summary>
    private static Config? SectionOf(Config file, string defaultKey, string usual)
    {
        string? path = Given(file, defaultKey);
        bool isUsual = path is null or RaftPersistence.JournalPluginId or RaftPersistence.SnapshotStorePluginId || path == usual;
        Config section = file.GetConfig(isUsual ? usual : path) ?? Config.Empty;
        return isUsual || Given(section, "class")?.StartsWith("Akka.Persistence.Sql.", StringComparison.Ordinal) == true ? section : null;
    }

    private static string? Given(Config section, string key) => section.GetString(key, null) is { Length: > 0 } value ? value : null;

    // Not parsed, so that no character of a password needs an escape.
    private static Config Setting(string key, string text)
    {
        HoconValue value = new();
        value.AppendValue(new HoconLiteral { Value = text });
        return value.AtKey(key);
    }

    private static MigrationException Missing(string key, string option) => new(
        $"No database is named. Give {option}, or --sql with a file that sets {SqlPersistence.JournalConfigPath}.{key}.",
        ExitCode.Configuration);
}
