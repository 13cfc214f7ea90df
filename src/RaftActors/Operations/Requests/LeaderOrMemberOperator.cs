using RaftActors.Internal.Operations.Nodes;

namespace RaftActors.Internal.Operations.Requests;

/// <summary>Operates a stream through its member on this node, and sends a request on to the leader if that member names one.</summary>
internal sealed class LeaderOrMemberOperator(RaftAdmin admin, RaftStream member) : IStreamOperator
{
    public StreamId Id => member.Id;

    public Task<MembershipAnswer> ChangeMembershipAsync(MembershipChange change, TimeSpan? timeout, CancellationToken cancellationToken) =>
        AskAsync(stream => stream.ChangeMembershipAsync(change, timeout, cancellationToken), cancellationToken);

    public Task<TransferAnswer> TransferLeadershipAsync(NodeId target, TimeSpan? timeout, CancellationToken cancellationToken) =>
        AskAsync(stream => stream.TransferLeadershipAsync(target, timeout, cancellationToken), cancellationToken);

    public Task<PauseAnswer> PauseReplicationAsync(NodeId peer, TimeSpan duration, CancellationToken cancellationToken) =>
        AskAsync(stream => stream.PauseReplicationAsync(peer, duration, cancellationToken), cancellationToken);

    public Task<SnapshotAnswer> TakeSnapshotAsync(CancellationToken cancellationToken) => member.TakeSnapshotAsync(cancellationToken);

    public Task<TruncateAnswer> TruncateLogAsync(LogIndex firstKept, CancellationToken cancellationToken) =>
        member.TruncateLogAsync(firstKept, cancellationToken);

    public Task TuneAsync(RaftTuning tuning, CancellationToken cancellationToken) => member.TuneAsync(tuning, cancellationToken);

    public Task EnterReadOnlyModeAsync(CancellationToken cancellationToken) => member.EnterReadOnlyModeAsync(cancellationToken);

    public Task LeaveReadOnlyModeAsync(CancellationToken cancellationToken) => member.LeaveReadOnlyModeAsync(cancellationToken);

    public Task TriggerElectionAsync(CancellationToken cancellationToken) => member.TriggerElectionAsync(cancellationToken);

    public Task StepDownAsync(CancellationToken cancellationToken) => member.StepDownAsync(cancellationToken);

    public Task<RepairAnswer> SkipEntryAsync(LogIndex index, bool confirm, CancellationToken cancellationToken) =>
        AskAsync(stream => stream.SkipEntryAsync(index, confirm, cancellationToken), cancellationToken);

    public Task<RepairAnswer> RebuildAsync(TimeSpan? timeout, CancellationToken cancellationToken) =>
        member.RebuildAsync(timeout, cancellationToken);

    private static string? RedirectOf(object? answer) => answer switch
    {
        MembershipNotChanged { Refusal: ChangeRefusal.NotLeader } refused => refused.LeaderAddress,
        LeadershipNotTransferred { Outcome: TransferOutcome.NotLeader } refused => refused.LeaderAddress,
        ReplicationNotPaused { Outcome: PauseOutcome.NotLeader } refused => refused.LeaderAddress,
        _ => (answer as RepairAnswer)?.LeaderAddress,
    };

    private async Task<T> AskAsync<T>(Func<IStreamOperator, Task<T>> ask, CancellationToken token)
    {
        T answer = await ask(member).ConfigureAwait(false);
        if (RedirectOf(answer) is not { } leader)
        {
            return answer;
        }

        string system = admin.Channel.System.Name;
        await admin.Channel.CheckLeaderAsync(leader, system, $"{Id}", ClusterIdentities.Of([member]), token).ConfigureAwait(false);
        return await ask(admin.OperatorAt(leader, system, Id)).ConfigureAwait(false);
    }
}
