using System.Globalization;
using System.Reflection;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using Akka.Remote;

namespace RaftActors.Internal.Configuration.Hocon;

/// <summary>
/// The settings that there are, to find the one that is meant when upper and lower case differ. Akka compares keys letter by letter.
/// </summary>
internal sealed class KnownKeys
{
    // Sections whose keys are names that the user gives; there, other letters are another name.
    private static readonly string[] Names =
    [
        "akka.actor.deployment", "akka.actor.serializers", "akka.actor.serialization-bindings", "akka.actor.serialization-identifiers",
        "akka.actor.router.type-mapping", "raft-actors.dispatchers", "raft-actors.mailboxes",
    ];

    // The elements of raft-actors.streams, which reference.conf only describes.
    private const string Stream = """
        id = 0, name = "", state-machine = "", join = off, settings = {}
        quorum = { commit = 0, election = 0, required-groups = 0, groups = 0 }
        members = { any = { kind = voter, priority = 0, group = 0 } }
        """;

    // What RaftActors adds to the section of Akka's transport.
    private const string Transport = """
        akka.remote.dot-netty.tcp {
          reader-threads = 32
          ssl {
            required = off
            trusted-authorities = ""
            certificate.key-path = ""
            rights { members = "", operators = "", clients = "", applications = "" }
          }
        }
        """;

    private static readonly Lazy<Config> Akkas = new(() => ConfigurationFactory.Default()
        .WithFallback(ConfigurationFactory.ParseString(Transport))
        .WithFallback(Resource("Akka.Remote.Configuration.Remote.conf", typeof(RemoteActorRefProvider).Assembly))
        .WithFallback(Akka.Persistence.Persistence.DefaultConfig()));

    private static readonly Lazy<KnownKeys> Standard = new(() => Make(null));

    private readonly Dictionary<string, (string Name, KnownKeys Below)> _keys = new(StringComparer.OrdinalIgnoreCase);
    private KnownKeys? _any;

    /// <summary>What the elements of a list have, where that is known.</summary>
    public KnownKeys? Element { get; private set; }

    /// <summary>The default, where it is a text.</summary>
    public string Default { get; private set; } = "";

    /// <summary>The settings of Akka and of this library, and those of an application.</summary>
    public static KnownKeys Of(Config? defaults) => defaults is null ? Standard.Value : Make(defaults);

    /// <summary>The key as it is known, or as it is written, and what is known below it.</summary>
    public static (string Key, KnownKeys? Below) Step(KnownKeys? keys, string written) =>
        keys is null ? (written, null)
        : keys._keys.TryGetValue(written, out (string Name, KnownKeys Below) known) ? (known.Name, known.Below)
        : (written, keys._any);

    /// <summary>A whole path as it is known.</summary>
    public string[] Spell(string[] path)
    {
        KnownKeys? keys = this;
        return Array.ConvertAll(path, written =>
        {
            (string key, keys) = Step(keys, written);
            return key;
        });
    }

    /// <summary>A switch or a size in the form that Akka reads; any other text as it is.</summary>
    public static string Form(KnownKeys? keys, string text)
    {
        if (keys is null || keys.Default.Length == 0 || text.Length == 0)
        {
            return text;
        }

        if (keys.Default is "on" or "off" or "true" or "false")
        {
            return ScalarText.TryReadSwitch(text, out bool on) ? (on ? "on" : "off") : text;
        }

        // Only sizes end like this: 1m may be a minute.
        bool size = char.IsAsciiDigit(keys.Default[0]) && keys.Default[^1] is 'b' or 'B';
        return size && ScalarText.TryReadSize(text, out long bytes) && !AkkaReads(text, bytes)
            ? string.Create(CultureInfo.InvariantCulture, $"{bytes}b")
            : text;
    }

    /// <summary>Such a text stays as it was written, so that a message about it shows what stands in the file.</summary>
    private static bool AkkaReads(string text, long bytes)
    {
        HoconValue value = new();
        value.AppendValue(new HoconLiteral { Value = text });
        try
        {
            return value.GetByteSize() == bytes;
        }
        catch (Exception e) when (e is FormatException or OverflowException or ConfigurationException)
        {
            return false;
        }
    }

    private static KnownKeys Make(Config? defaults)
    {
        KnownKeys all = new();
        Config reference = ReferenceConf.Load();
        foreach (Config config in defaults is null ? [reference, Akkas.Value] : new[] { reference, Akkas.Value, defaults })
        {
            all.Add(config.Root.GetObject(), "");
        }

        // Every plugin's section takes these too.
        KnownKeys persistence = all._keys["akka"].Below._keys["persistence"].Below;
        AddToPlugins(persistence._keys["journal"].Below, "akka.persistence.journal-plugin-fallback");
        AddToPlugins(persistence._keys["snapshot-store"].Below, "akka.persistence.snapshot-store-plugin-fallback");
        AddToPlugins(all._keys[ReferenceConf.Root].Below._keys["journal"].Below, "akka.persistence.journal-plugin-fallback");

        KnownKeys element = new();
        element.Add(ConfigurationFactory.ParseString(Stream).Root.GetObject(), "");
        element._keys["settings"].Below.Add(reference.GetValue("raft-actors.stream-defaults").GetObject(), "");
        KnownKeys members = element._keys["members"].Below;
        members._any = members._keys["any"].Below;
        members._keys.Clear();
        all._keys[ReferenceConf.Root].Below._keys["streams"].Below.Element = element;
        return all;
    }

    private static void AddToPlugins(KnownKeys plugins, string common)
    {
        HoconObject settings = Akkas.Value.GetValue(common).GetObject();
        foreach ((_, KnownKeys plugin) in plugins._keys.Values.Where(k => k.Below._keys.Count > 0))
        {
            plugin.Add(settings, common);
        }
    }

    private void Add(HoconObject? section, string path)
    {
        foreach ((string key, HoconValue value) in section?.Items ?? [])
        {
            string own = path.Length == 0 ? key : $"{path}.{key}";
            if (!_keys.TryGetValue(key, out (string Name, KnownKeys Below) known))
            {
                _keys.Add(key, known = (key, new KnownKeys()));
            }

            known.Below.Default = value.IsString() ? value.GetString() ?? "" : "";
            if (!Names.Contains(own))
            {
                known.Below.Add(value.GetObject(), own);
            }
        }
    }

    private static Config Resource(string name, Assembly assembly) => ConfigurationFactory.FromResource(name, assembly);
}
