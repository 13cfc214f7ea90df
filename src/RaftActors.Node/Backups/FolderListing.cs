using System.CommandLine;
using RaftActors.EntityFrameworkCore.Client;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Host;
using RaftActors.Internal.Operations.PointInTime;
using RaftActors.Node.Commands;
using RaftActors.Node.Output;

namespace RaftActors.Node.Backups;

/// <summary><c>raftactors backup --list</c> and <c>--verify</c> for backup folders: what can be restored, and what was written.</summary>
internal sealed class FolderListing
{
    private const int MaxProblems = 100;
    private const long MaxDelay = 10_000;

    private readonly MomentOption _around = new("--around", "With --list: show the commands around this time, such as \"14:03 UTC\".");
    private readonly Option<double> _seconds = OptionRules.Seconds("--seconds", "How many seconds before and after that time.", 10);
    private readonly Option<string?> _history = HistoryOption();
    private readonly FormatOptions _format = new();

    public Option<string[]> List { get; } = new("--list") { Description = "Show the periods that this backup folder can restore." };

    /// <summary>The options that mean something only with <see cref="List"/>.</summary>
    public Option[] Details => [_around.Option, _seconds, _history];

    public Option[] Formats => [_format.Json, _format.Table];

    public static Option<string?> HistoryOption() =>
        new("--history") { Description = "Which cluster, if the folder has the backups of several. 'backup --list' shows the names." };

    /// <exception cref="BackupException">The folders cannot be read.</exception>
    public async Task<int> VerifyAsync(ParseResult parsed, string[] folders, CancellationToken cancellation)
    {
        FolderIndex index;
        List<string> problems;
        await using ((await RetentionHold.TakeAsync(folders, DateTimeOffset.UtcNow).ConfigureAwait(false)).ConfigureAwait(false))
        {
            using BackupOutput output = new("verifying", "verifying");
            index = await FolderIndex.ReadAsync(folders, usesSummaries: false, output.ShowCopying, cancellation).ConfigureAwait(false);
            problems = await FolderCheck.RunAsync(index, output.ShowCopying, cancellation).ConfigureAwait(false);
        }

        await PrintPeriodsAsync(index.Histories, new RestoreTarget(), _format.IsJson(parsed), cancellation).ConfigureAwait(false);
        bool hasGaps = index.Histories.Any(history => PeriodsAndGaps(history, new RestoreTarget()).Any(period => period.Lacking is not []));
        string intact = $"All files are there and intact.{(hasGaps ? " But the list has gaps, for which no files were written." : "")}";
        foreach (string problem in problems.Take(MaxProblems).DefaultIfEmpty(intact))
        {
            await Console.Error.WriteLineAsync(TerminalText.Clean(problem)).ConfigureAwait(false);
        }

        return problems.Count == 0 ? ExitCode.Ok : await ExitCode.FailAsync(
            $"The folder has {problems.Count} problem{(problems.Count > 1 ? "s" : "")}. The list shows what can still be restored.",
            ExitCode.Failure).ConfigureAwait(false);
    }

    /// <exception cref="BackupException">The folders cannot be read, or lack what is asked for.</exception>
    public async Task<int> ListAsync(ParseResult parsed, string? stream, CancellationToken cancellation)
    {
        (string[] folders, string? name, long? around) = (parsed.GetValue(List)!, parsed.GetValue(_history), _around.Read(parsed));
        RestoreTarget target = new() { Stream = stream, History = name, Until = around };
        FolderIndex index;
        using (BackupOutput output = new("reading", "reading the folder"))
        {
            index = await FolderIndex.ReadAsync(folders, usesSummaries: true, output.ShowCopying, cancellation).ConfigureAwait(false);
        }

        History[] histories = name is null && around is null ? index.Histories : [index.Choose(target)];
        Timeline[] all = [.. histories.SelectMany(history => history.Timelines)];
        if (!all.Any(target.Names))
        {
            string names = BackupException.Names([.. all.Select(timeline => timeline.Label).Distinct()]);
            throw new BackupException($"The folder has no stream '{stream}'. It has {names}.");
        }

        // Every lease is renewed every few seconds, and the keys of data protection are secrets.
        IEnumerable<Timeline> shown = all.Where(timeline =>
            stream is null ? timeline.Id != CopyStreams.Locks && !OwnDatabases.Contains(timeline.Label) : target.Names(timeline));
        await (around is { } time
            ? PrintCommandsAsync(shown, time, parsed, cancellation)
            : PrintPeriodsAsync(histories, target, _format.IsJson(parsed), cancellation)).ConfigureAwait(false);
        return ExitCode.Ok;
    }

