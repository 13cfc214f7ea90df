using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Model;
using RaftActors.Protocol;
using static RaftActors.LifeCycle.Tests.Model.ViolationException;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>
/// Kills all nodes, and restores the backup folder to a moment of the life or to its newest state. The model goes back to that moment, so
/// the checks after the step compare the restored service with it.
/// </summary>
internal sealed partial class MomentRestores(
    Cluster cluster, Tool tool, Deployments deployments, Repairs repairs, Clients clients, Outbox outbox, Inspector inspector)
{
    private const string Journal = "raft-persistence";

    /// <summary>What may be lost with all disks.</summary>
    private static readonly TimeSpan MaxLoss = TimeSpan.FromSeconds(10);

    /// <summary>After this time, even a follower has saved an entry.</summary>
    private static readonly TimeSpan FollowerDelay = TimeSpan.FromSeconds(7);

    /// <summary>How much later than its leader a follower may note a commit.</summary>
    private static readonly TimeSpan FollowerSlack = TimeSpan.FromSeconds(2);

    /// <summary>How long after a fault of the folder a whole backup may be outstanding.</summary>
    private static readonly TimeSpan Recovery = TimeSpan.FromSeconds(30);

    // The step's own tool may be killed.
    private readonly Tool _reader = new(cluster);
    private readonly HashSet<string> _restoredTimes = [];
    private DateTimeOffset _killedAt;

    // The commands that the folder has listed as skipped for this restore.
    private SkippedCommand[] _skipped = [];

    private static DateTimeOffset Now => DateTimeOffset.UtcNow;

    private Past Past => cluster.Past;

    private BackupFolder Folder => cluster.Folder!;

    private bool HasWrongDates => Past.ClockError > TimeSpan.Zero;

    /// <summary>Waits until the latest history is in the folder, and with a short retention, until files have expired.</summary>
    public Task AgeAsync()
    {
        (Past.History latest, bool expires) = (Past.Histories[^1], cluster.Plan.Setup.HasFlag(Setup.Expiring));
        DateTimeOffset until = Later(latest.Steps[0].Until + FollowerDelay, expires ? latest.From + (2 * Folder.Retention) : default);

        // Without a first whole backup, the folder covers no moment at all.
        until = Past.HasFolderFault(latest.From, latest.From + Past.FirstBackups) ? Later(until, Now + Recovery) : until;
        return EventLoop.DelayAsync(Math.Max(0, (until - Now).TotalSeconds));
    }

    /// <summary>From 96 on, the pick chooses the newest state. It also chooses the new nodes, and the tool or the setting.</summary>
    public async Task RestoreAsync(int pick)
    {
        await EventLoop.DelayAsync(cluster.Random.NextDouble() * 5);
        _skipped = await ListSkippedAsync(Later(Past.Histories[^1].From, Now - Folder.Retention));
        DateTimeOffset? moment = pick >= 96 ? null : DrawMoment();

        // If a fault has killed the last node already, the ten seconds of writes that may be lost have ended then.
        _killedAt = cluster.Running.Any() ? Now : Past.LastStop;
        await Task.WhenAll(cluster.Nodes.ToArray().Select(node => node.StopAsync(kill: true)));
        await clients.PauseAsync();
        await VerifyDecisionsAsync();
        Point point = await FindAsync(moment, await Folder.VerifyAsync());
        Build build = point.History.BuildAt((point.Moment ?? Now) + Past.ClockError);
        cluster.ReplaceNodes(pick, build);
        LogIndex last = new(point.Streams.FirstOrDefault(stream => stream.Name == IAppClient.Orders)?.Last ?? 0);
        bool isPrefix = point.History == Past.Histories[^1] && !Epochs.MayBeApart(outbox.Position, last);
        outbox.OnNewHistory(isPrefix ? last : LogIndex.Zero, clients.Last);
        cluster.BeginHistory(ModelAt(point));
        deployments.OnRestored(build);
        if (pick / 8 % 2 == 1)
        {
            await new EmptyStart(cluster).RunAsync();
        }

        // The setting takes no history, and works once for each time.
        string until = Text(point.Moment ?? Now);
        bool usesSetting = pick / 16 % 4 > 0 && cluster.Turmoil is null && !HasWrongDates && _restoredTimes.Add(until);
        foreach (ServiceNode node in cluster.Nodes)
        {
            node.RestoreUntil = usesSetting ? until : null;
            await (usesSetting ? Task.CompletedTask : tool.DoAsync(
                $"restore --from {Folder.Root}{point.Options} --label {cluster.History} --as production",
                offline: node,
                isDone: result => Task.FromResult(result.Output.Contains("is not empty", StringComparison.Ordinal))));
        }

        cluster.Bookings.Skipped.UnionWith(point.History == Past.Histories[^2] ? _skipped.Select(command => command.Index) : []);
        await Task.WhenAll(cluster.Nodes.Select(node => node.StartAsync()));
        await EventLoop.DelayAsync(_skipped is [] ? 0 : 3);
        cluster.Bookings.Skipped.Clear();
        await RepeatRemediesAsync(point, build);
        await (usesSetting && cluster.Nodes.Count > 1 ? new EmptyStart(cluster).RunAfterRestoreAsync(inspector) : Task.CompletedTask);
    }

    public static string Text(DateTimeOffset time) => time.UtcDateTime.ToString("yyyy-MM-ddTHH:mm:ss.fffZ", CultureInfo.InvariantCulture);

    private static DateTimeOffset Parse(string? time) => DateTimeOffset.Parse(time!, CultureInfo.InvariantCulture);

    private static DateTimeOffset Later(DateTimeOffset a, DateTimeOffset b) => a > b ? a : b;

    private static DateTimeOffset Earlier(DateTimeOffset a, DateTimeOffset b) => a < b ? a : b;

    private static IEnumerable<JsonNode> LinesOf(Tool.Result result) =>
        result.Output.Split('\n').Where(line => line.StartsWith('{')).Select(line => JsonNode.Parse(line)!);

    [GeneratedRegex(@"that can be restored (?:is|are) (?<1>\S+Z)(?: and (?<1>\S+Z))?")]
    private static partial Regex NearestTimes();

    [GeneratedRegex(@"a gap at \S+ in (?<1>\S+): the folder may lack")]
    private static partial Regex GapInOneStream();

    [GeneratedRegex(@"(?m)^  node-\S+: ")]
    private static partial Regex OfferedHistory();

    /// <summary>Null for the newest state.</summary>
    private DateTimeOffset? DrawMoment()
    {
        // With wrong dates, a time does not tell the history.
        DateTimeOffset first = Later(Past.Histories[HasWrongDates ? ^1 : 0].From, Now - (Folder.Retention * cluster.OneOf(1, 1, 1, 2)));
        int kind = cluster.Random.Next(8);
        DateTimeOffset[] skipped = kind < 4 ? [.. _skipped.Select(command => command.Time).Where(time => time >= first)] : [];
        DateTimeOffset origin = Now - cluster.Trace.Elapsed;
        DateTimeOffset[] logged = [.. cluster.Trace.Times.Select(time => origin + time).Where(time => time >= first)];
        DateTimeOffset moment = kind switch
        {
            // The entry is committed, and the decision to skip it is not.
            _ when skipped is [_, ..] => cluster.OneOf(skipped),
            0 or 5 when first > Past.Histories[0].From => first,
            < 5 when logged is [_, ..] => Earlier(Now, cluster.OneOf(logged).AddMilliseconds((int)cluster.UpTo(50))),
            _ => first.AddMilliseconds(cluster.Random.Next((int)(Now - first).TotalMilliseconds)),
        };

        // The queries of the journal rightly fail at a record that the operator has not repaired yet.
        (DateTimeOffset from, DateTimeOffset until) = (moment - Past.ClockError - MaxLoss, moment + Past.ClockError);
        return Past.HistoryAt(moment).Has(Procedure.RepairJournal, from, until) ? null : moment;
    }

    /// <summary>The commands since this time that the folder lists as skipped.</summary>
    private async Task<SkippedCommand[]> ListSkippedAsync(DateTimeOffset from)
    {
        TimeSpan half = (Now - from) / 2;
        Tool.Result list = await _reader.RunAsync(
            ["backup", "--list", Folder.Root, "--around", Text(from + half), "--seconds", $"{(int)half.TotalSeconds + 1}", "--json"]);
        ThrowUnless(list.ExitCode == 0 || HasWrongDates || Past.HasFolderFault(from, Now), "backup fails", () => list.Output);
        return
        [
            .. LinesOf(list).Where(line => ((string)line["command"]!).StartsWith("(skipped)", StringComparison.Ordinal))
                .Select(SkippedCommand.Of).Where(command => command.Time >= from && command.Time <= Now),
        ];
    }

    /// <summary>
    /// Tries restores to the moments of some skipped commands. The decision to skip one must be restored with it, although it was made
    /// later, so no restored log may end with such a command.
    /// </summary>
    private async Task VerifyDecisionsAsync()
    {
        foreach (SkippedCommand command in cluster.Shuffled(_skipped).Take(HasWrongDates ? 0 : 4))
        {
            Tool.Result result = await TryRestoreAsync($" --until {Text(command.Time)}");
            bool endsWithIt = result.ExitCode == 0
                && LinesOf(result).Select(Cut.Of).Any(cut => cut.Name == command.Stream && cut.Last == command.Index);
            ThrowUnless(!endsWithIt, "a skipped command is restored", () => $"{command} has no decision after it");
        }
    }

    /// <summary>Restores the folder for a cluster of one node, which gets every stream and never starts.</summary>
    private Task<Tool.Result> TryRestoreAsync(string options)
    {
        ServiceNode trial = new(cluster, 1, "trial.invalid:4251", deployments.Finalized);
        return cluster.WithoutNodes(() => _reader.RunAsync($"restore --from {Folder.Root}{options} --as rehearsal".Split(' '), trial));
    }

    private DateTimeOffset EndOf(Past.History history) =>
        Past.Histories.SkipWhile(other => other != history).Skip(1).FirstOrDefault()?.From ?? _killedAt;

    /// <summary>The moment, or after a refusal that has a cause, one that the tool names.</summary>
    /// <param name="moment">Null for the newest state.</param>
    /// <param name="periods">The folder's histories, oldest first. A refusal lists only those that it has not tried.</param>
    private async Task<Point> FindAsync(DateTimeOffset? moment, Tool.Result periods)
    {
        string history = "";
        Tool.Result result = await TryAsync(moment);
        if (HasWrongDates && OfferedHistory().IsMatch(result.Output))
        {
            history = $" --history {LinesOf(periods).Last()["history"]}";
            result = await TryAsync(moment);
        }

        string refusal = result.Output;
        DateTimeOffset[] nearest = [.. NearestTimes().Match(refusal).Groups[1].Captures.Select(time => Parse(time.Value))];
        DateTimeOffset promised = PromisedFor(moment);
        if (result.ExitCode != 0 && !MayBeRefused(moment, nearest) && !IsGapOfDeletedTenant(refusal, nearest))
        {
            // The backups may end early if the service was idle or down until its last seconds. Then no write may be missing.
            ThrowUnless(nearest is [var end] && end < (moment ?? Now), "a restore is refused without a cause", () => refusal);
            promised = Earlier(moment ?? Now, EndOf(Past.HistoryAt(moment ?? Now)) - MaxLoss);
        }
        else if (result.ExitCode != 0)
        {
            promised = default;
        }

        foreach (DateTimeOffset time in Enumerable.Reverse(nearest))
        {
            result = await TryAsync(moment = time);
            ThrowUnless(result.ExitCode == 0, "the nearest time cannot be restored", () => $"{refusal}{result.Output}");
        }

        ThrowUnless(result.ExitCode == 0, "a refusal names no time that works", () => refusal);
        Past.History chosen = history is "" ? Past.HistoryAt(moment ?? Now) : Past.Histories[^1];
        return new Point(chosen, moment, promised, OptionsFor(moment), [.. LinesOf(result).Select(Cut.Of)]);

        string OptionsFor(DateTimeOffset? until) => until is { } time ? $"{history} --until {Text(time)}" : history;

        Task<Tool.Result> TryAsync(DateTimeOffset? until) => TryRestoreAsync(OptionsFor(until));
    }

    private bool MayBeRefused(DateTimeOffset? moment, DateTimeOffset[] nearest)
    {
        (Past.History history, DateTimeOffset time) = (Past.HistoryAt(moment ?? Now), moment ?? _killedAt);

        // A stream that is down gets no first backup. So the start of a history may last as long as the step that meets it.
        DateTimeOffset settled = history.Steps[0].Until + FollowerDelay;
        bool isSlowStart = history == Past.Histories[0]
            ? nearest is [var first] && first > time && Past.HasFault(history.From, settled)
            : time < history.Steps.FirstOrDefault(step => step.Until >= settled, history.Steps[^1]).Until + MaxLoss;
        bool isAtEnd = history != Past.Histories[^1] && time > EndOf(history) - MaxLoss;

        // The last seconds may be lost. After a restart within them, the nodes may have saved a later state, and not the entries before it.
        bool isAmongLastSeconds = nearest is [_, _] && time > _killedAt - MaxLoss && Past.HasFault(_killedAt - MaxLoss, time);
        return HasWrongDates
            || isAmongLastSeconds
            || Past.HasFolderFault(time - Recovery, time + MaxLoss)
            || (moment is not null && (time < history.From + MaxLoss || isSlowStart || isAtEnd))
            || time < Now - Folder.Retention;
    }

    /// <summary>
    /// A node that dies loses the unsaved entries of a replica that it has deleted. It also loses the time of the deletion, so until its
    /// restart the tenant may still have existed.
    /// </summary>
    private bool IsGapOfDeletedTenant(string refusal, DateTimeOffset[] nearest) =>
        nearest is [var before, var after]
        && GapInOneStream().Match(refusal) is { Success: true } gap
        && Past.HasStopBesideDeletion(gap.Groups[1].Value, before, after);

    /// <summary>What was acknowledged up to this time must be restored, whatever the tool says about its precision.</summary>
    private DateTimeOffset PromisedFor(DateTimeOffset? moment) => moment is { } time
        ? Past.HasFault(time - MaxLoss, time + MaxLoss) ? default : time - FollowerSlack
        : Past.HasFolderFault(_killedAt - Recovery, _killedAt) ? default : _killedAt - MaxLoss;

    private ServiceModel ModelAt(Point point)
    {
        DateTimeOffset moment = point.Moment ?? Now;
        cluster.Trace.Note($"  the model goes back to {Text(moment)}");
        return point.History.Model.Between(
            (id, name) =>
                Seen(cut => id is null ? cut.Name == (name is Tape.Name or Tally.Name or Bank.Name ? name : Journal) : cut.Id == id),
            Seen(cut => cut.Name == IAppClient.Catalog),
            moment + Past.ClockError);

        DateTimeOffset Seen(Predicate<Cut> isIt) =>
            Later(point.Promised, Array.Find(point.Streams, isIt)?.CompleteUntil ?? DateTimeOffset.UnixEpoch) - Past.ClockError;
    }

    /// <summary>What the operator had done after the moment, and has to do again.</summary>
    private async Task RepeatRemediesAsync(Point point, Build build)
    {
        if (cluster.Plan.Has(Procedure.Skip))
        {
            await EventLoop.DelayAsync(10);
            foreach (Cut stream in point.Streams)
            {
                await repairs.SkipAgainAsync(stream.Name, stream.Last);
            }
        }

        if (cluster.Plan.IsManual && Past.Histories.SelectMany(history => history.Steps).Any(step => step.Build != build))
        {
            await Cluster.UntilAsync("the cluster does not settle", inspector.WhyUnsettledAsync);
            await tool.DoAsync($"finalize --node {cluster.Nodes[0].Address}");
        }
    }

    /// <summary>A state that the tool restores, with the options that choose it. The newest has no moment.</summary>
    private sealed record Point(Past.History History, DateTimeOffset? Moment, DateTimeOffset Promised, string Options, Cut[] Streams);

    /// <summary>A command that the folder lists as skipped, with the time of its commit.</summary>
    private sealed record SkippedCommand(string Stream, long Index, DateTimeOffset Time)
    {
        public static SkippedCommand Of(JsonNode line) => new((string)line["stream"]!, (long)line["index"]!, Parse((string?)line["time"]));
    }

    /// <summary>What the tool says about one restored stream.</summary>
    private sealed record Cut(StreamId Id, string Name, long Last, DateTimeOffset CompleteUntil)
    {
        public static Cut Of(JsonNode line) =>
            new(new((uint)line["stream_id"]!), (string)line["stream"]!, (long)line["last_index"]!, Parse((string?)line["taken_at"]));
    }
}
