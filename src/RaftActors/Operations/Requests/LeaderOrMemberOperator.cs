using RaftActors.Internal.Operations.Nodes;

namespace RaftActors.Internal.Operations.Requests;

/// <summary>
/// A stream through its member on this node. What only the leader can do, and this member does not lead, is asked of the leader.
/// </summary>
/// <param name="admin">Who asks the leader.</param>
/// <param name="member">The member here.</param>
internal sealed class LeaderOrMemberOperator(RaftAdmin admin, RaftStream member) : IStreamOperator
{
    public StreamId Id => member.Id;

    public async Task<MembershipAnswer> ChangeMembershipAsync(
        MembershipChange change, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        MembershipAnswer answer = await member.ChangeMembershipAsync(change, timeout, cancellationToken).ConfigureAwait(false);
        return answer is MembershipNotChanged { Refusal: ChangeRefusal.NotLeader, LeaderAddress: { } leader }
            ? await (await AtAsync(leader, cancellationToken).ConfigureAwait(false))
                .ChangeMembershipAsync(change, timeout, cancellationToken).ConfigureAwait(false)
            : answer;
    }

    public async Task<TransferAnswer> TransferLeadershipAsync(NodeId target, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        TransferAnswer answer = await member.TransferLeadershipAsync(target, timeout, cancellationToken).ConfigureAwait(false);
        return answer is LeadershipNotTransferred { Outcome: TransferOutcome.NotLeader, LeaderAddress: { } leader }
            ? await (await AtAsync(leader, cancellationToken).ConfigureAwait(false))
                .TransferLeadershipAsync(target, timeout, cancellationToken).ConfigureAwait(false)
            : answer;
    }

    public async Task<PauseAnswer> PauseReplicationAsync(NodeId peer, TimeSpan duration, CancellationToken cancellationToken)
    {
        PauseAnswer answer = await member.PauseReplicationAsync(peer, duration, cancellationToken).ConfigureAwait(false);
        return answer is ReplicationNotPaused { Outcome: PauseOutcome.NotLeader, LeaderAddress: { } leader }
            ? await (await AtAsync(leader, cancellationToken).ConfigureAwait(false))
                .PauseReplicationAsync(peer, duration, cancellationToken).ConfigureAwait(false)
            : answer;
    }

    public Task<SnapshotAnswer> TakeSnapshotAsync(CancellationToken cancellationToken) => member.TakeSnapshotAsync(cancellationToken);

    public Task<TruncateAnswer> TruncateLogAsync(LogIndex firstKept, CancellationToken cancellationToken) =>
        member.TruncateLogAsync(firstKept, cancellationToken);

    public Task TuneAsync(RaftTuning tuning, CancellationToken cancellationToken) => member.TuneAsync(tuning, cancellationToken);

    public Task EnterReadOnlyModeAsync(CancellationToken cancellationToken) => member.EnterReadOnlyModeAsync(cancellationToken);

    public Task LeaveReadOnlyModeAsync(CancellationToken cancellationToken) => member.LeaveReadOnlyModeAsync(cancellationToken);

    public Task TriggerElectionAsync(CancellationToken cancellationToken) => member.TriggerElectionAsync(cancellationToken);

    public Task StepDownAsync(CancellationToken cancellationToken) => member.StepDownAsync(cancellationToken);

    public async Task<RepairAnswer> SkipEntryAsync(LogIndex index, bool confirm, CancellationToken cancellationToken)
    {
        RepairAnswer answer = await member.SkipEntryAsync(index, confirm, cancellationToken).ConfigureAwait(false);
        return answer.LeaderAddress is { } leader
            ? await (await AtAsync(leader, cancellationToken).ConfigureAwait(false))
                .SkipEntryAsync(index, confirm, cancellationToken).ConfigureAwait(false)
            : answer;
    }

    public Task<RepairAnswer> RebuildAsync(TimeSpan? timeout, CancellationToken cancellationToken) =>
        member.RebuildAsync(timeout, cancellationToken);

    private async Task<IStreamOperator> AtAsync(string leader, CancellationToken cancellationToken)
    {
        string system = admin.Channel.System.Name;
        await admin.Channel.CheckLeaderAsync(leader, system, $"{Id}", ClusterIdentities.Of([member]), cancellationToken)
            .ConfigureAwait(false);
        return admin.OperatorAt(leader, system, Id);
    }
}
