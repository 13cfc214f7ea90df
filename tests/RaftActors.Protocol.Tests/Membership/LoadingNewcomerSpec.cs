using RaftActors.Protocol.Tests.Driver;
using Xunit;
using static RaftActors.Protocol.Tests.Driver.CoreDriver;

namespace RaftActors.Protocol.Tests.Membership;

/// <summary>A new voter whose state machine takes longer to load a snapshot than <c>catch-up-timeout</c> allows without progress.</summary>
[Trait("Tier", "Quick")]
public sealed class LoadingNewcomerSpec
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_new_voter_that_loads_a_snapshot_stays_for_as_long_as_it_answers(bool answers)
    {
        CoreDriver leader = Leading(Options(Voters(1, 2)) with { ReservedEntries = 0 });
        LogIndex snapshot = new(2);
        leader.ProposeDurably("a");
        leader.Acknowledge(2, 2);
        leader.Step(new RaftInput.Applied(snapshot));
        leader.Step(new RaftInput.SnapshotTaken(leader.Core.DescribeSnapshot(snapshot)!));
        leader.Confirm();
        leader.Step(new RaftInput.ChangeMembership(1, new MembershipChange.Add(new Member(Node(3), MemberKind.Voter, "host:3"))));
        leader.Confirm();
        leader.Acknowledge(2, 3);
        leader.Elapse(RaftTimer.Heartbeat);
        leader.Acknowledge(3, 0);
        Assert.Equal(PeerState.InstallingSnapshot, leader.Core.Peers.Single(peer => peer.Id == Node(3)).State);
        leader.Receive(3, new InstallSnapshotReply(leader.Core.Term, leader.LastTokenTo(3), true, snapshot, 7, 0, Installed: true));
        SayBusy();

        for (TimeSpan end = leader.Now + (2 * leader.Core.Options.CatchUpTimeout); leader.Now < end;)
        {
            leader.Elapse(RaftTimer.Heartbeat);
            leader.Acknowledge(2, 3);
            if (answers)
            {
                SayBusy();
            }
        }

        Assert.Equal(answers, leader.Core.Membership.Find(Node(3)) is not null);

        void SayBusy() => leader.Receive(3, new AppendEntriesReply(leader.Core.Term, leader.LastTokenTo(3), true, snapshot, Busy: true));
    }
}
