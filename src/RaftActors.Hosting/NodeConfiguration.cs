extern alias Journal;

using System.Globalization;
using Akka.Actor;
using Akka.Configuration;
using Akka.DependencyInjection;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using RaftActors.Configuration;
using RaftActors.Hosting.Testing;
using RaftActors.Internal.Configuration;
using Journal::RaftActors.Journal;

namespace RaftActors.Hosting;

/// <summary>Reads and checks <see cref="RaftNodeOptions"/>, for applications and for the <c>raftactors</c> tool alike.</summary>
internal static class NodeConfiguration
{
    private static readonly string[] Roles =
    [
        nameof(RaftTlsOptions.Members), nameof(RaftTlsOptions.Operators), nameof(RaftTlsOptions.Clients),
        nameof(RaftTlsOptions.Applications),
    ];

    /// <exception cref="RaftConfigurationException">A key is unknown, or a value has the wrong form.</exception>
    public static void Bind(IConfiguration section, object options)
    {
        // The binder passes over these, which would leave TLS or rights off.
        if (section.GetChildren().FirstOrDefault(c => c.Key.Equals("Tls", StringComparison.OrdinalIgnoreCase)) is { } tls)
        {
            if (!tls.GetChildren().Any())
            {
                throw new RaftConfigurationException(tls.Path, tls.Value, "must be a section with Certificate and Authority, or be absent");
            }

            if (Roles.Select(tls.GetSection).FirstOrDefault(role => !string.IsNullOrEmpty(role.Value)) is { } single)
            {
                throw new RaftConfigurationException(single.Path, single.Value, "must be a list, or for Members a section, not one value");
            }
        }

        if (section.GetSection(nameof(RaftNodeOptions.UnusedStreams)) is { Value.Length: > 0 } unused)
        {
            throw new RaftConfigurationException(unused.Path, unused.Value, $"must be a list. On a command line, write --{unused.Path}:0");
        }

        if (section.GetSection(nameof(RaftNodeOptions.Secret)) is var secret && secret.GetChildren().Any())
        {
            throw new RaftConfigurationException(secret.Path, null, "must be one text. Separate an old and a new secret with a comma");
        }

        try
        {
            (options is RaftNodeOptions ? WithPlainRetention(section) : section)
                .Bind(options, binder => binder.ErrorOnUnknownConfiguration = true);
        }
        catch (InvalidOperationException e)
        {
            string why = UnknownKeys(section, options.GetType()).FirstOrDefault() ?? e.Message;
            throw new RaftConfigurationException((section as IConfigurationSection)?.Path ?? string.Empty, null, why, e);
        }

        // In a trimmed program, the binder finds no properties. The package refuses a trimmed publish, but a project reference cannot.
        string? nodeId = section[nameof(RaftNodeOptions.NodeId)];
        if (options is RaftNodeOptions { NodeId: 0 } && uint.TryParse(nodeId, CultureInfo.InvariantCulture, out uint id) && id != 0)
        {
            throw new RaftConfigurationException(
                nameof(RaftNodeOptions.NodeId), nodeId, "could not be read, because this program is trimmed. Remove PublishTrimmed");
        }
    }

    /// <summary>What <see cref="RaftNodeOptions.Hocon"/> and the options that protect the port say.</summary>
    public static Config Overrides(RaftNodeOptions options)
    {
        Config hocon = Parse(options.Hocon, nameof(options.Hocon)) ?? Config.Empty;
        RemotingCheck.Check(hocon);
        Config protection = PortProtection.ToConfig(options.Secret, options.Tls, options.Nodes.Keys);
        return protection.IsEmpty ? hocon : hocon.WithFallback(protection);
    }

    /// <summary>Null for an option that is not set.</summary>
    /// <exception cref="RaftConfigurationException">It is not HOCON; the message gives line and column.</exception>
    public static Config? Parse(string? hocon, string option)
    {
        try
        {
            return string.IsNullOrWhiteSpace(hocon) ? null : HoconFile.Parse(hocon, "invalid HOCON");
        }
        catch (HoconFileException e)
        {
            // Without the value, which may hold a password.
            throw new RaftConfigurationException(option, null, e.Message, e);
        }
    }

    /// <summary>Akka.Persistence does not tell a stream that its plugin has refused a setting, so the start would only time out.</summary>
    /// <exception cref="RaftConfigurationException">A setting of the write-ahead log or of the snapshot files is invalid.</exception>
    public static void CheckPlugins(Config config)
    {
        if (config.GetString("raft-actors.journal.plugin") == RaftJournal.JournalPluginId)
        {
            ReadPlugin(config, RaftJournal.JournalPluginId, WalSettings.From);
        }

        if (config.GetString("raft-actors.journal.snapshot-plugin") == RaftJournal.SnapshotStorePluginId)
        {
            ReadPlugin(config, RaftJournal.SnapshotStorePluginId, FileSnapshotSettings.From);
        }
    }

