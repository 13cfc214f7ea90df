using System.Collections.Immutable;
using RaftActors.Internal.Host;
using RaftActors.TestKit.Local;

namespace RaftActors.TestKit;

// What operators do: members come, go and change, leadership is handed over, snapshots are taken, processes are stopped in an orderly way.
public sealed partial class LocalCluster
{
    /// <summary>Starts one more node. It belongs to nothing until <see cref="AddMember"/> makes it a member, and gets the next free id.</summary>
    /// <returns>The node.</returns>
    public NodeId StartNode()
    {
        NodeId id = new(_members.Keys.Max().Value + 1);
        LocalMember member = AddLocal(id);
        member.Joins = true;
        Start(member);
        return id;
    }

    /// <summary>
    /// Replaces a member's disk with an empty one, stopping the member if it runs. When restarted, it waits to be added. As in production,
    /// it must have been removed first, or it may vote twice in a term.
    /// </summary>
    /// <param name="member">The member.</param>
    public void Wipe(NodeId member)
    {
        LocalMember wiped = WithoutProcess(member);
        Note(member, "disk replaced by an empty one");
        wiped.Store.Wipe();
        Disk.HeldFiles.DeleteFolder(StateDirectoryOf(member));
        Mirror.Wiped(member);
        wiped.Joins = true;
        wiped.Membership = StreamMembership.Empty;
    }

    /// <summary>Copies a member's disk as it is now, for <see cref="PutBackDisk"/>. The member may run.</summary>
    /// <param name="member">The member.</param>
    public DiskCopy CopyDisk(NodeId member)
    {
        Note(member, "disk copied");
        return MemberOf(member).Store.Copy(Mirror.DiskOf(member), FolderImage.Of(StateDirectoryOf(member)));
    }

    /// <summary>
    /// Replaces a member's disk with an old copy, stopping the member if it runs. Never do this in production to a member that belongs to
    /// the stream: it has lost votes and entries that it acknowledged.
    /// </summary>
    /// <param name="copy">The copy.</param>
    public void PutBackDisk(DiskCopy copy)
    {
        ArgumentNullException.ThrowIfNull(copy);
        LocalMember member = WithoutProcess(copy.Member);
        Note(copy.Member, "disk restored from an old copy");
        member.Store.PutBack(copy);
        copy.State.WriteTo(StateDirectoryOf(copy.Member));
        Mirror.PutBack(copy.Member, copy.Image);
    }

    /// <summary>Makes a node a member and advances time until that is committed or refused.</summary>
    /// <param name="node">A node of <see cref="StartNode"/>, or one that was removed.</param>
    /// <param name="kind">Its kind.</param>
    /// <param name="at">The member to ask; null for the leader, which is waited for.</param>
    public MembershipAnswer AddMember(NodeId node, MemberKind kind = MemberKind.Voter, NodeId? at = null) =>
        Wait(BeginChangeMembership(at ?? WaitForLeader(), new MembershipChange.Add(AsMember(node, kind))));

    /// <summary>
    /// Removes a member, also one that is down, and advances time until that is committed or refused. Its process keeps running.
    /// </summary>
    /// <param name="member">The member.</param>
    /// <param name="at">The member to ask; null for the leader, which is waited for.</param>
    public MembershipAnswer RemoveMember(NodeId member, NodeId? at = null) => Wait(BeginChangeMembership(at ?? WaitForLeader(), new MembershipChange.Remove(member)));

    /// <summary>Gives a member another kind, and advances time until that is committed or refused.</summary>
    /// <param name="member">The member.</param>
    /// <param name="kind">Its kind.</param>
    /// <param name="at">The member to ask; null for the leader, which is waited for.</param>
    public MembershipAnswer ChangeMember(NodeId member, MemberKind kind, NodeId? at = null) =>
        Wait(BeginChangeMembership(at ?? WaitForLeader(), new MembershipChange.ChangeKind(member, kind)));

