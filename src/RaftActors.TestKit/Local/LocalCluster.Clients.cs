using System.Collections.Immutable;
using System.Text;
using RaftActors.Internal.Client.Requests;
using RaftActors.TestKit.Local;

namespace RaftActors.TestKit;

// Clients and what they are told.
public sealed partial class LocalCluster
{
    private static readonly TimeSpan AnswerLimit = TimeSpan.FromMinutes(2);
    private readonly List<IClusterCall> _calls = [];

    /// <summary>The running leader with the highest term, if it reaches a majority; otherwise null.</summary>
    public NodeId? Leader =>
        _members.Values.Where(m => m is { IsRunning: true, Paused: false, Role: Role.Leader, Failure: null } && ReachesMajority(m)).MaxBy(m => m.Term)?.Id;

    /// <summary>Advances time until a running member leads and reaches a majority.</summary>
    /// <param name="limit">How much virtual time may pass; null for a minute.</param>
    /// <returns>The leader.</returns>
    public NodeId WaitForLeader(TimeSpan? limit = null)
    {
        RunUntil(() => Leader is not null, limit, "a leader");
        return Leader!.Value;
    }

    /// <summary>
    /// Proposes at a member and advances time until there is an answer. A paused member does not answer: use <c>BeginPropose</c>.
    /// </summary>
    /// <param name="member">The member; it forwards to the leader.</param>
    /// <param name="data">What to replicate.</param>
    /// <param name="options">Key, expected term, timeout; null for the defaults.</param>
    public ProposalAnswer Propose(NodeId member, ReadOnlyMemory<byte> data, ProposeOptions? options = null) => Wait(BeginPropose(member, data, options));

    /// <summary>Proposes a text, as UTF-8.</summary>
    /// <param name="member">The member.</param>
    /// <param name="text">What to replicate.</param>
    public ProposalAnswer Propose(NodeId member, string text) => Propose(member, Encoding.UTF8.GetBytes(text));

    /// <summary>
    /// Proposes at a member; the answer arrives as time advances. Committed answers are remembered for
    /// <see cref="AssertNoAcknowledgedWriteLost"/>.
    /// </summary>
    /// <param name="member">The member.</param>
    /// <param name="data">What to replicate.</param>
    /// <param name="options">Key, expected term, timeout; null for the defaults.</param>
    public ClusterCall<ProposalAnswer> BeginPropose(NodeId member, ReadOnlyMemory<byte> data, ProposeOptions? options = null)
    {
        byte[] copy = data.ToArray();
        Func<byte[], bool>? isConverted = ConversionCheck(member, copy);
        return Begin<ProposalAnswer>(
            member,
            $"propose {data.Length}B",
            stream => stream.ProposeAsync(copy, options),
            reason => new OutcomeUnknown(reason),
            answer => _writes.OnAnswered(member, copy, isConverted, answer));
    }

    /// <summary>Queries the state machine at a member and advances time until there is an answer.</summary>
    /// <param name="member">The member.</param>
    /// <param name="query">What <see cref="IStateMachine.Query"/> gets.</param>
    /// <param name="consistency">The read consistency.</param>
    public ReadAnswer Query(NodeId member, ReadOnlyMemory<byte> query, ReadConsistency consistency = ReadConsistency.Linearizable) =>
        Wait(BeginQuery(member, query, consistency));

    /// <summary>Queries the state machine at a member; the answer arrives as time advances.</summary>
    /// <param name="member">The member.</param>
    /// <param name="query">What <see cref="IStateMachine.Query"/> gets.</param>
    /// <param name="consistency">The read consistency.</param>
    public ClusterCall<ReadAnswer> BeginQuery(NodeId member, ReadOnlyMemory<byte> query, ReadConsistency consistency = ReadConsistency.Linearizable) =>
        Begin<ReadAnswer>(
            member,
            $"query {query.Length}B",
            stream => stream.QueryAsync(query, consistency),
            reason => new ReadFailed(reason, NodeId.None, true),
            _ => { });

