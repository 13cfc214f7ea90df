extern alias Journal;

using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Journal::RaftActors.Journal;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using RaftActors.Disk;
using RaftActors.Hosting.Testing;

namespace RaftActors.Hosting;

/// <summary>
/// The development node of <see cref="RaftNodeOptions.Bind"/>: a developer needs no setting, and production never gets it by accident.
/// </summary>
internal static class NodeDefaults
{
    // MSBuild and dotnet watch leave out folders whose name begins with a dot.
    private const string DevelopmentFolder = ".raft";
    private const string Tcp = "akka.remote.dot-netty.tcp";

    /// <exception cref="RaftConfigurationException">An option is unknown, missing or invalid.</exception>
    public static void Bind(RaftNodeOptions options, IConfiguration section, IHostEnvironment environment)
    {
        NodeConfiguration.Bind(section, options);
        if (TestNode.Current is not null)
        {
            return;
        }

        if (options.Nodes.Count == 0)
        {
            RequireDevelopment(options, (section as IConfigurationSection)?.Path ?? "Raft", environment);
            UseDevelopmentNode(options, environment);
            return;
        }

        options.HasOnlyCopy = options is { Nodes.Count: 1, Join: false } && string.IsNullOrWhiteSpace(options.BackupPath)
            && !environment.IsDevelopment();
    }

    /// <summary>An actor system has one address, so a development node takes that of the application's own remoting.</summary>
    public static void AdoptRemoting(RaftNodeOptions options, Config application)
    {
        if (options.IsDevelopmentNode && application.GetInt($"{Tcp}.port", 0) is > 0 and int port)
        {
            string host = ((string[])["public-hostname", "hostname"]).Select(key => application.GetString($"{Tcp}.{key}", ""))
                .FirstOrDefault(name => !string.IsNullOrEmpty(name)) ?? "127.0.0.1";
            options.Nodes[options.Nodes.Keys.Single()] = FormattableString.Invariant($"{host}:{port}");
        }
    }

    /// <summary>Logs what a user may not expect of this node.</summary>
    public static void Report(ActorSystem system, RaftNodeOptions options)
    {
        ILoggingAdapter log = Logging.GetLogger(system, typeof(NodeDefaults));
        if (options.IsDevelopmentNode)
        {
            HostLogLines.DevelopmentNode(log, options.Nodes.Values.Single(), Path.GetFullPath(options.DataFolder()));
        }
        else if (options.HasOnlyCopy && RaftStreams.Get(system) is { IsCopy: false }
            && string.IsNullOrEmpty(system.Settings.Config.GetString("raft-actors.backup.directory", "")))
        {
            HostLogLines.NoBackups(log);
        }
    }

    /// <summary>For the failed start of a development node. Null if it has another cause.</summary>
    public static RaftConfigurationException? ExplainFolderInUse(StreamStartException failure)
    {
        Exception? cause = failure;
        while (cause is not (null or JournalInUseException))
        {
            cause = cause.InnerException;
        }

        return cause is null ? null : new RaftConfigurationException(
            "Raft:DataPath",
            null,
            "is in use, so the application is running already. Stop it before you start it again or use 'dotnet ef'. In a test, call "
            + "services.AddRaftTestNode(), which gives each host a node and a folder of its own",
            cause);
    }

    private static void UseDevelopmentNode(RaftNodeOptions options, IHostEnvironment environment)
    {
        options.IsDevelopmentNode = true;
        options.NodeId = 1;
        options.Nodes[options.Id] = "127.0.0.1:0";
        if (string.IsNullOrWhiteSpace(options.DataPath))
        {
            options.DataPath = Path.Combine(environment.ContentRootPath, DevelopmentFolder);
        }
    }

    /// <summary>Keeps the data of a development node out of the developer's repository.</summary>
    public static void HideFromGit(RaftNodeOptions options)
    {
        if (!options.IsDevelopmentNode || Path.GetFileName(options.DataPath) != DevelopmentFolder)
        {
            return;
        }

        try
        {
            string file = Path.Combine(options.DataPath!, ".gitignore");
            if (!File.Exists(file))
            {
                DiskSync.CreateFolder(options.DataPath!);
                File.WriteAllText(file, "*\n");
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The node works without the file.
        }
    }

    /// <summary>Each instance without <c>Nodes</c> has a database of its own, so nothing may suggest that it is one of several.</summary>
    private static void RequireDevelopment(RaftNodeOptions options, string section, IHostEnvironment environment)
    {
        if (!environment.IsDevelopment())
        {
            throw new RaftConfigurationException(
                $"{section}:{nameof(options.Nodes)}",
                null,
                $"is missing. The environment is {environment.EnvironmentName}, and only Development runs without settings, because each "
                + $"instance would have a database of its own. For one node, set for instance \"{section}\": {{ \"NodeId\": 1, \"Nodes\": "
                + "{ \"1\": \"host1:4001\" }, \"DataPath\": \"/var/lib/myapp\" }. If an appsettings file has that, check that it is in "
                + $"{environment.ContentRootPath}. In a test, call services.AddRaftTestNode()");
        }

        string? ofRealNode = options switch
        {
            { NodeId: not 0 } => nameof(options.NodeId),
            { Join: true } => nameof(options.Join),
            { Secret: not null } => nameof(options.Secret),
            { Tls: not null } => nameof(options.Tls),
            { ListenOn: not null } => nameof(options.ListenOn),
            _ => null,
        };
        if (ofRealNode is not null)
        {
            throw new RaftConfigurationException(
                $"{section}:{nameof(options.Nodes)}",
                null,
                $"is missing, although {section}:{ofRealNode} is set. The environment is Development, where each instance without Nodes "
                + "gets a private database. If this is a node of a cluster, correct the environment, which also decides which appsettings "
                + $"file is read. For a developer's own node, remove {section}:{ofRealNode}");
        }
    }
}
