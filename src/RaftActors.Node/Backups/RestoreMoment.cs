using System.CommandLine;
using System.Globalization;
using RaftActors.Internal.Operations.PointInTime;
using RaftActors.Node.Commands;
using RaftActors.Node.Output;

namespace RaftActors.Node.Backups;

/// <summary>The options that choose a state in a backup folder, and what the tool says about that state.</summary>
internal sealed class RestoreMoment
{
    private const int MaxNamed = 5;

    private readonly MomentOption _until =
        new("--until", "The state at this time, such as \"2027-01-02 14:02:59 UTC\". By default, the newest.");
    private readonly Option<string> _stream;
    private readonly Option<long?> _index = new("--until-index") { Description = "With --stream: the last entry to restore." };
    private readonly Option<string?> _history = FolderListing.HistoryOption();

    /// <param name="command">Gets the options.</param>
    /// <param name="from">Its option that names the backups.</param>
    /// <param name="stream">Its option that names the stream; null to give it an optional one.</param>
    public RestoreMoment(Command command, Option from, Option<string>? stream = null)
    {
        _stream = stream ?? StreamOption.Create(required: false, "Restore only this stream of a backup folder, by its name or id.");
        Option[] options = stream is null ? [_until.Option, _stream, _index, _history] : [_until.Option, _index, _history];
        Array.ForEach(options, command.Add);
        OptionRules.MustBe(_index, "the index of an entry, from 1", index => index > 0);
        command.Validators.Add(result =>
        {
            bool Has(Option option) => result.GetResult(option) is { Implicit: false };
            if (Has(_index) && (!Has(_stream) || Has(_until.Option)))
            {
                result.AddError("--until-index needs --stream, and takes the place of --until.");
            }
            else if (Array.Find(options, Has) is { } orphan && !Has(from) && !from.Required)
            {
                result.AddError($"{orphan.Name} needs a backup folder: give it with --from.");
            }
            else if (Array.Find(options, Has) is { } given
                && result.GetResult(from)?.Tokens.FirstOrDefault(t => File.Exists(t.Value)) is { } file)
            {
                result.AddError($"{given.Name} needs a backup folder, but {file.Value} is a file, which holds one moment only.");
            }
        });
    }

    /// <summary>Says what will be restored, and returns the words that have to confirm it; null if it has no gaps.</summary>
    public static async Task<string?> AnnounceAsync(FolderRestore folder)
    {
        foreach (string line in Describe(folder).Concat(DescribeSqlite(folder)).Concat(DescribeUndone(folder)))
        {
            await Console.Error.WriteLineAsync(TerminalText.Clean(line)).ConfigureAwait(false);
        }

        return folder.Point.Gaps.Count switch { 0 => null, 1 => "restore despite 1 gap", var count => $"restore despite {count} gaps" };
    }

    /// <exception cref="BackupException">The folders cannot be read, or do not have that state.</exception>
    /// <exception cref="RaftConfigurationException">The nodes would not restore the same moment.</exception>
    public async Task<FolderRestore> OpenAsync(ParseResult parsed, string[] folders, int nodes, CancellationToken cancellation)
    {
        RestoreTarget target = new()
        {
            Until = _until.Read(parsed),
            Stream = parsed.GetValue(_stream),
            Index = parsed.GetValue(_index),
            History = parsed.GetValue(_history),
            IsForSeveralNodes = nodes > 1,
        };
        if (nodes > 1 && _until.IsRelative(parsed))
        {
            throw new RaftConfigurationException(
                "--until", null, $"must be the same moment for all {nodes} nodes. Write --until {Moments.Text(target.Until!.Value)}");
        }

        using BackupOutput output = new("verifying", "reading the folder");
        return await FolderRestore.OpenAsync(folders, target, DateTimeOffset.UtcNow, output.ShowCopying, cancellation)
            .ConfigureAwait(false);
    }

    private static string Seconds(long milliseconds) => (milliseconds / 1000.0).ToString("0.###", CultureInfo.InvariantCulture);

    private static IEnumerable<string> DescribeSqlite(FolderRestore folder) =>
        from stream in folder.Plan.Streams
        where stream.ReplaysSql
        group stream.Label by stream.SqliteVersion into streams
        select $"The node will replay SQL that was applied with SQLite {streams.Key}, in {BackupException.Names([.. streams])}. "
            + "Another version may give other data; the node then says so in its log and its health.";

    private static IEnumerable<string> DescribeUndone(FolderRestore folder) =>
        folder.Undone.Select(undone => undone.Name ?? $"to version {undone.Version}").Distinct().ToArray() is [_, ..] names
            ? [$"This undoes the migration {BackupException.Names(names)}. No node repeats it before 'raftactors finalize'."]
            : [];

    private static IEnumerable<string> Describe(FolderRestore folder)
    {
        (RestorePoint point, RestoreTarget target) = (folder.Point, folder.Point.Target);
        foreach (BackupException damage in folder.Damage.Take(MaxNamed))
        {
            yield return $"Warning: {damage.Message} The restore does without it.";
        }

        if (folder.WhyGaps is { } gaps)
        {
            foreach (string line in gaps.Split('\n'))
            {
                yield return line;
            }

            yield return "With the confirmation, such a stream gets its last state before the gap, or starts empty.";
            yield break;
        }

        string moment = Moments.Text(point.Moment);
        string streams = target.Stream is not null ? $"only stream {target.Stream}"
            : point.Cuts.Count == 1 ? "1 stream" : $"{point.Cuts.Count} streams";
        yield return $"Restoring {streams} of history {point.History.Name} " + (
            target.Index is { } index ? $"up to entry {index}, which was committed at {moment}."
            : target.Until is not null ? $"to {moment}. Nothing that was committed later is included."
            : $"to the newest state. The last file was written at {moment}.");
        if (point.TooNew.Count > 0)
        {
            yield return $"Left out, because they had just been created and were not saved yet: {BackupException.Names(point.TooNew)}.";
        }

        StreamCut[] inexact =
            [.. point.Cuts.Where(cut => cut.CompleteUntil < point.Moment && target.Index is null).OrderBy(cut => cut.CompleteUntil)];
        if (inexact is [])
        {
            yield return target.Index is null ? "Precision: 1 ms, by the clocks of the nodes." : "Precision: that entry.";
            yield break;
        }

        yield return "Precision: every write that was acknowledged up to these times is included, and later ones may be missing:";
        foreach (StreamCut cut in inexact.Take(MaxNamed))
        {
            yield return cut.CompleteUntil == 0
                ? $"  {cut.Timeline.Label}: not known, because its entries were saved after a restart or a change of leader"
                : $"  {cut.Timeline.Label}: {Moments.Text(cut.CompleteUntil)} ({Seconds(point.Moment - cut.CompleteUntil)} s earlier)";
        }

        if (point.Cuts.Count - Math.Min(inexact.Length, MaxNamed) is > 0 and var others)
        {
            yield return $"  the other {others}: "
                + (inexact.Length > MaxNamed ? $"{Moments.Text(inexact[MaxNamed].CompleteUntil)} or later" : moment);
        }
    }
}
