using System.Text.Json.Serialization;

namespace RaftActors.Internal.Diagnostics;

/// <summary>The membership in a <see cref="MemberReport"/>. The voters include the log-only members.</summary>
/// <remarks>The outgoing voters are those of the previous membership, while a joint change is under way.</remarks>
internal readonly record struct MembersReport(uint[]? Voters, uint[]? Outgoing, uint[]? Learners, uint[]? Loggers)
{
    public int CommitQuorum { get; init; }

    public int ElectionQuorum { get; init; }

    public int[]? RequiredGroups { get; init; }

    /// <summary>Left out by a forced recovery.</summary>
    public uint[]? Excluded { get; init; }

    /// <summary>The group of each member that has one.</summary>
    public Dictionary<uint, int>? Groups { get; init; }

    /// <summary>The learner that is being healed, and the kind that it gets back. Absent when there is none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public Dictionary<uint, string>? Healing { get; init; }

    internal IEnumerable<uint> All => (Voters ?? []).Union(Outgoing ?? []).Union(Learners ?? []).Union(Loggers ?? []).Order();

    public static MembersReport Of(StreamMembership m) => new(Ids(m.Voters), Ids(m.OutgoingVoters), Ids(m.Learners), Ids(m.Loggers))
    {
        CommitQuorum = m.Quorum.CommitSize(m.Voters.Length),
        ElectionQuorum = m.Quorum.ElectionSize(m.Voters.Length),
        RequiredGroups = [.. m.Quorum.RequiredGroups],
        Excluded = Ids(m.Recovery?.Excluded.Select(member => member.Id) ?? []),
        Groups = m.Members.Where(member => member.Group != 0).ToDictionary(member => member.Id.Value, member => member.Group),
        Healing = m.Healing is { } healing ? new() { [healing.Id.Value] = MemberKinds.WordFor(healing.Kind) } : null,
    };

    public MemberKind KindOf(uint node) =>
        Loggers?.Contains(node) == true ? MemberKind.LogOnly : Learners?.Contains(node) == true ? MemberKind.Learner : MemberKind.Voter;

    /// <summary>The same, but for a member that is being healed the kind that it gets back.</summary>
    public MemberKind IntendedKindOf(uint node) =>
        Healing?.GetValueOrDefault(node) is { } kind ? MemberKinds.KindOf(kind) : KindOf(node);

    /// <summary>
    /// How many of these members may fail, whichever they are, while the stream can still elect a leader, commit and serve.
    /// Negative if too many have failed already.
    /// </summary>
    public int ToleratedFailures(IReadOnlySet<uint> working)
    {
        MembersReport members = this;
        uint[] voters = [.. (Voters ?? []).Where(working.Contains)];
        int quorum = Math.Max(Math.Max(CommitQuorum, ElectionQuorum), ((Voters?.Length ?? 0) / 2) + 1);
        IEnumerable<int> margins =
        [
            voters.Length - quorum,
            voters.Count(id => members.KindOf(id) == MemberKind.Voter) - 1,
            Outgoing is [_, ..] old ? old.Count(working.Contains) - ((old.Length / 2) + 1) : int.MaxValue,
            .. (RequiredGroups ?? []).Select(group => voters.Count(id => members.Groups?.GetValueOrDefault(id) == group) - 1),
        ];
        return margins.Min();
    }

    private static uint[] Ids(IEnumerable<NodeId> nodes) => [.. nodes.Select(node => node.Value)];
}
