using System.Text.Json;
using Akka.Actor;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using Akka.Event;
using Akka.Hosting;
using RaftActors.Internal.Configuration;
using RaftActors.Transport;

namespace RaftActors.Hosting.Testing;

/// <summary>
/// The node of <c>AddRaftTestNode</c>: alone, on a port of its own, with its data in a temporary folder. It replaces what says where a
/// node, its data and its peers are, and keeps the application's other settings.
/// </summary>
internal sealed class TestNode : IDisposable
{
    private const string Tcp = "akka.remote.dot-netty.tcp";
    private const string NodesKey = "raft-actors.nodes";
    private const string StreamsKey = "raft-actors.streams";
    private const string RightsKey = $"{Tcp}.ssl.rights";

    private const string Mark = TlsCheck.TestNodeMark;

    private static readonly AsyncLocal<TestNode?> Configuring = new();

    private readonly RaftNodeOptions _options = new() { NodeId = 1, Nodes = { ["1"] = "127.0.0.1:0" } };
    private readonly Lock _gate = new();
    private ListenerSetup? _listener;

    /// <summary>
    /// Set while the application's callback of <c>AddAkka</c> runs. Akka.Hosting shows its builder to nobody before that callback, and
    /// the builder does not lead to the container.
    /// </summary>
    public static TestNode? Current => Configuring.Value;

    public static bool IsIn(ActorSystem system) => system.Settings.Config.HasPath(Mark);

    /// <summary>Runs the application's configuration, and then overrides it.</summary>
    /// <exception cref="RaftConfigurationException">The application's HOCON has a section that cannot be overridden.</exception>
    public AkkaConfigurationBuilder Configure(Func<AkkaConfigurationBuilder> application)
    {
        Configuring.Value = this;
        try
        {
            AkkaConfigurationBuilder builder = application();
            if (_listener is null)
            {
                builder.WithRaft(static _ => { });
            }

            return builder.AddHocon(Overrides(builder.Configuration.Value), HoconAddMode.Prepend);
        }
        finally
        {
            Configuring.Value = null;
        }
    }

    /// <summary>What <c>WithRaft</c> adds instead of the application's options.</summary>
    public Config Replace(AkkaConfigurationBuilder builder, RaftNodeOptions application)
    {
        if (_listener is null)
        {
            _listener = EphemeralPort.Bind(builder, _options);
            string folder = _options.DataPath = Directory.CreateTempSubdirectory("raft-test-node-").FullName;
            builder.WithExtension<OwnCluster.Provider>()
                .WithActors((system, _) => HostLogLines.TestNode(Logging.GetLogger(system, this), folder));
        }

        Config hocon = NodeConfiguration.Overrides(new RaftNodeOptions { Hocon = application.Hocon });
        Remove(hocon, NodesKey);
        Remove(hocon, RightsKey);
        return hocon.WithFallback(_options.ToConfig());
    }

    /// <summary>Call it when the actor system has ended. Concurrent callers all wait for the deletion.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _listener?.Dispose();
            try
            {
                if (Directory.Exists(_options.DataPath))
                {
                    Directory.Delete(_options.DataPath, recursive: true);
                }
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // On Windows, a virus scanner may hold a file. That must not fail the test.
            }
        }
    }

    // Sections are merged with their fallbacks, so a later layer cannot take keys away.
    private static void Remove(Config parsed, string path)
    {
        int dot = path.LastIndexOf('.');
        if (parsed.HasPath(path))
        {
            parsed.GetValue(path[..dot]).GetObject().Items.Remove(path[(dot + 1)..]);
        }
    }

    // A copy, because the application may share its configuration between hosts.
    private static Config StreamsWithoutPeers(Config application)
    {
        // What is no list of sections is left to the node, which says what is wrong with it.
        if (SettingsKeys.Elements(application.GetValue(StreamsKey)) is not { } streams || !streams.All(stream => stream.IsObject()))
        {
            return Config.Empty;
        }

        HoconArray copies = [];
        foreach (HoconValue stream in streams)
        {
            HoconObject copy = new();
            foreach ((string key, HoconValue value) in stream.GetObject().Items.Where(i => i.Key is not ("members" or "quorum" or "join")))
            {
                copy.Items[key] = value;
            }

            copies.Add(new HoconValue([copy]));
        }

        Config replaced = ConfigurationFactory.ParseString($"{StreamsKey} = []");
        replaced.GetValue(StreamsKey).NewValue(copies);
        return replaced;
    }

    private Config Overrides(Config application)
    {
        if (application.HasPath(RightsKey) || application.GetConfig(NodesKey).AsEnumerable().Any(node => node.Key != "1"))
        {
            throw new RaftConfigurationException(
                application.HasPath(RightsKey) ? RightsKey : NodesKey,
                null,
                "comes from AddHocon, where AddRaftTestNode cannot remove it. Move it to the options of WithRaft: Nodes, Tls or Hocon");
        }

        // Unless they are replaced, the test would join the application's cluster, or write to its journal.
        IEnumerable<string> peers =
            from key in (string[])["akka.persistence.raft.voters", "akka.coordination.lease.raft.voters"]
            where application.GetStringList(key, []).Count > 0
            select $"{key} = [\"{_options.Nodes["1"]}\"]";
        IEnumerable<string> roles = (application.GetConfig("akka.cluster.role")?.AsEnumerable() ?? [])
            .Select(role => $"akka.cluster.role.{JsonSerializer.Serialize(role.Key)}.min-nr-of-members = 1");
        Config alone = ConfigurationFactory.ParseString(
            $$"""
            {{Mark}} = on
            raft-actors { finalize = automatic, development = on }
            raft-actors.backup { directory = "", restore-until = "", restore-from = "", restore-as = "" }
            akka.remote.enabled-transports = ["{{Tcp}}"]
            {{Tcp}} { public-port = 0, enable-ssl = off, ssl { required = off, secret = "" } }
            akka.cluster { seed-nodes = [], min-nr-of-members = 1 }
            {{string.Join('\n', peers.Concat(roles))}}
            """);
        return alone.WithFallback(StreamsWithoutPeers(application)).WithFallback(_options.Placement()).WithFallback(RaftTransport.Config);
    }
}
