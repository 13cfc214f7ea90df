using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text.Json;
using RaftActors.Internal.NodeServices;

namespace RaftActors.Administration;

/// <summary>
/// What an operator may ask of a node beside its status: one line of words, answered with one JSON object. Refused as a whole when
/// <c>raft-actors.administration.enabled</c> is off. <see cref="RemoteStreamOperator"/> writes the words.
/// </summary>
internal static class AdminCommands
{
    public const string Transfer = "transfer";
    public const string Pause = "pause";
    public const string ReadOnly = "read-only";
    public const string StepDown = "step-down";
    public const string Elect = "elect";
    public const string Snapshot = "snapshot";
    public const string Truncate = "truncate";
    public const string Skip = "skip";
    public const string Rebuild = "rebuild";
    public const string Tune = "tune";
    public const string Recover = "recover";

    /// <summary>Followed by <c>within MS</c>. Older nodes would take a number in second place for a stream.</summary>
    public const string FinalizeDeployment = "finalize";

    /// <summary>Answered with a line <c>NODE ADDRESS</c> for each member of a declared stream.</summary>
    public const string Addresses = "addresses";

    /// <summary>Has to stand at the end of a request for a recovery.</summary>
    public const string LossAccepted = "LOSS-ACCEPTED";

    /// <summary>Tools up to release 0.3.0 look for these words.</summary>
    private const string NotKnown = "is not known or not complete";

    private const string Usage =
        "allowed: status; recover STREAM ID,.. ID:TERM:INDEX:TERM:INDEX,..|- strict|shorter [ID=ADDRESS,..] LOSS-ACCEPTED; "
        + MembershipWords.Usage + "; transfer STREAM ID|0 MS; pause STREAM ID MS; read-only STREAM on|off; step-down STREAM; elect STREAM; "
        + "snapshot STREAM; truncate STREAM INDEX; tune STREAM JSON; skip STREAM INDEX show|confirmed|all; rebuild STREAM MS; "
        + "finalize within MS";

    /// <summary>Does what the words say.</summary>
    /// <param name="streams">The streams of this node.</param>
    /// <param name="verb">The words, separated by single blanks.</param>
    public static async Task<AdminReply> RunAsync(RaftStreams streams, string verb)
    {
        string[] words = verb.Split(' ');
        if (words[0] == BackupRequests.Verb)
        {
            return await streams.Backups.RunAsync(words).ConfigureAwait(false);
        }

        foreach (LocalCatalog catalog in streams.Environment.Catalogs.All)
        {
            if (await catalog.AnswerOperator(words).ConfigureAwait(false) is { } reply)
            {
                return reply;
            }
        }

        if (words is [Addresses])
        {
            return new AdminReply(true, [.. await AddressesAsync(streams).ConfigureAwait(false)]);
        }

        if (words is [FinalizeDeployment, "within", var wait] && TryDuration(wait, out TimeSpan timeout) && timeout > TimeSpan.Zero)
        {
            return new AdminReply(true, [(await streams.FinalizeDeploymentAsync(timeout).ConfigureAwait(false)).ToJson()]);
        }

        if (words.Length < 2 || !uint.TryParse(words[1], NumberStyles.None, CultureInfo.InvariantCulture, out uint id))
        {
            return new AdminReply(false, [$"the request '{verb}' is not known; {Usage}"]);
        }

        // A name that consists of digits arrives as an id.
        if (!streams.TryGetStream(new StreamId(id), out RaftStream? stream)
            && (stream = streams.All.FirstOrDefault(s => s.Definition.Name == words[1])) is null)
        {
            string running = string.Join(", ", streams.All.OrderBy(s => s.Id).Take(100).Select(s => s.Definition.Label));
            return new AdminReply(false, [$"stream {id} does not run on this node; here run: {running}"]);
        }

        return TryBegin(stream, words, out Task<string>? answer)
            ? new AdminReply(true, [await answer.ConfigureAwait(false)])
            : new AdminReply(false, [$"the request '{verb}' {NotKnown}; {Usage}"]);
    }