    /// <exception cref="RaftConfigurationException">A setting in the plugin's section is invalid.</exception>
    public static T ReadPlugin<T>(Config config, string plugin, Func<Config, T> read)
    {
        try
        {
            return read(config.GetConfig(plugin));
        }
        catch (ConfigurationException e)
        {
            throw new RaftConfigurationException(plugin, null, e.Message, e);
        }
    }

    /// <summary>Runs once the actor system exists, because the application may configure remoting after <c>WithRaft</c>.</summary>
    /// <exception cref="RaftConfigurationException">The system has another address than the one that peers send to.</exception>
    public static void CheckAddress(ExtendedActorSystem system)
    {
        Config config = system.Settings.Config;
        Address own = system.Provider.DefaultAddress;
        string node = config.GetString("raft-actors.node-id");
        if (own.Port is null || config.GetString($"raft-actors.nodes.{node}", null) is not { } listed)
        {
            return;
        }

        string announced = string.Create(CultureInfo.InvariantCulture, $"{own.Host}:{own.Port}");
        if (!listed[(listed.LastIndexOf('@') + 1)..].Equals(announced, StringComparison.OrdinalIgnoreCase))
        {
            Config tcp = config.GetConfig(config.GetStringList("akka.remote.enabled-transports")[0]);
            throw new RaftConfigurationException(
                $"{nameof(RaftNodeOptions.Nodes)}:{node}",
                listed,
                $"the application's remoting (WithRemoting or HOCON) listens on {tcp.GetString("hostname")}:{tcp.GetString("port")} and "
                + $"would announce {announced}, so no peer could reach this node. An actor system has one address: give both the same "
                + "host and port, or set the public host name and port to this node's entry");
        }
    }

    /// <summary>Options that are set in code, or from another section, leave out a secret in the host's own section <c>Raft</c>.</summary>
    /// <exception cref="RaftConfigurationException">There is such a secret, and the node uses plaintext.</exception>
    public static void CheckSecretIsUsed(ActorSystem system)
    {
        const string Key = "Raft:Secret";
        Config config = system.Settings.Config;
        if (!TestNode.IsIn(system) && !TlsCheck.IsEnabled(config, TlsCheck.SectionOf(config))
            && DependencyResolver.For(system).Resolver.GetService<IConfiguration>()?[Key] is { Length: > 0 })
        {
            throw new RaftConfigurationException(
                Key, null, "is set, but the options of this node lack it, so the port would use plaintext. Pass it as their Secret");
        }
    }

    /// <summary>The environment that the host was told to run in; null if it has only assumed production.</summary>
    public static string? FindEnvironment(ActorSystem system)
    {
        IDependencyResolver services = DependencyResolver.For(system).Resolver;
        return services.GetService<IHostEnvironment>() is { } environment && !environment.IsProduction()
            ? environment.EnvironmentName
            : services.GetService<IConfiguration>()?[HostDefaults.EnvironmentKey];
    }

    /// <summary>A message for each. That of the binder speaks of its own options, and does not say which keys are allowed.</summary>
    private static IEnumerable<string> UnknownKeys(IConfiguration section, Type options)
    {
        Dictionary<string, Type> known = options.GetProperties()
            .ToDictionary(property => property.Name, property => property.PropertyType, StringComparer.OrdinalIgnoreCase);
        string allowed = string.Join(", ", known.Keys.Order(StringComparer.Ordinal));
        return section.GetChildren().SelectMany(child => known.GetValueOrDefault(child.Key) switch
        {
            null => [$"the key '{child.Key}' is unknown. The keys of {options.Name} are {allowed}"],
            { IsClass: true } nested when nested.Assembly == options.Assembly => UnknownKeys(child, nested),
            _ => [],
        });
    }

    /// <summary>The section with the retention in the form that the binder reads. The application's configuration is not changed.</summary>
    private static IConfiguration WithPlainRetention(IConfiguration section)
    {
        if (section.GetSection(RetentionText.Key) is not { Value: { Length: > 0 } text } retention)
        {
            return section;
        }

        IConfigurationRoot copy = new ConfigurationBuilder().AddInMemoryCollection(section.AsEnumerable()).Build();
        copy[retention.Path] = RetentionText.Parse(retention.Path, text).ToString("c", CultureInfo.InvariantCulture);
        return section is IConfigurationSection named ? copy.GetSection(named.Path) : copy;
    }
}
