using System.CommandLine;
using Akka.Actor;
using Akka.Configuration;
using RaftActors.Configuration;
using RaftActors.Internal.Diagnostics;
using RaftActors.Node.Migration;
using RaftActors.Node.Records;
using RaftActors.Node.Watching;
using RaftActors.Persistence;

namespace RaftActors.Node.Commands;

/// <summary><c>raftactors persistence</c>: its subcommands, and those that copy from and to Akka.Persistence.Sql.</summary>
internal sealed class PersistenceCommand
{
    private readonly Option<string?> _sql = new("--sql") { Description = "HOCON file with the settings of Akka.Persistence.Sql." };
    private readonly Option<string?> _provider = new("--provider") { Description = "Its provider-name, such as SqlServer or MySql." };
    private readonly Option<string?> _connection = new("--connection") { Description = "Its connection-string. Overrides the file's." };
    private readonly Option<string> _stream = StreamOption.Create(required: false, "The name or id of the journal's stream.");
    private readonly Option<bool> _live = new("--live")
    {
        Description = "The source is still in use: copy what it has so far. A later run without this option copies the rest.",
    };

    private readonly Verb _verb;
    private readonly Command _command;
    private readonly AskedNodesOptions _nodes;

    private PersistenceCommand(Verb verb, string description)
    {
        _verb = verb;
        _stream.DefaultValueFactory = _ => new RaftPersistenceOptions().Stream;
        _command = new Command(verb.ToString().ToLowerInvariant(), description) { _sql, _provider, _connection, _stream };
        if (verb != Verb.Verify)
        {
            _command.Add(_live);
        }

        _nodes = new AskedNodesOptions(_command, OptionRules.Timeout("Seconds that the stream may be unavailable.", 30));
        _command.SetAction(RunAsync);
    }

    private enum Verb
    {
        Import,
        Export,
        Verify,
    }

    public static Command Create() => new("persistence", "Show and repair events and snapshots, or copy them from or to SQL.")
    {
        IdsCommand.Create(),
        ShowCommand.Create(ofEvents: true),
        ShowCommand.Create(ofEvents: false),
        RepairCommand.Create(isRemoval: false),
        RepairCommand.Create(isRemoval: true),
        new PersistenceCommand(Verb.Import, "Copy from the database into an empty journal, and verify. Run it again to resume.")._command,
        new PersistenceCommand(Verb.Export, "Copy from the journal into an empty database, and verify. Run it again to resume.")._command,
        new PersistenceCommand(Verb.Verify, "Compare the journal with the database. Changes nothing.")._command,
    };

    private static Task WarnAsync(string text) => Console.Error.WriteLineAsync($"raftactors: warning: {TerminalText.Clean(text)}");

    private static Task<int> FailAsync(string message, int code) =>
        ExitCode.FailAsync(TerminalText.Clean(message.ReplaceLineEndings(" ")), code);

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        SqlSettings settings;
        try
        {
            Config file = parsed.GetValue(_sql) is { Length: > 0 } path
                ? await NodeSettings.LoadAsync(path, cancellationToken).ConfigureAwait(false)
                : Config.Empty;
            settings = SqlSettings.Read(file, parsed.GetValue(_provider), parsed.GetValue(_connection));
        }
        catch (Exception e) when (e is HoconFileException or MigrationException)
        {
            return await FailAsync(e.Message, ExitCode.Configuration).ConfigureAwait(false);
        }

        if (settings.NeedsCultures && await Cultures.RunAgainIfMissingAsync().ConfigureAwait(false) is { } code)
        {
            return code;
        }

        if (settings.Snapshots is null)
        {
            await WarnAsync("the snapshot store is not of Akka.Persistence.Sql, so its snapshots stay where they are. Keep using it.")
                .ConfigureAwait(false);
        }

        return await _nodes.AskAsync(parsed, nodes => ExplainAsync(CopyAsync(parsed, settings, nodes)), cancellationToken)
            .ConfigureAwait(false);
    }

    private static async Task<int> ExplainAsync(Task<string> copy)
    {
        const string Resume = "Run the command again to resume.";
        try
        {
            await Console.Out.WriteLineAsync(await copy.ConfigureAwait(false)).ConfigureAwait(false);
            return ExitCode.Ok;
        }
        catch (Exception e) when (e is not NodeUnreachableException)
        {
            string cause = StorageTrouble.Say(e).TrimEnd('.');
            (string message, int code) = e switch
            {
                MigrationException known => (known.Message, known.Code),
                ProposalFailedException or QueryFailedException => ($"The stream is unavailable: {cause}. {Resume}", ExitCode.Unreachable),
                RaftActorsException => (e.Message, ExitCode.Failure),
                OperationCanceledException => ($"Interrupted. {Resume}", ExitCode.Failure),
                _ when SqlDatabase.IsFailure(e) => ($"The database failed: {cause}. {Resume}", ExitCode.Storage),
                _ => (e.ToString(), ExitCode.Failure),
            };
            return await FailAsync(message, code).ConfigureAwait(false);
        }
    }

    private async Task<string> CopyAsync(ParseResult parsed, SqlSettings settings, AskedNodes nodes)
    {
        ActorSystem system = nodes.Admin.Channel.System;
        using MigrationProgress progress = new();
        RaftSide raft = await RaftSide.ConnectAsync((ExtendedActorSystem)system, nodes, parsed.GetValue(_stream)!).ConfigureAwait(false);
        SqlSide sql = await SqlSide.OpenAsync(settings, system, isDestination: _verb == Verb.Export).ConfigureAwait(false);
        await using (sql.ConfigureAwait(false))
        {
            JournalCopy copy = _verb == Verb.Export ? new(raft, sql, progress) : new(sql, raft, progress);
            try
            {
                return await (_verb == Verb.Verify ? copy.VerifyAsync() : parsed.GetValue(_live) ? copy.CatchUpAsync() : copy.FinishAsync())
                    .ConfigureAwait(false);
            }
            finally
            {
                if (sql.LostAdapterManifest is { } first)
                {
                    await WarnAsync($"Akka.Persistence.Sql has no column for the manifests of event adapters, such as that of {first}. "
                        + "It gives adapters the serializer's manifest.").ConfigureAwait(false);
                }
            }
        }
    }
}
