using System.Text;
using RaftActors.TestKit;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Host.Balance;

/// <summary>The balancer, with its actors, costs clients no failed write and no stall, whatever state its target is in.</summary>
public sealed class BalancingSpec
{
    private const int Streams = 12;

    public enum Target
    {
        Healthy,
        Replaying,
        StateMachineStopped,
        SlowDisk,
    }

    [Theory]
    [InlineData(Target.Healthy)]
    [InlineData(Target.Replaying)]
    [InlineData(Target.StateMachineStopped)]
    [InlineData(Target.SlowDisk)]
    public void Clients_do_not_notice_balancing(Target state)
    {
        using VirtualCluster cluster = new();
        VirtualNode crowded = cluster.Leader();
        VirtualNode target = cluster.Nodes.First(n => n != crowded);
        Dictionary<NodeId, RaftStream[]> streams = cluster.Nodes.ToDictionary(
            n => n.Id,
            n => (RaftStream[])[n.Stream, .. Enumerable.Range(1, Streams - 1).Select(i => n.AddStream(new StreamId(100 + (uint)i)))]);
        for (int i = 0; i < Streams; i++)
        {
            NodeId leader = cluster.Until(() => cluster.Wait(streams[crowded.Id][i].GetStatusAsync()), s => s.IsReady).Leader;
            Assert.IsType<LeadershipTransferred>(cluster.Wait(streams[leader][i].TransferLeadershipAsync(crowded.Id)));
        }

        Spoil(cluster, target, state);

        // The first stream is the first that the balancer gives to the target. Clients come in at the leader and at a follower.
        RaftStream[] entrances = [.. cluster.Nodes.Where(n => n != target).Select(n => n.Stream)];
        for (TimeSpan end = cluster.Local.Now + TimeSpan.FromSeconds(22); cluster.Local.Now < end;)
        {
            TimeSpan sent = cluster.Local.Now;
            ProposalAnswer[] answers = cluster.WaitAll(entrances.Select(s => s.ProposeAsync(Encoding.UTF8.GetBytes("write"))));
            Assert.All(answers, answer => Assert.IsType<ProposalCommitted>(answer));
            Assert.InRange(cluster.Local.Now - sent, TimeSpan.Zero, TimeSpan.FromMilliseconds(150));

            // Busy from the time at which the balancer may first move a leader.
            cluster.Advance(TimeSpan.FromMilliseconds(cluster.Local.Now < end - TimeSpan.FromSeconds(8) ? 200 : 5));
        }

        NodeId[] leaders = [.. streams[crowded.Id].Select(s => cluster.Wait(s.GetStatusAsync()).Leader)];
        Assert.InRange(leaders.Count(l => l == crowded.Id), Streams / 3, Streams - 3);
        Assert.Equal(state == Target.Healthy, leaders[0] == target.Id);
    }

    private static void Spoil(VirtualCluster cluster, VirtualNode target, Target state)
    {
        switch (state)
        {
            case Target.Replaying:
                target.BlockStateMachine();
                break;
            case Target.StateMachineStopped:
                target.Machine.FailOn = "write";
                break;
            case Target.SlowDisk:
                cluster.Local.DelayJournal(target.Id, TimeSpan.FromMilliseconds(400));
                break;
        }
    }
}
