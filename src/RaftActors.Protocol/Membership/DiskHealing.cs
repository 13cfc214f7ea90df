namespace RaftActors.Protocol;

/// <summary>
/// A leader replaces a member that has returned with an empty disk, in three membership changes: the member becomes a learner, begins a
/// new tenure with its new incarnation ID, and gets its kind back once it has caught up. The next step follows from the committed
/// membership and the member's answers, so a new leader continues where the last one stopped. See docs/internals/protocol.md, "Healing".
/// </summary>
internal sealed class DiskHealing(RaftState state, LeaderReplication replication, MembershipChanges changes)
{
    // When this member last recorded a new disk. That disk has to answer again before the former one is given up for good.
    private TimeSpan _recordedAt;

    private StreamMembership Membership => state.Membership;

    /// <summary>Notes the answer of a peer whose incarnation has been refused.</summary>
    public void OnRefused(PeerProgress peer, RaftInput.Received received)
    {
        // An accepted heartbeat that names no entry says nothing about the log.
        if (received.Message is not AppendEntriesReply reply || reply.Term != state.Term || reply.Token < peer.FirstToken
            || reply is { Accepted: true, CurrentIndex.Value: 0 }
            || !(state.Options.HealsEmptyDisks || Membership.HealingRecord?.Id == peer.Id))
        {
            return;
        }

        Leadership leadership = state.Leadership!;
        OtherDisk disk = peer.OtherDisk?.Incarnation == received.Incarnation
            ? peer.OtherDisk
            : new(received.Incarnation, state.Now, leadership.NextToken);
        peer.OtherDisk = disk with { HeardAt = state.Now, HasEntries = disk.HasEntries || reply.CurrentIndex > LogIndex.Zero };
        leadership.IsHealing = true;
        replication.Quiescence.OnActivity(leadership);
    }

    /// <summary>With each heartbeat: takes the next step, if one is due.</summary>
    public void OnHeartbeat(Leadership leadership)
    {
        leadership.IsHealing = Membership.HealingRecord is not null;
        foreach (PeerProgress peer in leadership.Peers)
        {
            leadership.IsHealing |= AnswersFromOtherDisk(peer);
        }

        if (!leadership.IsHealing || !changes.IsIdle || Next(leadership) is not { } next || WhyWait(leadership, next) is not null)
        {
            return;
        }

        if (next.OtherDisk is not { } disk)
        {
            // Operators cannot change the membership while a promotion waits, so it begins only near the end of the copy.
            if (next.Match >= state.Memberships.CurrentIndex)
            {
                changes.OnChange(new RaftInput.ChangeMembership(0, NextChange(next)));
            }
        }
        else if (Membership.HealingRecord?.Incarnation == disk.Incarnation)
        {
            if (disk.HeardAt > _recordedAt)
            {
                // Leadership.UpdatePeers forgets the progress of a peer that has left and is added again.
                next.Leave(state.Now);
                replication.AppendMembership(leadership, EntryKind.JoinLearner, Membership, beginsTenure: true);
            }
        }
        else if (state.Now - disk.Since >= state.Options.ElectionTimeoutMax)
        {
            MemberKind kind = Membership.HealingRecord?.Kind ?? Membership.Find(next.Id)!.Kind;
#if RAFT_MUTANTS
            kind = Mutants.Active == Mutant.HealingForgetsKind ? Membership.Find(next.Id)!.Kind : kind;
#endif
            _recordedAt = state.Now;
            changes.BeginHealing(leadership, new HealingRecord(next.Id, kind, disk.Incarnation));
        }
    }

    /// <summary>This member leads, and that one has lately answered from an empty disk, which is going to be healed.</summary>
    public bool AwaitsHealing(NodeId id) =>
        state.Leadership?.Find(id) is { OtherDisk.HasEntries: false } peer && AnswersFromOtherDisk(peer);

