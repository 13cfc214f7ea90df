using System.CommandLine;
using Akka.Actor;
using Akka.Configuration;
using RaftActors.Configuration;
using RaftActors.Databases;
using RaftActors.Hosting;
using RaftActors.Journal;
using RaftActors.Protocol;

namespace RaftActors.Node.Commands;

/// <summary><c>raftactors restore</c>: fills the empty storage of one node of a new cluster from backups.</summary>
internal static class RestoreCommand
{
    // Nobody talks to it: no port, no streams.
    private static readonly Config Offline = ConfigurationFactory.ParseString("""
        akka.actor.provider = local
        akka.extensions = []
        akka.loglevel = OFF
        akka.stdout-loglevel = OFF
        """);

    public static Command Create()
    {
        Option<string[]> from = new("--from") { Description = "The backup. Repeat it for backups of different streams.", Required = true };
        Option<string> config = new("--config") { Description = "The new node's appsettings.json or HOCON file.", Required = true };
        Option<uint?> nodeId = new("--node-id") { Description = "This node's id; overrides the file." };
        Option<string?> dataPath = new("--data-path") { Description = "This node's data folder; overrides Raft:DataPath." };
        Option<string?> label = new("--label")
        {
            Description = "Keeps this cluster apart from another one restored from the same file. The same text on every node.",
        };
        Command command = new("restore", "Found a new cluster from a backup. Run it once for each new node, before the node first starts.")
        {
            from, config, nodeId, dataPath, label,
        };
        foreach (Option path in (Option[])[from, config, dataPath])
        {
            path.Validators.Add(r => OptionRules.Require(r, r.Tokens.All(t => t.Value.Length > 0), $"{path.Name} must be a path."));
        }

        command.SetAction(async (parsed, token) =>
        {
            try
            {
                Config node = await LoadAsync(parsed.GetValue(config)!, parsed.GetValue(nodeId), parsed.GetValue(dataPath), token)
                    .ConfigureAwait(false);
                RestoreOptions options = new() { Label = parsed.GetValue(label) };
                return await RunAsync(Offline.WithFallback(node), parsed.GetValue(from)!, options, token).ConfigureAwait(false);
            }
            catch (BackupException e)
            {
                return await BackupOutput.FailAsync(e.Message, ExitCode.Storage).ConfigureAwait(false);
            }
            catch (Exception e)
            {
                return await NodeCommand.FailAsync(e).ConfigureAwait(false);
            }
        });
        return command;
    }

    private static async Task<Config> LoadAsync(string path, uint? nodeId, string? dataPath, CancellationToken cancellationToken)
    {
        if (AppSettingsFile.TryRead(path) is not { } options)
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
        return options.ToConfig();
    }

    private static async Task<int> RunAsync(Config config, string[] files, RestoreOptions options, CancellationToken cancellationToken)
    {
        RaftSettings settings = new(config);
        string journal = PluginSettings.Journal(config);
        if (journal is "" or "akka.persistence.journal.inmem")
        {
            throw new ConfigFileException("The journal of this node is in memory (akka.persistence.journal.plugin), so a restore is lost.");
        }

        // Before the storage checks, which may create files.
        foreach (string file in files)
        {
            using BackupOutput verifying = new("verifying", "verifying");
            await RaftBackup.VerifyAsync(file, verifying, cancellationToken).ConfigureAwait(false);
        }

        using BackupOutput output = new("restoring", "checking the backup and the storage");
        PluginSettings.Check(config);
        await DatabaseCheck.RunAsync(config, cancellationToken).ConfigureAwait(false);
        await SqliteJournal.PrepareAsync(config, settings.NodeId, cancellationToken).ConfigureAwait(false);
        await WalFiles.CheckAsync(config, settings.NodeId, cancellationToken).ConfigureAwait(false);
        ActorSystem system = await Task.Run(() => ActorSystem.Create("restore", config), cancellationToken).ConfigureAwait(false);
        IReadOnlyList<StreamBackup> streams;
        try
        {
            streams = await RaftBackup.RestoreAsync(system, files, options, output, cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            await system.Terminate().ConfigureAwait(false);
        }

        string place = journal == RaftJournal.JournalPluginId ? Path.GetFullPath(config.GetString($"{journal}.directory")) : journal;
        await Console.Error.WriteLineAsync($"Node {settings.NodeId} is restored, with its journal in {place}.").ConfigureAwait(false);
        foreach (StreamBackup unused in streams.Where(s => !settings.Streams.IsEmpty && !settings.Streams.Any(c => c.Id == s.Id)))
        {
            await Console.Error.WriteLineAsync($"Stream {unused.Id} is not in raft-actors.streams, so the node will not start it.")
                .ConfigureAwait(false);
        }

        return await BackupOutput.PrintAsync(streams).ConfigureAwait(false);
    }
}
