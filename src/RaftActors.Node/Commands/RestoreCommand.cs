using System.Collections.Immutable;
using System.CommandLine;
using System.Globalization;
using Akka.Actor;
using Akka.Configuration;
using RaftActors.Configuration;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Members.Log.Databases;
using RaftActors.Internal.Operations.Backup;
using RaftActors.Internal.Operations.PointInTime;
using RaftActors.Journal;
using RaftActors.Node.Backups;
using RaftActors.Protocol;

namespace RaftActors.Node.Commands;

/// <summary><c>raftactors restore</c>: fills the empty storage of one node of a new cluster from backups.</summary>
internal static class RestoreCommand
{
    private const string RehearsalAdvice =
        "It belongs to a rehearsal, which writes no backups. It runs jobs only with Raft:RestoreAs = rehearsal-with-jobs.";

    // Nobody talks to it: no port, no streams.
    public static readonly Config Offline = ConfigurationFactory.ParseString("""
        akka.actor.provider = local
        akka.extensions = []
        akka.loglevel = OFF
        akka.stdout-loglevel = OFF
        """);

    public static Command Create()
    {
        Option<string[]> from = new("--from") { Description = "A backup folder or file. Repeat it for several.", Required = true };
        Option<string> config = new("--config") { Description = "The new node's appsettings.json or HOCON file.", Required = true };
        Option<uint?> nodeId = new("--node-id") { Description = "This node's id; overrides the file." };
        Option<string?> dataPath = new("--data-path") { Description = "This node's data folder; overrides Raft:DataPath." };
        Option<string?> label = new("--label")
        {
            Description = "Keeps this cluster apart from another one restored from the same file. The same text on every node.",
        };
        Option<string[]> members = new("--members")
        {
            Description = "STREAM=ID,ID,..: the nodes of a stream that the application does not start on all. The same on every node.",
        };
        Option<string?> confirm = new("--confirm") { Description = "The words that the command asks for if the backup lacks streams." };
        Option<RestorePurpose?> purpose = new("--as")
        {
            Description = "What the new cluster is for: production, or a rehearsal without jobs and backups. Overrides Raft:RestoreAs.",
            HelpName = "production|rehearsal",
        };
        Command command = new("restore", "Found a new cluster from a backup. Run it once for each new node, before the node first starts.")
        {
            from, config, nodeId, dataPath, label, members, confirm, purpose,
        };
        RestoreMoment moment = new(command, from);
        CopyOption copyOption = new(command, members, purpose);
        OptionRules.MustBe(
            members,
            "STREAM=ID,ID,.., such as stock=1,2,3",
            values => values.All(value => value.LastIndexOf('=') is > 0 and int at && OptionRules.AreIds(value[(at + 1)..])));
        command.SetAction(async (parsed, token) =>
        {
            try
            {
                (string path, uint? id, string? folder) = (parsed.GetValue(config)!, parsed.GetValue(nodeId), parsed.GetValue(dataPath));
                CopyOption.Target? copy = await copyOption.LoadAsync(parsed, path, id, folder, token).ConfigureAwait(false);
                Config node = copy?.Config ?? await LoadAsync(path, id, folder, token).ConfigureAwait(false);
                Request request = new(
                    parsed.GetValue(from)!, parsed.GetValue(label), parsed.GetValue(members)!, parsed.GetValue(confirm), copy)
                {
                    Purpose = parsed.GetValue(purpose),
                };
                if (!FolderRestore.AreFolders(request.Files))
                {
                    return await RunAsync(node, request, null, token).ConfigureAwait(false);
                }

                FolderRestore opened = await moment.OpenAsync(parsed, request.Files, new RaftSettings(node).Nodes.Count, token)
                    .ConfigureAwait(false);
                await using (opened.ConfigureAwait(false))
                {
                    return await RunAsync(node, request, opened, token).ConfigureAwait(false);
                }
            }
            catch (BackupException e)
            {
                return await ExitCode.FailAsync(e.Message, ExitCode.Storage).ConfigureAwait(false);
            }
            catch (Exception e)
            {
                return await NodeCommand.FailAsync(e).ConfigureAwait(false);
            }
        });
        return command;
    }

