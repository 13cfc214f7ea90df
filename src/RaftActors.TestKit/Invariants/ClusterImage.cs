namespace RaftActors.TestKit.Invariants;

/// <summary>The members of one stream as the invariants see them. Whoever runs the cores tells it what they do.</summary>
internal class ClusterImage
{
    private readonly Dictionary<uint, MemberImage> _members = [];

    public ClusterImage() => Invariants = [History];

    /// <summary>What is committed, as far as any member knows.</summary>
    public CommittedHistory History { get; } = new();

    /// <summary>What is checked, in this order.</summary>
    public List<IClusterInvariant> Invariants { get; }

    /// <summary>The newest history of the stream; above the first when a recovery was forced.</summary>
    public Generation Generation { get; private set; }

    /// <summary>How often members have decided what about entries of sessions, by <see cref="SessionDecision"/>.</summary>
    public long[] SessionDecisions { get; } = new long[5];

    /// <summary>A member by its id. One that has never run has an empty disk.</summary>
    public virtual MemberImage this[uint id] => _members.GetValueOrDefault(id) ?? (_members[id] = new MemberImage(this, new NodeId(id)));

    public void TellEffect(MemberImage member, Effect effect)
    {
        FollowGeneration(member);
        if (Counts(member))
        {
            Tell((member, effect), static (invariant, what) => invariant.OnEffect(what.member, what.effect));
        }
    }

    public void TellStepped(MemberImage member)
    {
        FollowGeneration(member);
        if (Counts(member))
        {
            Tell(member, static (invariant, who) => invariant.OnStepped(who));
        }
    }

    public void TellSession(MemberImage member, LogEntry entry, SessionVerdict verdict)
    {
        SessionDecisions[(int)verdict.Decision]++;
        if (Counts(member))
        {
            Tell((member, entry, verdict), static (invariant, what) => invariant.OnSession(what.member, what.entry, what.verdict));
        }
    }

    /// <summary>What members of an older generation do is no longer part of the stream's history.</summary>
    protected bool Counts(MemberImage member) => member.Core is not { } core || core.Generation >= Generation;

    /// <summary>A recovery counts when it is on the disk of the survivor: before, a crash undoes it.</summary>
    private void FollowGeneration(MemberImage member)
    {
        Generation now = member.Core?.Generation ?? default;
        if (now > Generation && member.Journal.DurableTerm.Generation == now)
        {
            Generation = now;
            Tell(member, static (invariant, survivor) => invariant.OnRecovery(survivor));
        }

        if (member.Core is not null && now != member.ToldOf && now == Generation)
        {
            bool hasFollowed = now > member.ToldOf;
            member.ToldOf = now;
            if (hasFollowed)
            {
                Tell(member, static (invariant, follower) => invariant.OnFollowed(follower));
            }
        }
    }

    protected void Tell<T>(T what, Action<IClusterInvariant, T> tell)
    {
        int told = 0;
        try
        {
            for (; told < Invariants.Count; told++)
            {
                tell(Invariants[told], what);
            }
        }
        catch (InvariantBrokenException broken) when (broken.Invariant.Length == 0)
        {
            broken.Invariant = Invariants[told].GetType().Name;
            throw;
        }
    }
}
