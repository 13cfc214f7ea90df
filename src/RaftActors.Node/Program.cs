using System.CommandLine;
using System.CommandLine.Help;
using RaftActors.Node.Commands;

namespace RaftActors.Node;

internal static class Program
{
    public static Task<int> Main(string[] args) => LoadGenerator.Has(args) ? LoadGenerator.RunAsync(args) : RunAsync(args);

    // Not a RootCommand: that takes its name, which usage lines show, from the assembly.
    public static Command CreateRoot() =>
        new("raftactors", "Runs and operates RaftActors nodes.")
        {
            new HelpOption(),
            new VersionOption(),
            NodeCommand.Create(),
            SecretCommand.Create(),
            BootstrapCommand.Create(),
            StatusCommand.Create(),
            DashboardCommand.Create(),
            JournalCommand.Create(),
            MembersCommand.Create(),
            NodesCommand.Create(),
            TransferCommand.Create(),
            RecoverCommand.Create(),
            FinalizeCommand.Create(),
            SkipCommand.Create(),
            RebuildCommand.Create(),
            PauseCommand.Create(),
            ReadOnlyCommand.Create(),
            SnapshotCommand.Create(),
            PurgeCommand.Create(),
            BackupCommand.Create(),
            RestoreCommand.Create(),
            new Command("sqlite", "Move a SQLite database into a new stream, or out of one.")
            {
                SqliteImportCommand.Create(), SqliteExportCommand.Create(),
            },
            PersistenceCommand.Create(),
            SqlCommand.Create(),
        };

    private static async Task<int> RunAsync(string[] args)
    {
        // The parser's messages would print its value.
        if (Array.Exists(args, argument => argument.Split('=', ':')[0] == "--secret"))
        {
            return await ExitCode.FailAsync(
                "There is no option --secret, because other users can see a command line. Set the variable Raft__Secret.",
                ExitCode.Usage).ConfigureAwait(false);
        }

        if (OptionRules.Parse(CreateRoot(), args, out string[] errors) is not { } parsed)
        {
            foreach (string error in errors)
            {
                await Console.Error.WriteLineAsync($"raftactors: {error}").ConfigureAwait(false);
            }

            await Console.Error.WriteLineAsync("raftactors --help lists what is allowed.").ConfigureAwait(false);
            return ExitCode.Usage;
        }

        // Signals are the node's own business: draining may take longer than the 2 s of the parser's handler.
        return await parsed.InvokeAsync(new InvocationConfiguration { ProcessTerminationTimeout = null }).ConfigureAwait(false);
    }
}
