using Akka.Actor;
using RaftActors.Administration;
using RaftActors.Tests.Shared;

namespace RaftActors.Tests.Operations.Requests;

/// <summary>Which survivors count in the plan of a forced recovery. Member 1 has no leader; member 2 has the longer log.</summary>
[Trait("Tier", "Quick")]
public sealed class RecoveryPlanSpec
{
    private static readonly StreamId Stream = new(1);
    private static readonly NodeId Shorter = new(1);
    private static readonly NodeId Longer = new(2);

    [Theory]
    [InlineData(StreamHealth.NoLeader, true, 2)]
    [InlineData(StreamHealth.SlowDisk, true, 2)]
    [InlineData(StreamHealth.NeedsUpgrade, true, 1)]
    [InlineData(StreamHealth.Diverged, true, 1)]
    [InlineData(StreamHealth.CatchingUp, true, 1)]
    [InlineData(StreamHealth.Failed, false, 1)]
    [InlineData(StreamHealth.Starting, false, 1)]
    public async Task Log_of_a_survivor_must_count_while_it_takes_part(StreamHealth health, bool isReported, uint furthest)
    {
        await using InProcessCluster cluster = new(1);
        string address = cluster.Address(1);
        StreamMembership membership = new([new(Shorter, MemberKind.Voter, "a:1"), new(Longer, MemberKind.Voter, "b:1")]);
        string Status(NodeId node, StreamHealth health, long last) => StreamStatusJson.Write(new StreamStatus
        {
            Stream = Stream,
            Node = node,
            Health = health,
            Membership = membership,
            LastEntry = new EntryId(new Term(1), new LogIndex(last)),
        });
        AdminReply reply = new(true, [Status(Shorter, StreamHealth.NoLeader, 5), Status(Longer, health, 9)]);
        ActorSystem system = cluster.StartSystem(1);
        system.ActorOf(Props.Create(() => new Answering(reply)), "raft");

        RecoveryPlan plan = await new RaftAdmin(system).PlanRecoveryAsync(
            new Dictionary<NodeId, string> { [Shorter] = address, [Longer] = address }, system.Name, Stream, TimeSpan.FromSeconds(30));

        Assert.Equal(isReported ? [Shorter, Longer] : [Shorter], plan.Reports.Select(report => report.Id));
        Assert.Equal(isReported ? [] : [Longer], plan.Silent.ToArray());
        Assert.Equal(new NodeId(furthest), plan.Furthest);
    }

    private sealed class Answering : ReceiveActor
    {
        public Answering(AdminReply reply) => Receive<AdminRequest>(_ => Sender.Tell(reply));
    }
}
