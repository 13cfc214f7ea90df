using KvServer.Server;
using RaftActors;
using RaftActors.Protocol;

namespace KvServer.Hosting;

// The stream's membership. What this node cannot do because it does not lead, the leader is asked for over remoting.
internal sealed partial class StreamLog
{
    private static readonly TimeSpan ChangeTimeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan TransferTimeout = TimeSpan.FromSeconds(5);

    public async Task<IReadOnlyList<ClusterMember>> GetMembersAsync(CancellationToken cancellation)
    {
        StreamStatus status = await Stream.GetStatusAsync(cancellation).ConfigureAwait(false);
        return [.. status.Membership.Members.OrderBy(m => m.Id).Select(m => new ClusterMember(m.Id.Value, KindOf(m.Kind), m.Address, m.Id == status.Leader))];
    }

    public async Task<ChangeOutcome> AddAsync(uint id, string address, ClusterMemberKind kind, CancellationToken cancellation)
    {
        NodeId node = new(id);
        StreamStatus status = await Stream.GetStatusAsync(cancellation).ConfigureAwait(false);

        // Who is there already keeps its priority and its group.
        MembershipChange change = status.Membership.Find(node) is null
            ? new MembershipChange.Add(new Member(node, KindOf(kind), address))
            : new MembershipChange.ChangeKind(node, KindOf(kind));
        return await ChangeAsync(change, cancellation).ConfigureAwait(false);
    }

    public Task<ChangeOutcome> RemoveAsync(uint id, CancellationToken cancellation) =>
        ChangeAsync(new MembershipChange.Remove(new NodeId(id)), cancellation);

    public Task<ChangeOutcome> TransferAsync(uint id, CancellationToken cancellation) => AskAsync(async operations =>
        await operations.TransferLeadershipAsync(new NodeId(id), TransferTimeout, cancellation).ConfigureAwait(false) switch
        {
            LeadershipTransferred done => ChangeOutcome.Done(done.Leader.Value),
            LeadershipNotTransferred { Outcome: TransferOutcome.LeadsAlready } done => ChangeOutcome.Done(done.Leader.IsNone ? id : done.Leader.Value),
            LeadershipNotTransferred { Outcome: TransferOutcome.NotLeader } refused => ChangeOutcome.Not(ChangeOutcomeKind.NoLeader, refused.Reason),
            LeadershipNotTransferred refused => ChangeOutcome.Not(ChangeOutcomeKind.Refused, refused.Reason),
            var other => Unexpected(other),
        });

    private static ClusterMemberKind KindOf(MemberKind kind) => kind switch
    {
        MemberKind.Learner => ClusterMemberKind.Learner,
        MemberKind.LogOnly => ClusterMemberKind.LogOnly,
        _ => ClusterMemberKind.Voter,
    };

    private static MemberKind KindOf(ClusterMemberKind kind) => kind switch
    {
        ClusterMemberKind.Learner => MemberKind.Learner,
        ClusterMemberKind.LogOnly => MemberKind.LogOnly,
        _ => MemberKind.Voter,
    };

    private static ChangeOutcomeKind KindOf(ChangeRefusal refusal) => refusal switch
    {
        ChangeRefusal.NotLeader or ChangeRefusal.NotReady or ChangeRefusal.Transferring => ChangeOutcomeKind.NoLeader,
        ChangeRefusal.LeadershipLost => ChangeOutcomeKind.Unknown,
        _ => ChangeOutcomeKind.Refused,
    };

    private Task<ChangeOutcome> ChangeAsync(MembershipChange change, CancellationToken cancellation) => AskAsync(async operations =>
        await operations.ChangeMembershipAsync(change, ChangeTimeout, cancellation).ConfigureAwait(false) switch
        {
            MembershipCommitted => ChangeOutcome.Done(),
            MembershipNotChanged refused => ChangeOutcome.Not(KindOf(refused.Refusal), refused.Reason),
            MembershipOutcomeUnknown unknown => ChangeOutcome.Not(ChangeOutcomeKind.Unknown, unknown.Reason),
            var other => Unexpected(other),
        });

    private async Task<ChangeOutcome> AskAsync(Func<IStreamOperator, Task<ChangeOutcome>> ask)
    {
        try
        {
            return await ask(Operations).ConfigureAwait(false);
        }
        catch (NodeUnreachableException e)
        {
            // The leader may have got the request, and its answer may be what is lost.
            return ChangeOutcome.Not(ChangeOutcomeKind.Unknown, e.Message);
        }
    }

    private static ChangeOutcome Unexpected(object answer) =>
        ChangeOutcome.Not(ChangeOutcomeKind.Unknown, $"unexpected answer {answer.GetType().Name}");
}
