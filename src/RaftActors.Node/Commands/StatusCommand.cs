using System.CommandLine;
using RaftActors.Internal.Diagnostics;
using RaftActors.Node.Watching;

namespace RaftActors.Node.Commands;

/// <summary><c>raftactors status</c>: a table on a terminal, and elsewhere one JSON object per stream and node, each on one line.</summary>
internal static class StatusCommand
{
    public static Command Create()
    {
        Command command = new(
            "status",
            "Ask every node: a table on a terminal, elsewhere one JSON object per stream and node on one line. "
            + "Exit code 7 when a node does not answer, and 10 when there is another problem.");
        AskedNodesOptions nodes = new(command);
        FormatOptions format = new();
        Option<bool> watch = new("--watch") { Description = "Keep the table up to date until Ctrl+C." };
        Option<string> stream = StreamOption.Create(required: false, "Show only the stream with this name or id.");
        command.Add(stream);
        command.Add(format.Json);
        command.Add(watch);
        command.Validators.Add(r =>
        {
            if (r.GetValue(watch) && (r.GetValue(format.Json) || Console.IsOutputRedirected))
            {
                r.AddError("--watch shows a table on a terminal; for JSON, ask as often as you need it.");
            }
        });
        command.SetAction((parsed, cancellationToken) =>
        {
            Func<AskedNodes, CancellationToken, Task<int>> show =
                format.IsJson(parsed) ? PrintAsync
                : parsed.GetValue(watch) ? StatusScreen.WatchAsync
                : StatusScreen.ShowAsync;
            return nodes.AskAsync(parsed, asked => show(asked with { Stream = parsed.GetValue(stream) }, cancellationToken), cancellationToken);
        });
        return command;
    }

    private static async Task<int> PrintAsync(AskedNodes nodes, CancellationToken cancellationToken)
    {
        List<NodeAnswer> answers = [];

        // All at once, printed in the order given. Programs get the lines as the nodes sent them; a terminal would obey some characters.
        Task<IReadOnlyList<string>>[] asked = [.. nodes.Addresses.Select(a => nodes.ReadAsync(a, cancellationToken))];
        foreach ((string address, Task<IReadOnlyList<string>> answer) in nodes.Addresses.Zip(asked))
        {
            try
            {
                IReadOnlyList<string> lines = await answer.ConfigureAwait(false);
                answers.Add(NodeAnswer.Read(address, lines));
                foreach (string line in lines)
                {
                    await Console.Out.WriteLineAsync(Console.IsOutputRedirected ? line : TerminalText.Clean(line)).ConfigureAwait(false);
                }
            }
            catch (NodeUnreachableException e)
            {
                // The others may answer all the same.
                string told = Console.IsErrorRedirected ? e.Message : TerminalText.Clean(e.Message);
                await Console.Error.WriteLineAsync($"raftactors: {told}").ConfigureAwait(false);
                answers.Add(NodeAnswer.Of(address, e));
            }
        }

        // Standard output is for programs.
        (string[] diagnosis, int code) = nodes.Diagnose(answers);
        Array.ForEach(diagnosis, Console.Error.WriteLine);
        return code;
    }
}
