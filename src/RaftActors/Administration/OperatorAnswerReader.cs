using System.Collections.Immutable;
using System.Text.Json;

namespace RaftActors.Administration;

/// <summary>Reads what <see cref="OperatorAnswerJson"/> has written on another node, perhaps of an older or a newer version.</summary>
internal readonly struct OperatorAnswerReader : IDisposable
{
    private readonly JsonDocument _json;

    public OperatorAnswerReader(string line) => _json = JsonDocument.Parse(line);

    private bool IsDone => Text("outcome") == "done";

    private string Reason => Text("reason") ?? "no reason was given";

    private NodeId Leader => new((uint)Number("leader"));

    private string? LeaderAddress => Text("leader_address");

    public void Dispose() => _json.Dispose();

    /// <summary>Where the leader is, when the node says that only the leader can do it.</summary>
    public string? WhoCan() => Text("refusal") == nameof(ChangeRefusal.NotLeader) ? LeaderAddress : null;

    public MembershipAnswer Membership() =>
        IsDone ? new MembershipCommitted(ReadMembership(), new LogIndex(Number("index")))
        : Text("refusal") is { } refusal ? new MembershipNotChanged(Word(refusal, ChangeRefusal.Invalid), Reason, Leader, LeaderAddress)
        : new MembershipOutcomeUnknown(Reason);

    public TransferAnswer Transfer() => IsDone
        ? new LeadershipTransferred(Leader, new Term(Number("term")))
        : new LeadershipNotTransferred(Word(Text("refusal"), TransferOutcome.TimedOut), Reason, Leader, LeaderAddress);

    public PauseAnswer Pause(NodeId peer, TimeSpan duration) => IsDone
        ? new ReplicationPaused(peer, duration)
        : new ReplicationNotPaused(Word(Text("refusal"), PauseOutcome.BadDuration), Reason, Leader, LeaderAddress);

    public SnapshotAnswer Snapshot() => IsDone
        ? new SnapshotCompleted(new LogIndex(Number("index")))
        : new SnapshotFailed(Reason) { IsNothingNew = _json.RootElement.TryGetProperty("nothing_new", out _) };

    public TruncateAnswer Truncation() => IsDone
        ? new LogTruncated(new LogIndex(Number("first_kept")))
        : new LogNotTruncated(Reason, new LogIndex(Number("highest")));

    public RepairAnswer Repair()
    {
        _ = Enum.TryParse(Text("outcome"), ignoreCase: true, out RepairOutcome outcome);
        return new RepairAnswer(outcome, Reason) { Entry = Text("entry"), LeaderAddress = LeaderAddress, Confirmation = Text("confirm") };
    }

    public RecoveryAnswer Recovery() =>
        IsDone ? new RecoveryForcedHere(
            new Generation((uint)Number("generation"), new NodeId((uint)Number("generation_origin"))),
            new EntryId(new Term(Number("base_term")), new LogIndex(Number("base_index"))))
        : Text("outcome") == "refused" ? new RecoveryNotForced(Reason)
        : new RecoveryOutcomeUnknown(Reason);

    /// <summary>A node of an older version says it in words only: then the members have no addresses.</summary>
    private StreamMembership ReadMembership()
    {
        if (!_json.RootElement.TryGetProperty("members", out JsonElement members))
        {
            return ReadWords(Text("membership") ?? string.Empty);
        }

        QuorumRule quorum = new()
        {
            Commit = (int)Number("commit_quorum"),
            Election = (int)Number("election_quorum"),
            RequiredGroups = [.. _json.RootElement.GetProperty("required_groups").EnumerateArray().Select(g => g.GetInt32())],
        };
        return new StreamMembership([.. members.EnumerateArray().Select(ReadMember)], quorum: quorum);
    }

    private static Member ReadMember(JsonElement member)
    {
        _ = MembershipWords.TryKind(member.GetProperty("kind").GetString(), out MemberKind kind);
        return new Member(new NodeId(member.GetProperty("node_id").GetUInt32()), kind, member.GetProperty("address").GetString()!)
        {
            Priority = member.GetProperty("priority").GetInt32(),
            Group = member.GetProperty("group").GetInt32(),
        };
    }

    private static StreamMembership ReadWords(string text)
    {
        string[] words = text.Split(' ');
        ImmutableArray<NodeId> loggers = Ids("loggers");
        return new StreamMembership(
        [
            .. Ids("voters").Select(id => new Member(id, loggers.Contains(id) ? MemberKind.LogOnly : MemberKind.Voter, string.Empty)),
            .. Ids("learners").Select(id => new Member(id, MemberKind.Learner, string.Empty)),
        ]);

        ImmutableArray<NodeId> Ids(string kind) =>
            Array.IndexOf(words, kind) is >= 0 and var at && at + 1 < words.Length && RecoveryWords.TrySurvivors(words[at + 1], out var ids)
                ? ids
                : [];
    }

    private string? Text(string name) =>
        _json.RootElement.TryGetProperty(name, out JsonElement value) && value.ValueKind == JsonValueKind.String ? value.GetString() : null;

    private long Number(string name) =>
        _json.RootElement.TryGetProperty(name, out JsonElement value) && value.ValueKind == JsonValueKind.Number ? value.GetInt64() : 0;

    private static T Word<T>(string? word, T otherwise)
        where T : struct, Enum => Enum.TryParse(word, out T known) ? known : otherwise;
}
