using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using Akka.Actor;
using RaftActors.Administration;
using RaftActors.Internal.Diagnostics.Resources;
using RaftActors.Internal.Host.Catalogs;
using RaftActors.Internal.Members;
using RaftActors.Internal.Network.Adapter;
using RaftActors.Internal.Operations.Backup;
using RaftActors.Internal.Operations.Nodes;
using RaftActors.Internal.Operations.Purge;
using RaftActors.Internal.Operations.State;

namespace RaftActors.Internal.Operations.Requests;

/// <summary>
/// All that an operator may ask of a node, each request as one line of words. <see cref="RemoteStreamOperator"/> writes the words. A
/// member that cannot serve a request names the leader in its answer, and <see cref="AdminChannel"/> follows that.
/// </summary>
internal static class AdminVerbs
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

    /// <summary>Answered with a line <c>FIRST_ID LAST_ID NAME</c> for each catalog. A node without one refuses.</summary>
    public const string Catalogs = "catalogs";

    /// <summary>Answered with a line for each of the <see cref="AbsentStreams"/>. Releases up to 0.5.0 refuse.</summary>
    public const string Absent = "absent";

    /// <summary>Answered with the number of the catalog's replicas that remain on the node.</summary>
    public const string Drain = "drain";

    /// <summary>Asked by other nodes, and answered with a <see cref="NodeCapacity"/>.</summary>
    public const string Capacity = "capacity";

    /// <summary>Asked by other nodes. The stream's leader answers with <see cref="ReaderPositions"/>, any other with no line.</summary>
    public const string Readers = "readers";

    /// <summary>Has to stand at the end of a request for a recovery.</summary>
    public const string LossAccepted = "LOSS-ACCEPTED";

    /// <summary>Tools up to release 0.3.0 look for these words.</summary>
    private const string NotKnown = "is not known or not complete";

    private const string WithQuorum = "[quorum=COMMIT/ELECTION/GROUP,..|-]";

    /// <summary>What a handler returns for words that do not fit. The operator gets the usage in its place.</summary>
    public static readonly Task<AdminReply> Malformed = Task.FromResult(new AdminReply(false, []));

    private static readonly Verb[] Table =
    [
        new NodeVerb(AdminRequest.Status, "[STREAM]", (node, words) => StatusPages.Read(node, words, withHashes: true)) { IsOpen = true },
        new NodeVerb(AdminRequest.Probe, "[STREAM]", (node, words) => StatusPages.Read(node, words, withHashes: false)) { IsOpen = true },
        new NodeVerb(Addresses, "", (node, words) => words is [] ? AddressesAsync(node) : Malformed),
        new NodeVerb(Catalogs, "", OnCatalogs),
        new NodeVerb(Absent, "", OnAbsent),
        new NodeVerb(Capacity, "FIRST_ID", OnCapacity) { IsOpen = true },
        new NodeVerb(Readers, "STREAM_ID", OnReaders) { IsOpen = true },
        new NodeVerb(Drain, "FIRST_ID ID", OnDrain),
        new NodeVerb(FinalizeDeployment, "within MS", OnFinalize),
        new NodeVerb(BackupRequests.Verb, "begin|read|end ..", (node, words) => node.Backups.RunAsync(words)),
        new SenderVerb(StateCalls.Verb, "where|put|run|get|end ..", (node, words, sender) => node.States.RunAsync(words, sender)),
        new SenderVerb(PurgeRequests.Verb, "nodes|at ID RUN STEP [STREAM]", (node, words, sender) => node.Purges.RunAsync(words, sender)),
        new NodeVerb(LeaderRelay.Verb, "MS REQUEST", OnRelay),
        Membership(MembershipWords.Add, $"ID KIND ADDRESS PRIORITY [GROUP] MS {WithQuorum}"),
        Membership(MembershipWords.Remove, $"ID MS {WithQuorum}"),
        Membership(MembershipWords.ChangeKind, $"ID KIND PRIORITY|- [GROUP|-] MS {WithQuorum}"),
        Membership(MembershipWords.Replace, $"ID:KIND:PRIORITY:GROUP:ADDRESS,.. MS {WithQuorum}"),
        Membership(MembershipWords.Quorum, "COMMIT ELECTION GROUP,..|- MS"),
        new StreamVerb(Transfer, "ID|0 MS", OnTransfer),
        new StreamVerb(Pause, "ID MS", OnPause),
        new StreamVerb(ReadOnly, "on|off", OnReadOnly),
        new StreamVerb(StepDown, "", (stream, words) => words is [] ? Say(stream.StepDownAsync()) : Malformed),
        new StreamVerb(Elect, "", (stream, words) => words is [] ? Say(stream.TriggerElectionAsync()) : Malformed),
        new StreamVerb(Snapshot, "", OnSnapshot),
        new StreamVerb(Truncate, "INDEX", OnTruncate),
        new StreamVerb(Tune, "JSON", OnTune),
        new StreamVerb(Skip, "INDEX show|confirmed|all", OnSkip),
        new StreamVerb(Rebuild, "MS", OnRebuild),
        new StreamVerb(Recover, $"ID,.. ID:TERM:INDEX:TERM:INDEX,..|- strict|shorter [ID=ADDRESS,..] {LossAccepted}", OnRecover),
    ];

    private static string Usage => $"allowed: {string.Join("; ", Table.Select(verb => $"{verb.Name} {verb.Help}".TrimEnd()))}";

    /// <summary>Does what the words say.</summary>
    /// <param name="node">The streams of this node.</param>
    /// <param name="request">The words, separated by single blanks.</param>
    /// <param name="sender">Where they come from.</param>
    public static async Task<AdminReply> RunAsync(RaftStreams node, string request, Address? sender = null)
    {
        string[] words = request.Split(' ');
        Verb? verb = Array.Find(Table, known => known.Name == words[0]);
        if (verb is not { IsOpen: true } && !node.Settings.AdministrationEnabled)
        {
            return new AdminReply(false, ["administration is disabled on this node (raft-actors.administration.enabled)"]);
        }

        Task<AdminReply> reply = verb switch
        {
            NodeVerb ofNode => ofNode.Run(node, words[1..]),
            SenderVerb ofSender => ofSender.Run(node, words[1..], sender),
            StreamVerb ofStream when words is [_, var stream, .. var arguments] => RunOnStream(node, ofStream, stream, arguments),
            _ => Malformed,
        };
        return reply == Malformed
            ? new AdminReply(false, [$"the request '{request}' {NotKnown}; {Usage}"])
            : await reply.ConfigureAwait(false);
    }

    /// <summary>Releases up to 0.4.0 have a shorter form for a verb that they lack.</summary>
    public static bool IsNotKnown(AdminReply reply) =>
        reply is { Accepted: false, Lines: [var line] } && line.Contains("' is not known", StringComparison.Ordinal);

    /// <summary>The sender of a request, for the log: by its certificate's names if roles are set, and otherwise by its address.</summary>
    public static string Identify(RaftStreams node, Address? sender) =>
        sender?.Host is null ? "this process"
        : TransportAdapter.Of(node.ActorSystem)?.Associations.With(Endpoint.Of(sender)) is [{ Certificate: { } names }, ..]
            ? $"certificate [{names}]"
        : $"{sender.Host}:{sender.Port}";

    /// <summary>The members of the node's declared streams, and of one more.</summary>
    public static async Task<Member[]> MembersAsync(RaftStreams node, RaftStream? also = null)
    {
        StreamStatus[] all =
            await Task.WhenAll(node.All.Where(s => s.Definition.IsDeclared || s == also).Select(s => s.ProbeAsync())).ConfigureAwait(false);
        IEnumerable<Member> members =
            all.SelectMany(s => s.Membership.Members.Concat(s.Membership.Outgoing).Concat(s.Membership.Recovery?.Excluded ?? []));
        return [.. members.DistinctBy(m => m.Id)];
    }

    private static Task<AdminReply> RunOnStream(RaftStreams node, StreamVerb verb, string word, string[] arguments)
    {
        if (!uint.TryParse(word, NumberStyles.None, CultureInfo.InvariantCulture, out uint id))
        {
            return Malformed;
        }

        // A name that consists of digits arrives as an id.
        if (!node.TryGetStream(new StreamId(id), out RaftStream? stream)
            && (stream = node.All.FirstOrDefault(s => s.Definition.Name == word)) is null)
        {
            string running = string.Join(", ", node.All.OrderBy(s => s.Id).Take(100).Select(s => s.Definition.Label));
            return Task.FromResult(new AdminReply(false, [$"stream {id} does not run on this node; here run: {running}"]));
        }

        return verb.Run(stream, arguments);
    }

    private static async Task<AdminReply> AddressesAsync(RaftStreams node) =>
        new(true, [.. (await MembersAsync(node).ConfigureAwait(false)).Select(m => $"{m.Id} {m.Address}")]);

    private static Task<AdminReply> OnCatalogs(RaftStreams node, string[] words) =>
        words is [] && node.Environment.Catalogs.Keys is [_, ..] catalogs
            ? Task.FromResult(new AdminReply(true, [.. catalogs.Select(key => $"{key.First} {key.Last} {key.Name}")]))
            : Malformed;

    private static Task<AdminReply> OnAbsent(RaftStreams node, string[] words) =>
        words is [] ? Task.FromResult(new AdminReply(true, node.Environment.Absent.Names)) : Malformed;

    private static Task<AdminReply> OnCapacity(RaftStreams node, string[] words) =>
        words is [var first] && node.Environment.Catalogs.All.FirstOrDefault(c => $"{c.Key.First}" == first) is { } catalog
            ? CapacityAsync(node, catalog)
            : Malformed;

    private static async Task<AdminReply> CapacityAsync(RaftStreams node, LocalCatalog catalog)
    {
        NodeResources resources = node.Environment.Resources;
        NodeCapacity capacity = NodeCapacity.Unlimited with { WhyDiskFull = resources.WhyDiskFull ?? "" };
        if (catalog.IsOnDisk && resources.Files is { Usage: not null } files)
        {
            long running = node.Links.Count(link => link.Definition.Catalog == catalog.Key.Name && link.Gate.HasRun);
            await Task.Run(files.Update).ConfigureAwait(false);
            capacity = capacity with { Replicas = (int)Math.Min(int.MaxValue, running + files.RoomForNewStores), Limit = $"{files}" };
        }

        return new AdminReply(true, [.. capacity.ToLines()]);
    }

    private static Task<AdminReply> OnReaders(RaftStreams node, string[] words) =>
        words is [var word] && uint.TryParse(word, NumberStyles.None, CultureInfo.InvariantCulture, out uint id)
            ? ReadersAsync(node, new StreamId(id))
            : Malformed;

    private static async Task<AdminReply> ReadersAsync(RaftStreams node, StreamId id) => new(
        true,
        node.TryGetStream(id, out RaftStream? stream) && stream.LeadingTerm != Term.Zero
        && node.Environment.Catalogs.Named(stream.Definition.Catalog) is { } catalog
        && await stream.ReadBarrierAsync().ConfigureAwait(false) is ReadCompleted read
            ? [.. new ReaderPositions(read.AppliedIndex.Value, catalog.ReadersOf(stream)).ToLines()]
            : []);

    private static Task<AdminReply> OnDrain(RaftStreams node, string[] words) =>
        words is [var first, var id] && MembershipWords.TryNode(id, out NodeId drained)
        && node.Environment.Catalogs.All.FirstOrDefault(c => $"{c.Key.First}" == first) is { } catalog
            ? Say(catalog.BeginDrain(drained), static remaining => $"{remaining}")
            : Malformed;

    private static Task<AdminReply> OnFinalize(RaftStreams node, string[] words) =>
        words is ["within", var wait] && MembershipWords.TryTime(wait, out TimeSpan timeout)
            ? Say(node.FinalizeDeploymentAsync(timeout))
            : Malformed;

    private static Task<AdminReply> OnRelay(RaftStreams node, string[] words) =>
        words is [var wait, not LeaderRelay.Verb, ..] && TryDuration(wait, out TimeSpan timeout)
            ? LeaderRelay.RunAsync(node.ActorSystem, string.Join(' ', words[1..]), timeout)
            : Malformed;

    private static StreamVerb Membership(string name, string help) => new(name, help, (stream, words) =>
        MembershipWords.TryRead([name, $"{stream.Id}", .. words], out MembershipChange? change, out TimeSpan timeout)
            ? Say(stream.ChangeMembershipAsync(change, timeout), OperatorAnswerJson.Write)
            : Malformed);

    private static Task<AdminReply> OnTransfer(RaftStream stream, string[] words) =>
        words is [var to, var wait] && MembershipWords.TryNode(to, out NodeId target, allowNone: true)
        && MembershipWords.TryTime(wait, out TimeSpan timeout)
            ? Say(stream.TransferLeadershipAsync(target, timeout), OperatorAnswerJson.Write)
            : Malformed;

    private static Task<AdminReply> OnPause(RaftStream stream, string[] words) =>
        words is [var id, var time] && MembershipWords.TryNode(id, out NodeId member) && TryDuration(time, out TimeSpan duration)
            ? Say(stream.PauseReplicationAsync(member, duration), OperatorAnswerJson.Write)
            : Malformed;

    private static Task<AdminReply> OnReadOnly(RaftStream stream, string[] words) =>
        words is ["on"] ? Say(stream.EnterReadOnlyModeAsync()) : words is ["off"] ? Say(stream.LeaveReadOnlyModeAsync()) : Malformed;

    private static Task<AdminReply> OnSnapshot(RaftStream stream, string[] words) =>
        words is [] ? Say(stream.TakeSnapshotAsync(), OperatorAnswerJson.Write) : Malformed;

    private static Task<AdminReply> OnTruncate(RaftStream stream, string[] words) =>
        words is [var index] && long.TryParse(index, NumberStyles.None, CultureInfo.InvariantCulture, out long first)
            ? Say(stream.TruncateLogAsync(new LogIndex(first)), OperatorAnswerJson.Write)
            : Malformed;

    private static Task<AdminReply> OnTune(RaftStream stream, string[] words) =>
        words is [var json] && TryTuning(json, out RaftTuning? tuning) ? Say(stream.TuneAsync(tuning!)) : Malformed;

    private static Task<AdminReply> OnSkip(RaftStream stream, string[] words) =>
        words is not [var index, .. var how] || !long.TryParse(index, CultureInfo.InvariantCulture, out long entry) ? Malformed
        : how switch
        {
            ["show" or "confirmed"] => Say(stream.SkipEntryAsync(new LogIndex(entry), how is ["confirmed"])),
            ["all", .. var confirmation] => Say(stream.SkipAllAsync(new LogIndex(entry), string.Join(' ', confirmation))),
            _ => Malformed,
        };

    private static Task<AdminReply> OnRebuild(RaftStream stream, string[] words) =>
        words is [var wait] && MembershipWords.TryTime(wait, out TimeSpan timeout) ? Say(stream.RebuildAsync(timeout)) : Malformed;

    private static Task<AdminReply> OnRecover(RaftStream stream, string[] words)
    {
        ImmutableArray<(NodeId Id, string Address)> places = [];
        return words is [var who, var reports, "strict" or "shorter", .. var where, LossAccepted]
            && RecoveryWords.TrySurvivors(who, out ImmutableArray<NodeId> survivors)
            && RecoveryWords.TryReports(reports, out ImmutableArray<SurvivorReport> known)
            && (where is [] || (where is [var one] && RecoveryWords.TryPlaces(one, out places)))
            ? Say(stream.RecoverAsync(survivors, known, words[2] == "shorter", places), OperatorAnswerJson.Write)
            : Malformed;
    }

    private static async Task<AdminReply> Say<T>(Task<T> answer, Func<T, string> write) =>
        new(true, [write(await answer.ConfigureAwait(false))]);

    private static Task<AdminReply> Say(Task<RepairAnswer> answer) => Say(answer, static repair => repair.ToJson());

    private static async Task<AdminReply> Say(Task done)
    {
        await done.ConfigureAwait(false);
        return new AdminReply(true, [OperatorAnswerJson.Done]);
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

    /// <summary>Its handler gets the words after the verb or the stream.</summary>
    private abstract record Verb(string Name, string Help)
    {
        /// <summary>Allowed also when <c>raft-actors.administration.enabled</c> is off.</summary>
        public bool IsOpen { get; init; }
    }

    private sealed record NodeVerb(string Name, string Help, Func<RaftStreams, string[], Task<AdminReply>> Run) : Verb(Name, Help);

    private sealed record SenderVerb(string Name, string Help, Func<RaftStreams, string[], Address?, Task<AdminReply>> Run)
        : Verb(Name, Help);

    private sealed record StreamVerb(string Name, string Arguments, Func<RaftStream, string[], Task<AdminReply>> Run)
        : Verb(Name, $"STREAM {Arguments}");
}
