using RaftActors.Node.Commands;
using Spectre.Console;

namespace RaftActors.Node.Watching;

/// <summary>The table of <c>raftactors status</c> on a terminal: once, or kept up to date.</summary>
internal static class StatusScreen
{
    // The table's head, its border and its caption, the lines about SQLite, backups and rollback, and the line of the cursor.
    private const int OtherLines = 10;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    /// <summary>Asks every node once and shows the table.</summary>
    public static async Task<int> ShowAsync(AskedNodes nodes, CancellationToken cancellationToken)
    {
        NodeAnswer[] answers = await Task.WhenAll(nodes.Addresses.Select(a => nodes.AskAsync(a, cancellationToken))).ConfigureAwait(false);
        AnsiConsole.Write(StatusTable.Make(answers, width: AnsiConsole.Profile.Width));

        // Not through the table, whose line breaks would be pasted with the command.
        (string[] diagnosis, int code) = nodes.Diagnose(answers);
        Array.ForEach(diagnosis, Console.Out.WriteLine);
        return code;
    }

    /// <summary>Shows the table until somebody ends the program. The exit code is that of the last look.</summary>
    public static async Task<int> WatchAsync(AskedNodes nodes, CancellationToken cancellationToken)
    {
        // The terminal needs its cursor back, so the program ends by itself.
        using Interruption ended = new(cancellationToken);
        ClusterWatch watch = new(nodes);
        Task asking = watch.RunAsync(ended.Token);
        await AnsiConsole.Live(Text.Empty).Cropping(VerticalOverflowCropping.Bottom).StartAsync(async screen =>
        {
            while (!asking.IsCompleted)
            {
                (IReadOnlyList<NodeAnswer> answers, int width) = (watch.Latest, AnsiConsole.Profile.Width);
                string[] diagnosis = nodes.Diagnose(answers).Lines;
                int rows = Math.Max(1, AnsiConsole.Profile.Height - OtherLines - diagnosis.Sum(line => 1 + (line.Length / width)));
                screen.UpdateTarget(new Rows([StatusTable.Make(answers, rows, width), .. diagnosis.Select(line => new Text(line))]));
                await Task.WhenAny(asking, Task.Delay(Pause, CancellationToken.None)).ConfigureAwait(false);
            }
        }).ConfigureAwait(false);
        await asking.ConfigureAwait(false);

        // A node that was not given the time for its first answer has done nothing wrong.
        return nodes.Diagnose([.. watch.Latest.Where(answer => answer.IsSilent || answer.Reports.Count > 0)]).Code;
    }
}
