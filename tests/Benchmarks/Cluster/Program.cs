using System.CommandLine;
using System.CommandLine.Help;
using RaftActors.Node;

namespace RaftActors.Bench;

internal static class Program
{
    public static async Task<int> Main(string[] args)
    {
        // The name by which it is called from the repository, too.
        Command root = new("raftactors", "Loads a cluster of three nodes on loopback, and measures it.")
        {
            new HelpOption(),
            BenchCommand.Create(),
            BenchNodeCommand.Create(),
            BenchPeerCommand.Create(),
        };
        ParseResult parsed = root.Parse(args);
        if (parsed.Errors.Count > 0)
        {
            foreach (System.CommandLine.Parsing.ParseError error in parsed.Errors)
            {
                await Console.Error.WriteLineAsync($"raftactors: {error.Message}").ConfigureAwait(false);
            }

            await Console.Error.WriteLineAsync("raftactors bench --help lists what is allowed.").ConfigureAwait(false);
            return ExitCode.Usage;
        }

        return await parsed.InvokeAsync(new InvocationConfiguration { ProcessTerminationTimeout = null }).ConfigureAwait(false);
    }
}
