using System.Collections.Immutable;

namespace RaftActors.Protocol;

/// <summary>
/// The members of a stream and their quorum rule. While a change is in progress (<see cref="IsJoint"/>) decisions need a quorum of the
/// old voters and one of the new (joint consensus, thesis section 4.3). Immutable.
/// </summary>
public sealed class StreamMembership
{
    /// <summary>A membership without members.</summary>
    public static StreamMembership Empty { get; } = new([]);

    /// <summary>Makes a membership.</summary>
    /// <param name="members">The members, each id once.</param>
    /// <param name="outgoing">The voters before the change that is in progress; empty when there is none.</param>
    /// <param name="quorum">The quorum rule; null for majorities.</param>
    /// <param name="outgoingQuorum">The quorum rule of the outgoing voters; null for majorities.</param>
    /// <exception cref="ArgumentException">An id is 0 or appears twice.</exception>
    public StreamMembership(ImmutableArray<Member> members, ImmutableArray<Member> outgoing = default, QuorumRule? quorum = null, QuorumRule? outgoingQuorum = null)
    {
        Members = members;
        Outgoing = outgoing.IsDefault ? [] : outgoing;
        Quorum = quorum ?? QuorumRule.Majority;
        OutgoingQuorum = outgoingQuorum ?? QuorumRule.Majority;
        VoterGroups = [.. Members.Where(m => m.Kind != MemberKind.Learner).Select(m => m.Group)];
        OutgoingVoterGroups = [.. Outgoing.Where(m => m.Kind != MemberKind.Learner).Select(m => m.Group)];
        Voters = [.. Members.Where(m => m.Kind != MemberKind.Learner).Select(m => m.Id)];
        OutgoingVoters = [.. Outgoing.Where(m => m.Kind != MemberKind.Learner).Select(m => m.Id)];
        Learners = [.. Members.Where(m => m.Kind == MemberKind.Learner).Select(m => m.Id)];
        Loggers = [.. Members.Where(m => m.Kind == MemberKind.LogOnly).Select(m => m.Id)];
        HashSet<NodeId> seen = [];
        foreach (Member member in Members)
        {
            if (member.Id.IsNone || !seen.Add(member.Id))
            {
                throw new ArgumentException($"Member id {member.Id} is 0 or appears twice.", nameof(members));
            }
        }
    }

    /// <summary>All members: voters, log-only voters and learners.</summary>
    public ImmutableArray<Member> Members { get; }

    /// <summary>The members before the change that is in progress.</summary>
    public ImmutableArray<Member> Outgoing { get; }

    /// <summary>The quorum rule of <see cref="Voters"/>.</summary>
    public QuorumRule Quorum { get; }

    /// <summary>The quorum rule of <see cref="OutgoingVoters"/>.</summary>
    public QuorumRule OutgoingQuorum { get; }

    /// <summary>Ids of those with a vote (voters and log-only members).</summary>
    public ImmutableArray<NodeId> Voters { get; }

    /// <summary>Ids of those who had a vote before the change that is in progress.</summary>
    public ImmutableArray<NodeId> OutgoingVoters { get; }

    /// <summary>Ids of the learners.</summary>
    public ImmutableArray<NodeId> Learners { get; }

    /// <summary>Ids of the log-only members (they vote too).</summary>
    public ImmutableArray<NodeId> Loggers { get; }

    /// <summary>The forced recovery that led here, and the members that it excluded; null when there was none.</summary>
    public RecoveryInfo? Recovery { get; init; }

    /// <summary>
    /// The identity of the stream. It is absent in memberships that older versions wrote, or that were written before it was certain.
    /// </summary>
    public StreamIdentity Identity { get; init; }

    /// <summary>
    /// The member that lost its data and is being healed, with the kind that it gets back; null when there is none. Until then
    /// <see cref="Members"/> has it as a learner.
    /// </summary>
    public Member? Healing => HealingRecord is { } healing ? Find(healing.Id)! with { Kind = healing.Kind } : null;

    /// <summary>The healing in progress. Only a learner's record is kept, so removing or promoting the member ends its healing.</summary>
    internal HealingRecord? HealingRecord { get; init => field = value is not null && Learners.Contains(value.Id) ? value : null; }

    /// <summary>The entries that took in those members that have not been there from the beginning.</summary>
    internal ImmutableArray<MemberTenure> Tenures { get; init; } = [];

    /// <summary>The groups of <see cref="Voters"/>, in the same order.</summary>
    internal ImmutableArray<int> VoterGroups { get; }

    /// <summary>The groups of <see cref="OutgoingVoters"/>, in the same order.</summary>
    internal ImmutableArray<int> OutgoingVoterGroups { get; }

    /// <summary>True while two sets of voters have to agree.</summary>
    public bool IsJoint => !OutgoingVoters.IsEmpty;

    /// <summary>True when <paramref name="id"/> has a vote, in the new set or the old.</summary>
    public bool IsVoter(NodeId id) => Voters.Contains(id) || OutgoingVoters.Contains(id);