    /// <summary>Replaces the stream's voters, by joint consensus, and advances time until that is committed or refused.</summary>
    /// <param name="voters">All members of the new membership.</param>
    /// <param name="at">The member to ask; null for the leader, which is waited for.</param>
    public MembershipAnswer ReplaceMembers(IEnumerable<NodeId> voters, NodeId? at = null)
    {
        ImmutableArray<Member> members = [.. voters.Select(id => AsMember(id))];
        return Wait(BeginChangeMembership(at ?? WaitForLeader(), new MembershipChange.Replace(members)));
    }

    /// <summary>Asks for a membership change; the answer arrives as time advances.</summary>
    /// <param name="at">The member to ask; only a leader can do it.</param>
    /// <param name="change">The change.</param>
    public ClusterCall<MembershipAnswer> BeginChangeMembership(NodeId at, MembershipChange change)
    {
        ArgumentNullException.ThrowIfNull(change);
        return Begin<MembershipAnswer>(
            at,
            $"change membership: {Describe(change)}",
            stream => stream.ChangeMembershipAsync(change),
            reason => new MembershipOutcomeUnknown(reason),
            _ => { });
    }

    /// <summary>Makes the leader transfer leadership, and advances time until that has succeeded or failed.</summary>
    /// <param name="target">The member that is to lead; none for the most up-to-date one.</param>
    /// <param name="at">The member to ask; null for the leader, which is waited for.</param>
    public TransferAnswer TransferLeadership(NodeId target = default, NodeId? at = null) => Wait(BeginTransferLeadership(at ?? WaitForLeader(), target));

    /// <summary>Asks a leader to transfer leadership; the answer arrives as time advances.</summary>
    /// <param name="at">The leader.</param>
    /// <param name="target">The member that is to lead; none for the most up-to-date one.</param>
    public ClusterCall<TransferAnswer> BeginTransferLeadership(NodeId at, NodeId target = default) => Begin<TransferAnswer>(
        at,
        $"transfer leadership to {target}",
        stream => stream.TransferLeadershipAsync(target),
        reason => new LeadershipNotTransferred(TransferOutcome.TimedOut, reason, NodeId.None, null),
        _ => { });

    /// <summary>Makes a leader step down; does nothing at other members.</summary>
    /// <param name="member">The member.</param>
    public void StepDown(NodeId member) => Wait(BeginStepDown(member));

    /// <summary>Puts a member into read-only mode, see <see cref="RaftStream.EnterReadOnlyModeAsync"/>. A crash ends it.</summary>
    /// <param name="member">The member.</param>
    public void EnterReadOnlyMode(NodeId member) => Wait(BeginOrder(member, "enter read-only mode", stream => stream.EnterReadOnlyModeAsync()));

    /// <summary>Ends the read-only mode of a member.</summary>
    /// <param name="member">The member.</param>
    public void LeaveReadOnlyMode(NodeId member) => Wait(BeginOrder(member, "leave read-only mode", stream => stream.LeaveReadOnlyModeAsync()));

    /// <summary>Changes settings of a member while it runs (<see cref="RaftStream.TuneAsync"/>).</summary>
    /// <param name="member">The member.</param>
    /// <param name="tuning">What to change.</param>
    public void Tune(NodeId member, RaftTuning tuning) => Wait(BeginOrder(member, "change settings", stream => stream.TuneAsync(tuning)));

    /// <summary>Makes a member start an election now.</summary>
    /// <param name="member">The member.</param>
    public void TriggerElection(NodeId member) => Wait(BeginTriggerElection(member));

    /// <summary>Makes a member take a snapshot of its state machine, and advances time until that is on disk.</summary>
    /// <param name="member">The member.</param>
    public SnapshotAnswer TakeSnapshot(NodeId member) => Wait(BeginTakeSnapshot(member));

