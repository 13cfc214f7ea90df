using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using Akka.Actor;
using RaftActors.Administration;
using RaftActors.Internal.Diagnostics.Resources;
using RaftActors.Internal.Host.Catalogs;
using RaftActors.Internal.Members;
using RaftActors.Internal.Operations.Backup;
using RaftActors.Internal.Operations.Nodes;
using RaftActors.Internal.Operations.Purge;
using RaftActors.Internal.Operations.State;
using static RaftActors.Internal.Operations.Nodes.AdminWords;

namespace RaftActors.Internal.Operations.Requests;

/// <summary>
/// The table of all requests that an operator can send to a node, each a line of words, and their handlers. A new command is a new row;
/// docs/internals/operations.md lists the other steps. <see cref="RemoteStreamOperator"/> writes the requests for a stream. A member that
/// cannot serve one names the leader in its answer, and <see cref="AdminChannel"/> follows that.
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

    /// <summary>Followed by <c>within MS</c>.</summary>
    public const string FinalizeDeployment = "finalize";

    /// <summary>Answered with a line <c>NODE ADDRESS</c> for each member of a declared stream.</summary>
    public const string Addresses = "addresses";

    /// <summary>Answered with a line <c>FIRST_ID LAST_ID NAME</c> for each catalog. A node without one refuses.</summary>
    public const string Catalogs = "catalogs";

    /// <summary>Answered with a line for each of the <see cref="AbsentStreams"/>.</summary>
    public const string Absent = "absent";

    /// <summary>Answered with the number of the catalog's replicas that remain on the node.</summary>
    public const string Drain = "drain";

    /// <summary>Asked by other nodes, and answered with a <see cref="NodeCapacity"/>.</summary>
    public const string Capacity = "capacity";

    /// <summary>Asked by other nodes. The stream's leader answers with <see cref="ReaderPositions"/>, any other with no line.</summary>
    public const string Readers = "readers";

    /// <summary>Has to stand at the end of a request for a recovery.</summary>
    public const string LossAccepted = "LOSS-ACCEPTED";

    /// <summary>Tools of release 0.7.0 look for the first three of these words.</summary>
    private const string NotKnown = "is not known or not complete";

    private const string WithQuorum = "[quorum=COMMIT/ELECTION/GROUP,..|-]";

    private static readonly Verb[] Table =
    [
        OfNode(AdminRequest.Status, "[STREAM]", (node, words) => StatusPages.Read(node, words, withHashes: true), isOpen: true),
        OfNode(AdminRequest.Probe, "[STREAM]", (node, words) => StatusPages.Read(node, words, withHashes: false), isOpen: true),
        OfNode(Addresses, "", (node, words) => words is [] ? AddressesAsync(node) : Malformed),
        OfNode(Catalogs, "", OnCatalogs),
        OfNode(Absent, "", (node, words) => words is [] ? Task.FromResult(new AdminReply(true, node.Environment.Absent.Names)) : Malformed),
        OfNode(Capacity, "FIRST_ID", OnCapacity, isOpen: true),
        OfNode(Readers, "STREAM_ID", OnReaders, isOpen: true),
        OfNode(Drain, "FIRST_ID ID", OnDrain),
        OfNode(FinalizeDeployment, "within MS", OnFinalize),
        OfNode(BackupRequests.Verb, "begin|read|end ..", (node, words) => node.Backups.RunAsync(words)),
        new(StateCalls.Verb, "where|put|run|get|end ..", (node, words, sender) => node.States.RunAsync(words, sender)),
        new(PurgeRequests.Verb, "nodes|at ID RUN STEP [STREAM]", (node, words, sender) => node.Purges.RunAsync(words, sender)),
        OfNode(LeaderRelay.Verb, "MS REQUEST", OnRelay),
        Membership(MembershipWords.Add, $"ID KIND ADDRESS PRIORITY [GROUP] MS {WithQuorum}"),
        Membership(MembershipWords.Remove, $"ID MS {WithQuorum}"),
        Membership(MembershipWords.ChangeKind, $"ID KIND PRIORITY|- [GROUP|-] MS {WithQuorum}"),
        Membership(MembershipWords.Replace, $"ID:KIND:PRIORITY:GROUP:ADDRESS,.. MS {WithQuorum}"),
        Membership(MembershipWords.Quorum, "COMMIT ELECTION GROUP,..|- MS"),
        OfStream(Transfer, "ID|0 MS", OnTransfer),
        OfStream(Pause, "ID MS", OnPause),
        OfStream(ReadOnly, "on|off", OnReadOnly),
        OfStream(StepDown, "", (stream, words) => words is [] ? Say(stream.StepDownAsync()) : Malformed),
        OfStream(Elect, "", (stream, words) => words is [] ? Say(stream.TriggerElectionAsync()) : Malformed),
        OfStream(Snapshot, "", (stream, words) => words is [] ? Say(stream.TakeSnapshotAsync(), OperatorAnswerJson.Write) : Malformed),
        OfStream(Truncate, "INDEX", OnTruncate),
        OfStream(Tune, "JSON", OnTune),
        OfStream(Skip, "INDEX show|confirmed|all", OnSkip),
        OfStream(Rebuild, "MS", OnRebuild),
        OfStream(Recover, $"ID,.. ID:TERM:INDEX:TERM:INDEX,..|- strict|shorter [ID=ADDRESS,..] {LossAccepted}", OnRecover),
    ];

    private static string Usage => $"allowed: {string.Join("; ", Table.Select(verb => $"{verb.Name} {verb.Help}".TrimEnd()))}";

    /// <summary>Serves a request, whose words are separated by single blanks.</summary>
    public static async Task<AdminReply> RunAsync(RaftStreams node, string request, Address? sender = null)
    {
        string[] words = request.Split(' ');
        Verb? verb = Array.Find(Table, known => known.Name == words[0]);
        if (verb is not { IsOpen: true } && !node.Settings.AdministrationEnabled)
        {
            return Refusal("administration is disabled on this node (raft-actors.administration.enabled)");
        }

        Task<AdminReply> reply = verb?.Run(node, words[1..], sender) ?? Malformed;
        return reply == Malformed ? Refusal($"the request '{request}' {NotKnown}; {Usage}") : await reply.ConfigureAwait(false);
    }

    private static Verb OfNode(string name, string help, Func<RaftStreams, string[], Task<AdminReply>> run, bool isOpen = false) =>
        new(name, help, (node, words, _) => run(node, words), isOpen);

    /// <summary>A request whose second word is the id of a stream. Its handler gets the words after that.</summary>
    private static Verb OfStream(string name, string help, Func<RaftStream, string[], Task<AdminReply>> run) =>
        new(name, $"STREAM {help}", (node, words, _) =>
            words is not [var word, .. var arguments] || Number<uint>(word) is not { } id ? Malformed
            : FindStream(node, word) is { } stream ? run(stream, arguments)
            : Task.FromResult(Refusal($"stream {id} does not run on this node; here run: {LabelsOf(node)}")));

    private static string LabelsOf(RaftStreams node) =>
        string.Join(", ", node.All.OrderBy(s => s.Id).Take(100).Select(s => s.Definition.Label));

    private static async Task<AdminReply> AddressesAsync(RaftStreams node) =>
        new NodeDirectory(await NodeDirectory.ReadMembersAsync(node).ConfigureAwait(false)).ToReply();

    private static Task<AdminReply> OnCatalogs(RaftStreams node, string[] words) =>
        words is [] && node.Environment.Catalogs.Keys is [_, ..] catalogs
            ? Task.FromResult(new AdminReply(true, [.. catalogs.Select(key => $"{key.First} {key.Last} {key.Name}")]))
            : Malformed;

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
        words is [var word] && Number<uint>(word) is { } id ? ReadersAsync(node, new StreamId(id)) : Malformed;

    private static async Task<AdminReply> ReadersAsync(RaftStreams node, StreamId id) => new(
        true,
        node.TryGetStream(id, out RaftStream? stream) && node.Environment.Catalogs.Named(stream.Definition.Catalog) is { } catalog
        && (stream.LeadingTerm != Term.Zero || Array.Exists(catalog.ReadersOf(stream), reader => reader.Position >= 0))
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
        words is [var wait, not LeaderRelay.Verb, ..] && Number<int>(wait) is { } milliseconds
            ? LeaderRelay.RunAsync(node.ActorSystem, string.Join(' ', words[1..]), TimeSpan.FromMilliseconds(milliseconds))
            : Malformed;

    private static Verb Membership(string name, string help) => OfStream(name, help, (stream, words) =>
        MembershipWords.TryRead([name, $"{stream.Id}", .. words], out MembershipChange? change, out TimeSpan timeout)
            ? Say(stream.ChangeMembershipAsync(change, timeout), OperatorAnswerJson.Write)
            : Malformed);

    private static Task<AdminReply> OnTransfer(RaftStream stream, string[] words) =>
        words is [var to, var wait] && MembershipWords.TryNode(to, out NodeId target, allowNone: true)
        && MembershipWords.TryTime(wait, out TimeSpan timeout)
            ? Say(stream.TransferLeadershipAsync(target, timeout), OperatorAnswerJson.Write)
            : Malformed;

    private static Task<AdminReply> OnPause(RaftStream stream, string[] words) =>
        words is [var id, var time] && MembershipWords.TryNode(id, out NodeId member) && Number<int>(time) is { } milliseconds
            ? Say(stream.PauseReplicationAsync(member, TimeSpan.FromMilliseconds(milliseconds)), OperatorAnswerJson.Write)
            : Malformed;

    private static Task<AdminReply> OnReadOnly(RaftStream stream, string[] words) =>
        words is ["on"] ? Say(stream.EnterReadOnlyModeAsync()) : words is ["off"] ? Say(stream.LeaveReadOnlyModeAsync()) : Malformed;

    private static Task<AdminReply> OnTruncate(RaftStream stream, string[] words) =>
        words is [var index] && Number<long>(index) is { } first
            ? Say(stream.TruncateLogAsync(new LogIndex(first)), OperatorAnswerJson.Write)
            : Malformed;

    private static Task<AdminReply> OnTune(RaftStream stream, string[] words) =>
        words is [var json] && ReadTuning(json) is { } tuning ? Say(stream.TuneAsync(tuning)) : Malformed;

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

    private static RaftTuning? ReadTuning(string json)
    {
        try
        {
            return JsonSerializer.Deserialize<RaftTuning>(json);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>A row of the table. An open verb is allowed also when <c>raft-actors.administration.enabled</c> is off.</summary>
    private sealed record Verb(string Name, string Help, Func<RaftStreams, string[], Address?, Task<AdminReply>> Run, bool IsOpen = false);
}
