using System.CommandLine;
using System.Globalization;
using Akka.Actor;
using Akka.Configuration;
using RaftActors.Configuration;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Internal.Operations.Backup;
using RaftActors.Internal.Operations.Bootstrap;
using RaftActors.Protocol;
using RaftActors.Sqlite.Plain;

namespace RaftActors.Node.Commands;

/// <summary><c>raftactors sqlite import</c>: founds a stream in the storage of a stopped node with a database file or a dump.</summary>
internal sealed class SqliteImportCommand : IImportsFiles
{
    private readonly Option<string> _from = new("--from") { Description = "The database file, or the output of .dump.", Required = true };
    private readonly Option<string> _stream = StreamOption.Create(description: "The stream's name, or its id if it has an explicit one.");
    private readonly Option<string> _config = new("--config") { Description = "The node's appsettings.json or HOCON.", Required = true };
    private readonly Option<uint?> _nodeId = new("--node-id") { Description = "This node's id; overrides the file." };
    private readonly Option<string?> _dataPath = new("--data-path") { Description = "This node's data folder; overrides Raft:DataPath." };
    private readonly Option<int?> _version = new("--schema-version")
    {
        Description = "The StateMachineVersion that the file's schema stands for; OnVersionRaised continues from there. "
            + "By default 1, or what an export has recorded.",
    };

    private readonly Option<string?> _members = new("--members")
    {
        Description = "ID,ID,..: the voters, if the application does not start the stream on all nodes.",
    };

    private readonly Option<bool> _check = new("--check") { Description = "Only say whether the file can be imported." };

    public static Command Create() => new SqliteImportCommand().Build();

    public LoadedFile Load(string path, string folder, bool mustRepeat, Action<string> onProgress, CancellationToken cancellation) =>
        PlainImport.Load(path, folder, mustRepeat, onProgress, cancellation);

    private static StreamId IdOf(string stream, RaftSettings settings)
    {
        if (!settings.Streams.IsEmpty)
        {
            return StreamOption.Find(stream, [.. settings.Streams.Select(s => (s.Id, s.Name))], out string problem)
                ?? throw new ConfigFileException($"The configuration {problem}.");
        }

        return StreamOption.IdIn(stream) ?? (!stream.Contains('/', StringComparison.Ordinal) ? RaftSettings.IdOf(stream)
            : throw new ConfigFileException(
                $"{stream} is named like a tenant of a catalog, and a tenant cannot be founded from a file: fill it with commands. "
                + $"If it is a declared stream, give its id: --stream {RaftSettings.IdOf(stream)}"));
    }

    private static StreamMembership FoundersOf(StreamId id, string name, string? ids, RaftSettings settings)
    {
        if (settings.Join)
        {
            throw new ConfigFileException("This node is set to join, so it gets its data from the others. Import on the founders only.");
        }

        RestoreOptions options = ids is null ? new() : new() { Members = RestoreCommand.ReadVoters(ids, ids, settings) };
        return RestoredMembership.Of(new StreamBackup { Id = id, Name = name }, settings.NodeId, settings, options);
    }

    private static async Task WriteAsync(
        Config config, RaftSettings settings, StreamId id, StreamMembership founders, FileBootstrap file, CancellationToken cancellation)
    {
        ActorSystem system = await RestoreCommand.OpenStorageAsync(Interruption.OwnSignals.WithFallback(config), settings, cancellation)
            .ConfigureAwait(false);
        try
        {
            (string, string) plugins = await RaftBootstrap.OpenAsync(system, id, settings.NodeId, cancellation).ConfigureAwait(false);
            StreamSettings stream = settings.ForStream(settings.Streams.FirstOrDefault(s => s.Id == id)?.Settings, $"stream {id}.settings");
            await MemberBootstrap.ImportAsync(system, id, settings.NodeId, founders, stream, plugins, file, cancellation)
                .ConfigureAwait(false);
        }
        finally
        {
            await system.Terminate().ConfigureAwait(false);
        }
    }

    private Command Build()
    {
        Command command = new("import", "Found a stream with an existing database. Run it for each node, before the stream starts.")
        {
            _from, _stream, _config, _nodeId, _dataPath, _version, _members, _check,
        };
        OptionRules.MustBe(_members, "node ids, such as 1,2,3", OptionRules.AreIds);
        OptionRules.MustBe(_version, $"a whole number from 0 to {int.MaxValue}", n => n is null or >= 0);
        command.SetAction(async (parsed, token) =>
        {
            using Interruption interruption = new(token);
            try
            {
                return await RunAsync(parsed, interruption.Token).ConfigureAwait(false);
            }
            catch (OperationCanceledException)
            {
                return await ExitCode.FailAsync("Interrupted. Run the import again.", ExitCode.Failure).ConfigureAwait(false);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException || e.GetType() == typeof(RaftActorsException))
            {
                // The problems quote names from the file.
                string lines = string.Join(Environment.NewLine, e.Message.Split('\n').Select(TerminalText.Clean));
                int code = e is RaftActorsException ? ExitCode.Failure : ExitCode.Storage;
                return await ExitCode.FailAsync(lines, code).ConfigureAwait(false);
            }
            catch (Exception e)
            {
                return await NodeCommand.FailAsync(e).ConfigureAwait(false);
            }
        });
        return command;
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellation)
    {
        Config config = await RestoreCommand
            .LoadAsync(parsed.GetValue(_config)!, parsed.GetValue(_nodeId), parsed.GetValue(_dataPath), cancellation).ConfigureAwait(false);
        RaftSettings settings = new(config);
        (string name, string path) = (parsed.GetValue(_stream)!, Path.GetFullPath(parsed.GetValue(_from)!));
        StreamId id = IdOf(name, settings);
        StreamMembership founders = FoundersOf(id, name, parsed.GetValue(_members), settings);
        string states = StoreFolder.RootOf(config, settings, PluginSettings.Snapshots(config))
            ?? throw new ConfigFileException("A state on disk needs a folder. Set raft-actors.state-directory.");
        using BackupOutput output = new("importing", "reading the file");
        using FileBootstrap file = new(StoreFolder.PathOf(states, id, settings.NodeId))
        {
            GivenVersion = parsed.GetValue(_version),
            OnProgress = output.ShowCopying,
        };
        await file.LoadAsync(this, path, founders, cancellation).ConfigureAwait(false);
        string advice = "The file can be imported. Nothing was written.";
        if (!parsed.GetValue(_check))
        {
            await WriteAsync(config, settings, id, founders, file, cancellation).ConfigureAwait(false);
            advice = $"Node {settings.NodeId} has the stream, with its journal in {RestoreCommand.PlaceOf(config)}."
                + (founders.Members.Length > 1 ? " Import the same file on the other nodes; they must print the same identity." : "");
        }

        await Console.Error.WriteLineAsync(string.Create(
            CultureInfo.InvariantCulture,
            $"{advice} The schema counts as version {file.Version}, so OnVersionRaised runs only for later ones (--schema-version)."))
            .ConfigureAwait(false);
        await Console.Out.WriteLineAsync(OperatorJson.Write(new
        {
            Outcome = parsed.GetValue(_check) ? "checked" : "done",
            StreamId = id,
            Stream = name,
            file.File.Tables,
            file.File.Rows,
            EffectiveVersion = file.Version,
            Identity = file.IdentityOf(id).ToString(),
        })).ConfigureAwait(false);
        return ExitCode.Ok;
    }
}
