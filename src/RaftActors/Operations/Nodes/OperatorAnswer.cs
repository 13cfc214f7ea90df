using RaftActors.Internal.Diagnostics;

namespace RaftActors.Internal.Operations.Nodes;

/// <summary>
/// What <see cref="OperatorAnswerJson"/> has written on another node, perhaps of an older or a newer version. Each kind of answer has
/// some of these keys.
/// </summary>
internal sealed record OperatorAnswer(
    string? Outcome, string? Refusal, string? Reason,
    NodeId Leader, string? LeaderAddress, Term Term,
    LogIndex Index, bool NothingNew, LogIndex FirstKept, LogIndex Highest,
    string? Membership, OperatorAnswer.ListedMember[]? Members, int CommitQuorum, int ElectionQuorum, int[]? RequiredGroups,
    uint Generation, NodeId GenerationOrigin, Term BaseTerm, LogIndex BaseIndex,
    string? Entry, string? Confirm)
{
    public const string Done = "done";
    public const string Refused = "refused";
    public const string Unknown = "unknown";

    internal bool IsDone => Outcome == Done;

    /// <summary>Where the leader is, when the node says that only the leader can do it.</summary>
    internal string? Redirect => Refusal == nameof(ChangeRefusal.NotLeader) ? LeaderAddress : null;

    private string Why => Reason ?? "no reason was given";

    public static OperatorAnswer Read(string line) => OperatorJson.Read<OperatorAnswer>(line);

    public MembershipAnswer AsMembership() =>
        IsDone ? new MembershipCommitted(ReadMembership(), Index)
        : Refusal is not null ? new MembershipNotChanged(Word(Refusal, ChangeRefusal.Invalid), Why, Leader, LeaderAddress)
        : new MembershipOutcomeUnknown(Why);

    public TransferAnswer AsTransfer() => IsDone
        ? new LeadershipTransferred(Leader, Term)
        : new LeadershipNotTransferred(Word(Refusal, TransferOutcome.TimedOut), Why, Leader, LeaderAddress);

    public PauseAnswer AsPause(NodeId peer, TimeSpan duration) => IsDone
        ? new ReplicationPaused(peer, duration)
        : new ReplicationNotPaused(Word(Refusal, PauseOutcome.BadDuration), Why, Leader, LeaderAddress);

    public SnapshotAnswer AsSnapshot() => IsDone ? new SnapshotCompleted(Index) : new SnapshotFailed(Why) { IsNothingNew = NothingNew };

    public TruncateAnswer AsTruncation() => IsDone ? new LogTruncated(FirstKept) : new LogNotTruncated(Why, Highest);

    public RepairAnswer AsRepair() =>
        new(Word(Outcome, RepairOutcome.Unknown), Why) { Entry = Entry, LeaderAddress = LeaderAddress, Confirmation = Confirm };

    public RecoveryAnswer AsRecovery() => Outcome switch
    {
        Done => new RecoveryForcedHere(new Generation(Generation, GenerationOrigin), new EntryId(BaseTerm, BaseIndex)),
        Refused => new RecoveryNotForced(Why),
        _ => new RecoveryOutcomeUnknown(Why),
    };

    private StreamMembership ReadMembership() => new(
        [.. (Members ?? []).Select(member => member.ToMember())],
        quorum: new QuorumRule { Commit = CommitQuorum, Election = ElectionQuorum, RequiredGroups = [.. RequiredGroups ?? []] });

    private static T Word<T>(string? word, T otherwise)
        where T : struct, Enum => Enum.TryParse(word, ignoreCase: true, out T known) ? known : otherwise;

    internal sealed record ListedMember(NodeId NodeId, string Kind, string Address, int Priority, int Group)
    {
        public static ListedMember Of(Member m) => new(m.Id, MemberKinds.WordFor(m.Kind), m.Address, m.Priority, m.Group);

        public Member ToMember() => new(NodeId, MemberKinds.KindOf(Kind), Address) { Priority = Priority, Group = Group };
    }
}
