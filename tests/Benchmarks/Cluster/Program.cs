using System.CommandLine;
using System.CommandLine.Help;
using RaftActors.Node;
using RaftActors.Node.Commands;

namespace RaftActors.Bench;

internal static class Program
{
    public static async Task<int> Main(string[] args)
    {
        if (OptionRules.Parse(CreateRoot(), args, out string[] errors) is not { } parsed)
        {
            foreach (string error in errors)
            {
                await Console.Error.WriteLineAsync($"raftactors: {error}").ConfigureAwait(false);
            }

            await Console.Error.WriteLineAsync("raftactors bench --help lists what is allowed.").ConfigureAwait(false);
            return ExitCode.Usage;
        }

        return await parsed.InvokeAsync(new InvocationConfiguration { ProcessTerminationTimeout = null }).ConfigureAwait(false);
    }

    // The name by which it is called from the repository, too.
    private static Command CreateRoot() => new("raftactors", "Loads a cluster of three nodes on loopback, and measures it.")
    {
        new HelpOption(),
        BenchCommand.Create(),
        BenchNodeCommand.Create(),
        BenchPeerCommand.Create(),
    };
}