    /// <summary>Makes a member take a snapshot of its state machine; the answer arrives as time advances.</summary>
    /// <param name="member">The member.</param>
    public ClusterCall<SnapshotAnswer> BeginTakeSnapshot(NodeId member) =>
        Begin<SnapshotAnswer>(member, "take a snapshot", stream => stream.TakeSnapshotAsync(), reason => new SnapshotFailed(reason), _ => { });

    /// <summary>
    /// Stops a member gracefully, as an operator would: it finishes its open requests, gives up leadership, runs
    /// <see cref="IStateMachine.OnShutdown"/>, and then its process ends. <see cref="Restart"/> starts it again.
    /// </summary>
    /// <param name="member">The member.</param>
    public void Stop(NodeId member)
    {
        Wait(BeginStop(member));
        RunUntil(() => !MemberOf(member).IsRunning, what: $"the end of member {member}");
    }

    /// <summary>Begins to stop a member; its process ends as time advances, once everything is written.</summary>
    /// <param name="member">The member.</param>
    public ClusterCall<string> BeginStop(NodeId member)
    {
        LocalMember stopped = MemberOf(member);
        if (stopped is not { Run: { Streams: { } streams } run, Paused: false })
        {
            throw Error($"member {member} is not running, or is paused");
        }

        TaskCompletionSource done = new(TaskCreationOptions.RunContinuationsAsynchronously);
        return Begin<string>(
            member,
            "stop",
            _ =>
            {
                streams.Supervisor.Tell(new RemoveStream(Stream, done), Akka.Actor.ActorRefs.NoSender);
                return done.Task;
            },
            _ => "stopped",
            reason => reason,
            _ => Timeline.Add(run, TimeSpan.Zero, EndWhenWritten));

        void EndWhenWritten()
        {
            if (stopped.Store.Pending > 0)
            {
                Timeline.Add(run, TimeSpan.FromMilliseconds(1), EndWhenWritten);
                return;
            }

            Note(member, "process ends");
            End(stopped);
        }
    }

    /// <summary>Asks a member to campaign; the answer arrives as time advances.</summary>
    /// <param name="member">The member.</param>
    public ClusterCall<string> BeginTriggerElection(NodeId member) => BeginOrder(member, "campaign", stream => stream.TriggerElectionAsync());

    /// <summary>Asks a leader to step down; the answer arrives as time advances.</summary>
    /// <param name="member">The member.</param>
    public ClusterCall<string> BeginStepDown(NodeId member) => BeginOrder(member, "step down", stream => stream.StepDownAsync());

    /// <summary>A node as a member of the stream, for <see cref="MembershipChange"/>.</summary>
    /// <param name="node">The node.</param>
    /// <param name="kind">Its kind.</param>
    public Member AsMember(NodeId node, MemberKind kind = MemberKind.Voter) => NewMember(node) with { Kind = kind };

    internal bool HasFailed(NodeId member) => WhyFailed(member) is not null;

    internal string? WhyFailed(NodeId member) => MemberOf(member).Failure;

    /// <summary>Nobody takes a disk away under a running process.</summary>
    private LocalMember WithoutProcess(NodeId id)
    {
        LocalMember member = MemberOf(id);
        if (member.IsRunning)
        {
            Crash(id);
        }

        return member;
    }

    private ClusterCall<string> BeginOrder(NodeId member, string what, Func<RaftStream, Task> send) => Begin<string>(member, what, send, _ => "done", reason => reason, _ => { });

    private static string Describe(MembershipChange change) => change switch
    {
        MembershipChange.Add add => $"add {add.Member.Id} as {add.Member.Kind}",
        MembershipChange.Remove remove => $"remove {remove.Id}",
        MembershipChange.ChangeKind kind => $"{kind.Id} becomes {kind.Kind}",
        MembershipChange.Replace replace => $"replace by {string.Join(',', replace.Members.Select(m => $"{m.Id} {m.Kind}"))}",
        _ => change.ToString(),
    };
}