    /// <summary>The configuration of a stopped node, for a command that fills its storage.</summary>
    public static async Task<Config> LoadAsync(string path, uint? nodeId, string? dataPath, CancellationToken cancellationToken)
    {
        Config config = Offline.WithFallback(await ReadAsync(path, nodeId, dataPath, cancellationToken).ConfigureAwait(false));
        return LogStores.IsInMemory(config)
            ? throw new ConfigFileException("The journal of this node is in memory (akka.persistence.journal.plugin), so its data is lost.")
            : config;
    }

    /// <summary>Checks the storage, which may create files. The caller terminates the result.</summary>
    public static async Task<ActorSystem> OpenStorageAsync(Config config, RaftSettings settings, CancellationToken cancellationToken)
    {
        PluginSettings.Check(config);
        await DatabaseCheck.RunAsync(config, cancellationToken).ConfigureAwait(false);
        await SqliteJournal.PrepareAsync(config, settings.NodeId, cancellationToken).ConfigureAwait(false);
        await WalFiles.CheckAsync(config, settings.NodeId, cancellationToken).ConfigureAwait(false);
        return await Task.Run(() => ActorSystem.Create("restore", config), cancellationToken).ConfigureAwait(false);
    }

    public static string PlaceOf(Config config) => PluginSettings.Journal(config) is var journal && journal == RaftJournal.JournalPluginId
        ? Path.GetFullPath(config.GetString($"{journal}.directory"))
        : journal;

    /// <param name="ids">Node ids with commas between them.</param>
    /// <param name="value">The value of <c>--members</c> that holds them.</param>
    /// <param name="settings">Lists the nodes.</param>
    public static ImmutableArray<Member> ReadVoters(string ids, string value, RaftSettings settings) =>
    [
        .. ids.Split(',').Select(word =>
            uint.TryParse(word, CultureInfo.InvariantCulture, out uint id) && settings.Nodes.TryGetValue(new(id), out string? address)
                ? new Member(new NodeId(id), MemberKind.Voter, address)
                : throw new RaftConfigurationException(
                    "--members", value, $"'{word}' is not one of the nodes {string.Join(", ", settings.Nodes.Keys)}")),
    ];

    private static async Task<Config> ReadAsync(string path, uint? nodeId, string? dataPath, CancellationToken cancellationToken)
    {
        if (await AppSettingsFile.TryReadAsync(path, cancellationToken).ConfigureAwait(false) is not { } options)
        {
            return dataPath is null
                ? await NodeCommand.LoadAsync(path, nodeId, cancellationToken).ConfigureAwait(false)
                : throw new ConfigFileException($"--data-path is for appsettings.json. {path} is HOCON and names its own folders.");
        }

        options.NodeId = nodeId ?? options.NodeId;
        if (options.NodeId == 0)
        {
            throw new ConfigFileException($"{path} has no Raft:NodeId. Say which node this is with --node-id.");
        }

        // A host reads appsettings.json from its working directory, so that is what the file's relative path starts from.
        string configured = options.DataPath ?? Path.Combine("data", new NodeId(options.NodeId).ToString());
        options.DataPath = Path.GetFullPath(dataPath ?? Path.Combine(Path.GetDirectoryName(Path.GetFullPath(path))!, configured));
        options.Tls = null;
        options.Secret = null;
        return options.ToConfig();
    }