    /// <summary>The periods that can be restored, and between them the gaps, each with the streams that it concerns.</summary>
    private static IEnumerable<(long From, long Until, string[] Lacking)> PeriodsAndGaps(History history, RestoreTarget target)
    {
        HashSet<Timeline> needed = history.NeededBy(target);
        (Timeline Stream, long After, long Before)[] gaps = [.. history.Gaps().Where(gap => needed.Contains(gap.Stream))];
        List<(long From, long Until)> periods = history.Periods(target);
        long after = periods is [var first, ..] ? first.From : history.Started;
        foreach ((long from, long until) in periods.Append((history.End + 1, history.End)))
        {
            // The nodes write their files in turn, so on a running cluster some stream is always a few seconds behind the newest.
            bool isBeingWritten = from > until && periods is not [] && from - after <= MaxDelay;
            if (after < from && !isBeingWritten
                && gaps.Where(gap => gap.After < from - 1 && gap.Before > after).ToArray() is [_, ..] within)
            {
                yield return (after, from - 1, [.. within.Select(gap => gap.Stream.Label).Distinct()]);
            }

            if (from <= until)
            {
                yield return (from, until, []);
            }

            after = until + 1;
        }
    }

    private static async Task PrintPeriodsAsync(History[] histories, RestoreTarget target, bool isJson, CancellationToken cancellation)
    {
        using Listing table = new(["HISTORY", "FROM", "UNTIL", "STATE"], isJson: false);
        foreach (History history in histories)
        {
            await new DeletedTenants(history, cancellation).FindAsync().ConfigureAwait(false);
            foreach ((long from, long until, string[] lacking) in PeriodsAndGaps(history, target))
            {
                if (!isJson)
                {
                    string state = lacking is [] ? "can be restored" : $"gap in {BackupException.Names(lacking)}";
                    table.Add([history.Name, Moments.Text(from), Moments.Text(until), state]);
                    continue;
                }

                await Console.Out.WriteLineAsync(OperatorJson.Write(new
                {
                    Outcome = lacking is [] ? "restorable" : "gap",
                    History = history.Name,
                    From = Moments.Text(from),
                    Until = Moments.Text(until),
                    Gaps = lacking,
                    Folders = history.Nodes.Select(node => node.Name).Distinct(),
                })).ConfigureAwait(false);
            }
        }
    }

    private async Task PrintCommandsAsync(IEnumerable<Timeline> streams, long time, ParseResult parsed, CancellationToken cancellation)
    {
        long margin = (long)(1000 * parsed.GetValue(_seconds));
        (long from, long until, long count) = (time - margin, time + margin, 0);
        using (Listing listing = new(["TIME", "STREAM", "INDEX", "COMMAND"], _format.IsJson(parsed)))
        {
            await foreach (LoggedCommand command in LoggedCommand.ReadAsync(streams, from, until, cancellation).ConfigureAwait(false))
            {
                count++;
                (string at, string stream) = (Moments.Text(command.Time), command.Stream.Label);
                string text = CommandText.Of(command);
                if (listing.Json is { } json)
                {
                    string line = JsonLine.Compact.Of(("time", at), ("stream", stream), ("index", command.Index), ("command", text));
                    await json.WriteLineAsync(line).ConfigureAwait(false);
                }
                else
                {
                    listing.Add([at, stream, $"{command.Index}", text]);
                }
            }
        }

        await Console.Error.WriteLineAsync(count > 0
            ? $"{count} command{(count > 1 ? "s" : "")}. A restore includes those up to its --until, or its --stream and --until-index."
            : $"The folder has no command from {Moments.Text(from)} to {Moments.Text(until)}. Try more --seconds.").ConfigureAwait(false);
    }
}
