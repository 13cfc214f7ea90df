using System.CommandLine;
using RaftActors.Internal.Operations.Backup;
using RaftActors.Internal.Operations.PointInTime;
using RaftActors.Node.Backups;
using RaftActors.Protocol;

namespace RaftActors.Node.Commands;

/// <summary><c>raftactors backup</c>: writes streams of a running cluster to a file, verifies backups, or lists a backup folder.</summary>
internal sealed class BackupCommand
{
    private readonly Option<string?> _node = new("--node") { Description = "Any node, host:port. With --stream, one that runs it." };
    private readonly Option<string> _stream = StreamOption.Create(required: false);
    private readonly Option<bool> _all = new("--all-streams") { Description = "Every stream of the cluster, wherever it runs." };
    private readonly Option<string?> _out = new("--out") { Description = "The file to write. It is replaced only by a complete backup." };
    private readonly Option<string[]> _verify = new("--verify")
    {
        Description = "Check this backup file or folder, and list what it holds and lacks. Repeat it for files that belong together.",
    };

    private readonly Option<string?> _config = new("--config") { Description = "Take TLS from this appsettings.json or HOCON file." };
    private readonly Option<double> _timeout = OptionRules.Timeout("Seconds that the node may be silent.", 30);
    private readonly Option<string> _system = OptionRules.SystemName();
    private readonly FolderListing _folder = new();

    public static Command Create() => new BackupCommand().Build();

    private Command Build()
    {
        OptionRules.MustBeAddresses(_node);
        Command command = new("backup", "Write a running cluster to a file, verify backups, or list what a backup folder can restore.")
        {
            _node, _stream, _all, _out, _verify, _folder.List, _config, _system, _timeout,
        };
        Array.ForEach([.. _folder.Details, .. _folder.Formats], command.Add);
        command.Validators.Add(result =>
        {
            bool Has(Option option) => result.GetResult(option) is { Implicit: false };
            bool Names(Option option) => result.GetResult(option) is { Tokens: [_, ..] tokens } && tokens.All(t => t.Value.Length > 0);
            bool writes = Has(_node) || Has(_all) || Has(_out);
            bool isValid = Has(_folder.List) ? Names(_folder.List) && !writes && !Has(_verify)
                : !_folder.Details.Any(Has) && (Has(_verify)
                    ? Names(_verify) && !writes && !Has(_stream)
                    : Names(_node) && Names(_out) && Has(_stream) != result.GetValue(_all));
            if (!isValid)
            {
                result.AddError(
                    "Give --node, --out and either --stream or --all-streams to write a backup, or only --verify FILE or FOLDER, "
                    + "or --list FOLDER, perhaps with --around TIME and --stream.");
            }
        });
        command.SetAction((parsed, token) => parsed.GetValue(_out) is null ? ReadAsync(parsed, token) : RunAsync(parsed, token));
        return command;
    }

    /// <summary>Lists or verifies backups, which needs no node.</summary>
    private async Task<int> ReadAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        try
        {
            if (parsed.GetValue(_verify) is not [_, ..] paths)
            {
                return await _folder.ListAsync(parsed, parsed.GetValue(_stream), cancellationToken).ConfigureAwait(false);
            }

            if (FolderRestore.AreFolders(paths))
            {
                return await _folder.VerifyAsync(parsed, paths, cancellationToken).ConfigureAwait(false);
            }

            using BackupOutput output = new("verifying", "verifying");
            return await BackupOutput.PrintAsync(await RaftBackup.VerifyAllAsync(paths, output, cancellationToken).ConfigureAwait(false))
                .ConfigureAwait(false);
        }
        catch (BackupException e)
        {
            return await BackupOutput.FailAsync(e).ConfigureAwait(false);
        }
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        if (await AskingSystem.LoadAsync(parsed.GetValue(_config), cancellationToken).ConfigureAwait(false) is not { } config)
        {
            return ExitCode.Configuration;
        }

        // A signal removes the partial file and releases the node's snapshot.
        using Interruption interrupted = new(cancellationToken);
        config = Interruption.OwnSignals.WithFallback(config);
        string system = parsed.GetValue(_system)!;
        return await AskingSystem.AskAsync(config, OptionRules.GivenTimeout(parsed, _timeout), WriteAsync, cancellationToken)
            .ConfigureAwait(false);

        async Task<int> WriteAsync(RaftAdmin admin)
        {
            (string node, string path) = (parsed.GetValue(_node)!, parsed.GetValue(_out)!);
            TimeSpan timeout = TimeSpan.FromSeconds(parsed.GetValue(_timeout));
            try
            {
                StreamId[]? streams = parsed.GetValue(_stream) is { } name
                    ? [await StreamOption.ResolveAsync(name, admin, node, system, timeout, interrupted.Token).ConfigureAwait(false)]
                    : null;
                using BackupOutput output = new("backing up", "waiting for the node to prepare a stream, or for the disk");
                var download = BackupDownload.From(admin.Channel, node, system, streams, timeout, output.ShowCopying);
                IReadOnlyList<StreamBackup> written =
                    await BackupFile.SaveAsync(path, download, output, interrupted.Token).ConfigureAwait(false);
                await BackupOutput.WarnOfLogsAsync(written).ConfigureAwait(false);
                return await BackupOutput.PrintAsync(written).ConfigureAwait(false);
            }
            catch (BackupException e)
            {
                return await BackupOutput.FailAsync(e).ConfigureAwait(false);
            }
            catch (OperationCanceledException)
            {
                return await ExitCode.FailAsync($"Interrupted; {path} was not written.", ExitCode.Failure).ConfigureAwait(false);
            }
        }
    }
}