    /// <summary>Advances time until a request is answered.</summary>
    /// <typeparam name="TAnswer">The answer.</typeparam>
    /// <param name="call">The request.</param>
    public TAnswer Wait<TAnswer>(ClusterCall<TAnswer> call)
        where TAnswer : class
    {
        ArgumentNullException.ThrowIfNull(call);
        RunUntil(() => call.IsCompleted, AnswerLimit, $"an answer to: {call.What} at {call.Member}");
        return call.Answer!;
    }

    /// <summary>The stream's status on a running member. This advances time slightly.</summary>
    /// <param name="member">The member.</param>
    public StreamStatus Status(NodeId member) => Status(member, needsHash: false);

    private StreamStatus Status(NodeId member, bool needsHash)
    {
        if (!MemberOf(member).IsRunning)
        {
            throw Error($"member {member} does not run");
        }

        PendingStatus? request = null;
        ClusterCall<StreamStatus> call = Begin<StreamStatus>(
            member,
            "status",
            stream => (request = stream.RequestStatus(computesHash: true, wantsDigest: needsHash && HasComparableDigests())).Task,
            reason => new StreamStatus { Stream = Stream, Node = member, Health = StreamHealth.Stopped, FailureReason = reason },
            _ => { });
        StreamStatus status = Wait(call);
        return needsHash && request?.HashFailure is { } e ? throw Error($"StateHash() of member {member} failed: {e}") : status;
    }

    /// <summary>Begins any other call on a member's <see cref="RaftStream"/>; the answer arrives as time advances.</summary>
    /// <typeparam name="TAnswer">The answer.</typeparam>
    /// <param name="member">The member.</param>
    /// <param name="what">What is asked, for the trace.</param>
    /// <param name="call">One call of the stream's method. It must not await anything: no other thread advances time meanwhile.</param>
    /// <param name="whenLost">The answer when the member crashes or the call fails; gets the reason.</param>
    public ClusterCall<TAnswer> Begin<TAnswer>(NodeId member, string what, Func<RaftStream, Task<TAnswer>> call, Func<string, TAnswer> whenLost)
        where TAnswer : class
    {
        ArgumentNullException.ThrowIfNull(call);
        ArgumentNullException.ThrowIfNull(whenLost);
        return Begin(member, what, call, whenLost, _ => { });
    }

    private ClusterCall<T> Begin<T>(NodeId member, string what, Func<RaftStream, Task<T>> send, Func<string, T> whenLost, Action<T> answered)
        where T : class => Begin(member, what, send, task => ((Task<T>)task).Result, whenLost, answered);

    private ClusterCall<T> Begin<T>(NodeId member, string what, Func<RaftStream, Task> send, Func<Task, T> read, Func<string, T> whenLost, Action<T> answered)
        where T : class
    {
        LocalMember target = MemberOf(member);
        using Entered entered = Enter();
        Note(member, what);
        ClusterCall<T> call = new(member, what, () => !target.IsRunning || target.Stream is not null, Send, read, whenLost, answer =>
        {
            Note(member, $"answer to {what}: {ClusterTrace.Describe(answer)}");
            answered(answer);
        });
        if (!((IClusterCall)call).Poll())
        {
            _calls.Add(call);
        }

        return call;

        Task Send() => target.Stream is { } stream ? send(stream) : Task.FromException(new RaftActorsException($"member {member} does not run"));
    }

    private bool ReachesMajority(LocalMember member)
    {
        bool Majority(ImmutableArray<NodeId> voters) => voters.Count(Reaches) > voters.Length / 2;
        bool Reaches(NodeId voter) => voter == member.Id
            || (_members.TryGetValue(voter, out LocalMember? other) && other is { IsRunning: true, Paused: false }
                && Network.IsOpen(member.Id, voter) && Network.IsOpen(voter, member.Id));
        StreamMembership membership = member.Membership;
        return membership.MayLead(member.Id) && Majority(membership.Voters) && (!membership.IsJoint || Majority(membership.OutgoingVoters));
    }
}