    /// <summary>True when <paramref name="id"/> may lead and serve: a voter, in the new set or the old, and not log-only.</summary>
    public bool MayLead(NodeId id)
    {
        foreach (Member member in Members)
        {
            if (member.Id == id && member.Kind == MemberKind.Voter)
            {
                return true;
            }
        }

        foreach (Member member in Outgoing)
        {
            if (member.Id == id && member.Kind == MemberKind.Voter)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>The member with this id, or null.</summary>
    public Member? Find(NodeId id) => Find(Members, id) ?? Find(Outgoing, id);

    /// <summary>
    /// The entry that added this member; a member that is removed and added again gets a new one. Zero for founding members and for
    /// non-members.
    /// </summary>
    /// <param name="id">The member.</param>
    public EntryId JoinedAt(NodeId id) => TenureOf(id).Joined;

    /// <summary>The present tenure of this member; nothing for the members of the beginning, and for strangers.</summary>
    internal MemberTenure TenureOf(NodeId id)
    {
        foreach (MemberTenure tenure in Tenures)
        {
            if (tenure.Id == id)
            {
                return tenure;
            }
        }

        return default;
    }

    /// <summary>
    /// This membership as the entry <paramref name="at"/> that follows <paramref name="before"/>: anyone who was not there joins with it.
    /// </summary>
    /// <param name="before">The membership in force until then.</param>
    /// <param name="at">The entry.</param>
    /// <param name="met">The incarnations that the leader has met by now.</param>
    /// <param name="beginsTenure">The member that is being healed joins with this entry too, in its new incarnation.</param>
    internal StreamMembership Following(StreamMembership before, EntryId at, KnownIncarnations? met = null, bool beginsTenure = false) =>
        new(Members, Outgoing, Quorum, OutgoingQuorum)
        {
            HealingRecord = HealingRecord,
            Recovery = Recovery,
            Identity = Identity,
            Tenures =
            [
                .. Peers(NodeId.None)
                    .Select(id => beginsTenure && id == HealingRecord!.Id ? new MemberTenure(id, at, HealingRecord.Incarnation)
                        : before.Find(id) is null ? new MemberTenure(id, at) : before.TenureOf(id))
                    .Where(tenure => tenure.Joined != EntryId.Zero)
                    .Select(
                        tenure =>
                            tenure.Incarnation == 0
                                ? tenure with { Incarnation = met?.Find(tenure.Id, tenure.Joined)?.Incarnation ?? 0 }
                                : tenure),
            ],
        };

    /// <inheritdoc/>
    public override string ToString()
    {
        string text = $"voters {string.Join(',', Voters)}";
        text += Learners.IsEmpty ? string.Empty : $" learners {string.Join(',', Learners)}";
        text += Loggers.IsEmpty ? string.Empty : $" loggers {string.Join(',', Loggers)}";
        text += Quorum.IsMajority ? string.Empty : $" quorum {Quorum}";
        return IsJoint ? $"{text} outgoing {string.Join(',', OutgoingVoters)}{(OutgoingQuorum.IsMajority ? string.Empty : $" quorum {OutgoingQuorum}")}" : text;
    }

    /// <summary>The same stream with other members, deciding by the same rule.</summary>
    internal StreamMembership With(ImmutableArray<Member> members) =>
        new(members, default, Quorum) { Recovery = Recovery?.Without(members), Identity = Identity, HealingRecord = HealingRecord };

    /// <summary>True when both have the same quorums. Order, addresses and priorities do not matter for that.</summary>
    internal bool DecidesLike(StreamMembership other) =>
        Members.Length == other.Members.Length && Quorum.Equals(other.Quorum) && IsJoint == other.IsJoint
        && Members.All(m => other.Find(m.Id) is { } same && same.Kind == m.Kind && same.Group == m.Group);

    /// <summary>The same members at the addresses that <paramref name="configured"/> gives them.</summary>
    internal StreamMembership WithAddressesOf(StreamMembership configured) =>
        new([.. Members.Select(m => m with { Address = configured.Find(m.Id)?.Address ?? m.Address })], Outgoing, Quorum, OutgoingQuorum)
        {
            Recovery = Recovery,
            Tenures = Tenures,
            HealingRecord = HealingRecord,
            Identity = Identity,
        };

    /// <summary>The same, saying which stream it is of.</summary>
    internal StreamMembership Of(StreamIdentity identity) =>
        identity == Identity || !identity.IsGiven
            ? this
            : new(Members, Outgoing, Quorum, OutgoingQuorum)
            {
                Recovery = Recovery,
                Tenures = Tenures,
                Identity = identity,
                HealingRecord = HealingRecord,
            };

    /// <summary>Everybody but <paramref name="self"/>, each once, in order of ids.</summary>
    public ImmutableArray<NodeId> Peers(NodeId self) =>
        [.. Members.Concat(Outgoing).Select(m => m.Id).Where(id => id != self).Distinct().Order()];

    private static Member? Find(ImmutableArray<Member> members, NodeId id)
    {
        foreach (Member member in members)
        {
            if (member.Id == id)
            {
                return member;
            }
        }

        return null;
    }
}