    private static bool TryBegin(RaftStream stream, string[] words, [NotNullWhen(true)] out Task<string>? answer)
    {
        answer = MembershipWords.TryRead(words, out MembershipChange? change, out TimeSpan timeout)
            ? Say(stream.ChangeMembershipAsync(change, timeout), OperatorAnswerJson.Write)
            : words switch
            {
                [Transfer, _, var to, var wait] when MembershipWords.TryNode(to, out NodeId node, allowNone: true)
                    && MembershipWords.TryTime(wait, out TimeSpan t) =>
                    Say(stream.TransferLeadershipAsync(node, t), OperatorAnswerJson.Write),
                [Pause, _, var member, var time] when MembershipWords.TryNode(member, out NodeId node)
                    && TryDuration(time, out TimeSpan duration) =>
                    Say(stream.PauseReplicationAsync(node, duration), OperatorAnswerJson.Write),
                [Truncate, _, var index] when long.TryParse(index, NumberStyles.None, CultureInfo.InvariantCulture, out long first) =>
                    Say(stream.TruncateLogAsync(new LogIndex(first)), OperatorAnswerJson.Write),
                [Tune, _, var json] when TryTuning(json, out RaftTuning? tuning) => Say(stream.TuneAsync(tuning!)),
                [Skip, _, var index, "show" or "confirmed"] when long.TryParse(index, CultureInfo.InvariantCulture, out long entry) =>
                    Say(stream.SkipEntryAsync(new LogIndex(entry), words[3] == "confirmed"), static a => a.ToJson()),
                [Skip, _, var index, "all", .. var confirmation] when long.TryParse(index, CultureInfo.InvariantCulture, out long entry) =>
                    Say(stream.SkipAllAsync(new LogIndex(entry), string.Join(' ', confirmation)), static a => a.ToJson()),
                [Rebuild, _, var wait] when MembershipWords.TryTime(wait, out TimeSpan t) => Say(stream.RebuildAsync(t), a => a.ToJson()),
                [Snapshot, _] => Say(stream.TakeSnapshotAsync(), OperatorAnswerJson.Write),
                [ReadOnly, _, "on"] => Say(stream.EnterReadOnlyModeAsync()),
                [ReadOnly, _, "off"] => Say(stream.LeaveReadOnlyModeAsync()),
                [StepDown, _] => Say(stream.StepDownAsync()),
                [Elect, _] => Say(stream.TriggerElectionAsync()),
                [Recover, _, .. var recovery] when TryRecover(stream, recovery, out Task<string>? done) => done,
                _ => null,
            };
        return answer is not null;
    }

    private static bool TryRecover(RaftStream stream, string[] words, [NotNullWhen(true)] out Task<string>? answer)
    {
        ImmutableArray<(NodeId Id, string Address)> places = [];
        answer = words is [var who, var reports, "strict" or "shorter", .. var where, LossAccepted]
            && RecoveryWords.TrySurvivors(who, out ImmutableArray<NodeId> survivors)
            && RecoveryWords.TryReports(reports, out ImmutableArray<SurvivorReport> known)
            && (where is [] || (where is [var one] && RecoveryWords.TryPlaces(one, out places)))
            ? Say(stream.RecoverAsync(survivors, known, words[2] == "shorter", places), OperatorAnswerJson.Write)
            : null;
        return answer is not null;
    }

    private static async Task<IEnumerable<string>> AddressesAsync(RaftStreams streams)
    {
        StreamStatus[] all =
            await Task.WhenAll(streams.All.Where(s => s.Definition.IsDeclared).Select(s => s.ProbeAsync())).ConfigureAwait(false);
        return all.SelectMany(s => s.Membership.Members.Concat(s.Membership.Outgoing).Concat(s.Membership.Recovery?.Excluded ?? []))
            .DistinctBy(m => m.Id).Select(m => $"{m.Id} {m.Address}");
    }

    private static async Task<string> Say<T>(Task<T> answer, Func<T, string> write) => write(await answer.ConfigureAwait(false));

    private static async Task<string> Say(Task done)
    {
        await done.ConfigureAwait(false);
        return OperatorAnswerJson.Done;
    }

    private static bool TryDuration(string word, out TimeSpan duration)
    {
        bool isNumber = int.TryParse(word, NumberStyles.None, CultureInfo.InvariantCulture, out int milliseconds);
        duration = TimeSpan.FromMilliseconds(milliseconds);
        return isNumber;
    }

    private static bool TryTuning(string json, out RaftTuning? tuning)
    {
        try
        {
            tuning = JsonSerializer.Deserialize<RaftTuning>(json);
        }
        catch (JsonException)
        {
            tuning = null;
        }

        return tuning is not null;
    }
}