    private static async Task<int> RunAsync(Config config, Request request, FolderRestore? folder, CancellationToken cancellationToken)
    {
        RaftSettings settings = new(config);

        // Before the storage checks, which may create files.
        RestorePlan plan = folder?.Plan ?? await VerifyAsync(request.Files, cancellationToken).ConfigureAwait(false);
        string? words = (folder is null ? null : await RestoreMoment.AnnounceAsync(folder).ConfigureAwait(false))
            ?? await AnnounceGapsAsync(plan).ConfigureAwait(false);
        if (words is not null && words != request.Confirmation)
        {
            string advice = folder is null ? "Add the missing files" : "Choose another time";
            await Console.Error.WriteLineAsync($"Nothing was changed. {advice}, or to continue: --confirm \"{words}\"")
                .ConfigureAwait(false);
            return ExitCode.Usage;
        }

        RestoreOptions options = new()
        {
            Label = request.Label,
            AllowIncomplete = words is not null,
            StreamMembers = ReadMembers(request.Members, plan.Streams, settings),
            Undone = folder?.Undone ?? [],
            Purpose = request.Purpose,
            Source = folder,
        };
        options = request.Copy?.Apply(options) ?? options;
        using BackupOutput output = new("restoring", "checking the storage");
        ActorSystem system = await OpenStorageAsync(config, settings, cancellationToken).ConfigureAwait(false);
        IReadOnlyList<StreamBackup> streams;
        try
        {
            streams = await NodeRestore
                .RunAsync((ExtendedActorSystem)system, () => Task.FromResult(plan), options, output, cancellationToken)
                .ConfigureAwait(false);
        }
        finally
        {
            await system.Terminate().ConfigureAwait(false);
        }

        await Console.Error.WriteLineAsync($"Node {settings.NodeId} is restored, with its journal in {PlaceOf(config)}.")
            .ConfigureAwait(false);
        if (request.Copy is { } copy)
        {
            await Console.Error.WriteLineAsync(copy.Advice).ConfigureAwait(false);
        }
        else if ((request.Purpose ?? settings.RestoreAs.Purpose) == RestorePurpose.Rehearsal)
        {
            await Console.Error.WriteLineAsync(RehearsalAdvice).ConfigureAwait(false);
        }

        foreach (StreamBackup unused in streams.Where(s => !settings.Streams.IsEmpty && !settings.Streams.Any(c => c.Id == s.Id)))
        {
            await Console.Error.WriteLineAsync($"Stream {unused.Id} is not in raft-actors.streams, so the node will not start it.")
                .ConfigureAwait(false);
        }

        return await BackupOutput.PrintAsync(streams).ConfigureAwait(false);
    }

    private static async Task<RestorePlan> VerifyAsync(string[] files, CancellationToken token)
    {
        using BackupOutput output = new("verifying", "verifying");
        return await BackupFile.VerifyAsync(files, output, token).ConfigureAwait(false);
    }

    /// <summary>Names the streams that are missing, and returns the words that have to confirm that; null if none is.</summary>
    private static async Task<string?> AnnounceGapsAsync(RestorePlan plan)
    {
        if (plan.WhyIncomplete() is not { } gaps)
        {
            return null;
        }

        await BackupOutput.PrintAsync(gaps.Missing).ConfigureAwait(false);
        await Console.Error.WriteLineAsync(gaps.Message).ConfigureAwait(false);
        return gaps.Missing.Count == 1 ? "restore without 1 stream" : $"restore without {gaps.Missing.Count} streams";
    }

    private static Dictionary<StreamId, ImmutableArray<Member>> ReadMembers(
        string[] values, IReadOnlyList<StreamBackup> held, RaftSettings settings)
    {
        Dictionary<StreamId, ImmutableArray<Member>> members = [];
        foreach (string value in values)
        {
            int equals = value.LastIndexOf('=');
            StreamId stream = StreamOption.Find(value[..equals], [.. held.Select(s => (s.Id, s.Name))], out string problem)
                ?? throw Wrong($"the backup {problem}");
            members[stream] = ReadVoters(value[(equals + 1)..], value, settings);

            RaftConfigurationException Wrong(string why) => new("--members", value, why);
        }

        return members;
    }

    private sealed record Request(string[] Files, string? Label, string[] Members, string? Confirmation, CopyOption.Target? Copy)
    {
        public RestorePurpose? Purpose { get; init; }
    }
}