    /// <summary>What goes on, and on the leader what it waits for; null while nobody needs healing.</summary>
    public string? Describe()
    {
        if (state.Leadership is not { IsHealing: true } leadership)
        {
            return Membership.HealingRecord is { } healing ? $"node {healing.Id} lost its data and is being healed" : null;
        }

        PeerProgress? next = Next(leadership);
        string[] lines =
        [
            .. leadership.Peers.ToArray().Where(peer => peer == next || AnswersFromOtherDisk(peer)).Select(peer =>
                (peer == next || HasFormerDisk(peer) ? WhyWait(leadership, peer) : $"node {next!.Id} is healed first") is { } why
                    ? $"node {peer.Id} lost its data, and healing waits: {why}"
                    : $"node {peer.Id} lost its data and is being healed"),
        ];
        return lines.Length == 0 ? null : string.Join("; ", lines);
    }

    /// <summary>The member whose healing has begun, or else the first that needs one. Voters come before learners.</summary>
    private PeerProgress? Next(Leadership leadership) => Membership.HealingRecord is { } healing
        ? leadership.Find(healing.Id)
        : leadership.Peers.ToArray().Where(HasNewDisk).OrderBy(peer => !Membership.IsVoter(peer.Id)).FirstOrDefault();

    private MembershipChange.ChangeKind NextChange(PeerProgress peer) =>
        new(peer.Id, peer.IsAnotherIncarnation ? MemberKind.Learner : Membership.HealingRecord!.Kind);

    private bool AnswersFromOtherDisk(PeerProgress peer) =>
        !peer.IsLeaving && state.Now - peer.OtherDisk?.HeardAt < state.Options.ElectionTimeoutMax;

    private bool HasNewDisk(PeerProgress peer) => AnswersFromOtherDisk(peer) && !HasFormerDisk(peer);

    /// <summary>
    /// A disk with entries has served an earlier tenure, with two exceptions. In a founder's first tenure, it was filled by a leader that
    /// had not met the lost disk. Or this healing has begun to fill it under a leader whose entry for the new tenure was lost.
    /// </summary>
    private bool HasFormerDisk(PeerProgress peer) =>
#if RAFT_MUTANTS
        Mutants.Active != Mutant.FormerDiskIsHealed &&
#endif
        peer.OtherDisk is { HasEntries: true } disk && Membership.JoinedAt(peer.Id) != EntryId.Zero
        && disk.Incarnation != Membership.HealingRecord?.Incarnation;

    private string? WhyWait(Leadership leadership, PeerProgress peer) =>
        !(peer.IsAnotherIncarnation ? AnswersFromOtherDisk(peer) : state.IsHeard(peer)) ? "it does not answer"
        : HasFormerDisk(peer) ? "it runs on a disk that has been replaced. Restart it on its current disk, or on an empty one"
        : (Membership.HealingRecord is null ? WhyNotBegin(leadership, peer.OtherDisk!) : null)
            ?? changes.WhyInvalid(leadership, NextChange(peer), out _);

    /// <summary>Every voter that still has its disk must be healthy, and together they must be a quorum.</summary>
    private string? WhyNotBegin(Leadership leadership, OtherDisk disk)
    {
        if (state.Fitness == Fitness.Stopped || state.DiskSpace != DiskSpace.Enough)
        {
            return "the leader has a stopped state machine or a full disk, or is shutting down";
        }

        Dictionary<NodeId, bool> healthy = new() { [state.Self] = true };
        foreach (PeerProgress voter in leadership.Peers.ToArray().Where(peer => Membership.IsVoter(peer.Id) && !HasNewDisk(peer)))
        {
            if (WhyUnhealthy(leadership, voter, disk) is { } why)
            {
                return $"node {voter.Id} {why}";
            }

            healthy[voter.Id] = true;
        }

        return JointQuorum.Count(Membership, healthy) == QuorumOutcome.Won ? null : "the voters that have their data are no quorum";
    }

    private string? WhyUnhealthy(Leadership leadership, PeerProgress voter, OtherDisk disk) =>
        HasFormerDisk(voter) ? "runs on an old disk"
        : voter.IsAnotherIncarnation || !state.IsHeard(voter) || voter.AnsweredToken < disk.NextToken ? "does not answer"
        : voter.Flow.Fitness == Fitness.Stopped ? "has a stopped state machine, or is shutting down"
        : voter.Flow.IsDiskFull ? "has a full disk"
        : voter.State != PeerState.Replicating || voter.Flow.IsHeld || voter.Match < leadership.Applied.Before(voter.AnsweredToken)
            ? "is catching up"
        : null;
}
