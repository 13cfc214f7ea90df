using System.CommandLine;
using System.IO.Pipelines;
using Akka.Actor;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Operations.Backup;
using RaftActors.Internal.Operations.PointInTime;
using RaftActors.Node.Backups;
using RaftActors.Protocol;
using RaftActors.Sqlite.Plain;

namespace RaftActors.Node.Commands;

/// <summary><c>raftactors sqlite export</c>: writes a stream's state as a plain database, from a running cluster or a backup.</summary>
internal sealed class SqliteExportCommand
{
    private readonly Option<string?> _node = new("--node") { Description = "Any node of a running cluster, host:port." };
    private readonly Option<string?> _from = new("--from") { Description = "A backup folder or file, in place of --node." };
    private readonly Option<string> _stream = StreamOption.Create(description: "The name or id of a stream, or catalog/tenant.");
    private readonly Option<string> _out = new("--out") { Description = "The database file to write. It must not exist.", Required = true };
    private readonly Option<string?> _config = OptionRules.TlsConfig();
    private readonly Option<double> _timeout = OptionRules.Timeout("Seconds that the node may be silent.", 30);
    private readonly Option<string> _system = OptionRules.SystemName();

    public static Command Create() => new SqliteExportCommand().Build();

    private Command Build()
    {
        OptionRules.MustBeAddresses(_node);
        Command command = new("export", "Write the state of a stream as a plain SQLite file, from a running cluster or from a backup.")
        {
            _node, _from, _stream, _out, _config, _system, _timeout,
        };
        RestoreMoment moment = new(command, _from, _stream);
        command.Validators.Add(result =>
        {
            bool Has(Option option) => result.GetResult(option) is { Tokens: [{ Value.Length: > 0 }] };
            if (Has(_node) == Has(_from))
            {
                result.AddError("Give either --node for a running cluster, or --from for a backup.");
            }
        });
        command.SetAction((parsed, token) => RunAsync(parsed, moment, token));
        return command;
    }

    private async Task<int> RunAsync(ParseResult parsed, RestoreMoment moment, CancellationToken cancellationToken)
    {
        using Interruption interruption = new(cancellationToken);
        if (parsed.GetValue(_from) is { Length: > 0 })
        {
            return await ExportAsync(parsed, moment, null, interruption.Token).ConfigureAwait(false);
        }

        return await AskingSystem.LoadAsync(parsed.GetValue(_config), cancellationToken).ConfigureAwait(false) is { } config
            ? await AskingSystem.AskAsync(
                Interruption.OwnSignals.WithFallback(config),
                OptionRules.GivenTimeout(parsed, _timeout),
                admin => ExportAsync(parsed, moment, admin, interruption.Token),
                cancellationToken).ConfigureAwait(false)
            : ExitCode.Configuration;
    }

    private async Task<int> ExportAsync(ParseResult parsed, RestoreMoment moment, RaftAdmin? admin, CancellationToken cancellation)
    {
        string path = Path.GetFullPath(parsed.GetValue(_out)!);
        try
        {
            using BackupOutput output = new("reading", "waiting for the node to prepare the stream, or for the disk");
            using PlainExport export = new(path);
            BackedUpStore store = new(parsed.GetValue(_stream)!, export, output);
            string from = parsed.GetValue(_from) ?? "";
            Task<StreamBackup> reading =
                admin is not null ? store.DownloadAsync((to, token) => DownloadAsync(parsed, admin, output, to, token), cancellation)
                : Directory.Exists(from) ? ReadFolderAsync(from)
                : store.ReadAsync(from, cancellation);
            StreamBackup found = await reading.ConfigureAwait(false);
            (int tables, long rows) =
                await export.WriteAsync(found.EffectiveVersion, output.ShowCopying, cancellation).ConfigureAwait(false);
            await Console.Out.WriteLineAsync(OperatorJson.Write(new
            {
                Outcome = "done",
                StreamId = found.Id,
                Stream = found.Name,
                Tables = tables,
                Rows = rows,
                LastIndex = found.LastIndex.Value,
                found.EffectiveVersion,
                TakenAt = found.TakenAt.UtcDateTime,
                found.SqliteVersion,
            })).ConfigureAwait(false);
            return ExitCode.Ok;

            async Task<StreamBackup> ReadFolderAsync(string folder)
            {
                FolderRestore opened = await moment.OpenAsync(parsed, [folder], nodes: 1, cancellation).ConfigureAwait(false);
                await using (opened.ConfigureAwait(false))
                {
                    return await new FolderExport(opened, store, Path.Combine(export.Folder, "node"), output).RunAsync(cancellation)
                        .ConfigureAwait(false);
                }
            }
        }
        catch (OperationCanceledException)
        {
            return await ExitCode.FailAsync($"Interrupted; {path} was not written.", ExitCode.Failure).ConfigureAwait(false);
        }
        catch (Exception e) when (e is BackupException or IOException or UnauthorizedAccessException or System.Data.Common.DbException)
        {
            string message = string.Join('\n', $"{path} was not written: {e.Message}".Split('\n').Select(TerminalText.Clean));
            return await ExitCode.FailAsync(message, ExitCode.Failure).ConfigureAwait(false);
        }
    }

    private async Task DownloadAsync(ParseResult parsed, RaftAdmin admin, BackupOutput output, PipeWriter to, CancellationToken token)
    {
        (string node, string system, string stream) = (parsed.GetValue(_node)!, parsed.GetValue(_system)!, parsed.GetValue(_stream)!);
        TimeSpan timeout = TimeSpan.FromSeconds(parsed.GetValue(_timeout));
        Address address = await admin.Channel.ReachAsync(node, system, timeout, "", token).ConfigureAwait(false);
        BackupDownload download = new(admin.Channel.System, address, timeout, output.ShowCopying);
        await download.RunNamedAsync(stream, to, token).ConfigureAwait(false);
    }
}
