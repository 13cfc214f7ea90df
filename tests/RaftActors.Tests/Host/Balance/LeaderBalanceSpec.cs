using Akka.Configuration;
using RaftActors.Configuration;
using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Host.Balance;
using RaftActors.Tests.Support;
using Xunit;

namespace RaftActors.Tests.Host.Balance;

/// <summary>Which streams a node hands over, with three nodes that look in turns.</summary>
[Trait("Tier", "Quick")]
public sealed class LeaderBalanceSpec
{
    private static readonly NodeId[] Nodes = [new(1), new(2), new(3)];

    private TimeSpan _now = TimeSpan.FromMinutes(1);

    [Theory]
    [InlineData(100, 0, 0)]
    [InlineData(0, 0, 1000)]
    [InlineData(62, 38, 0)]
    [InlineData(90, 5, 5)]
    public void Everybody_has_its_share_in_the_end_and_then_nothing_moves(params int[] leads)
    {
        Dictionary<NodeId, StreamLink[]> world = World(leads);
        int moves = MoveUntilNothingDoes(world);
        int share = leads.Sum() / 3;
        Assert.All(LeadsOf(world), count => Assert.InRange(count, share - (share / 10) - 2, share + (share / 10) + 2));
        Assert.InRange(moves, 1, leads.Sum());
    }

    [Fact]
    public void A_node_that_is_away_is_given_nothing()
    {
        Dictionary<NodeId, StreamLink[]> world = World(60, 0, 0);
        MoveUntilNothingDoes(world, away: Nodes[2]);
        Assert.Equal([30, 30, 0], LeadsOf(world));
    }

    [Fact]
    public void Few_streams_stay_where_they_are()
    {
        Assert.Equal(0, MoveUntilNothingDoes(World(LeaderBalance.FewestStreams - 1, 0, 0)));
    }

    [Fact]
    public void Nobody_moves_what_is_to_be_led_by_somebody()
    {
        Assert.Equal(0, MoveUntilNothingDoes(World(d => d with { FirstLeader = Nodes[0] }, "", 30, 0, 0)));
        Assert.Equal(0, MoveUntilNothingDoes(World(d => d, "manual-election = on", 30, 0, 0)));
        Assert.Equal(0, MoveUntilNothingDoes(World(
            d => d with { Members = [.. d.Members.Select(m => m with { Priority = m.Id == Nodes[0] ? 1 : 0 })] }, "", 30, 0, 0)));
    }

    [Fact]
    public void A_log_only_voter_that_leads_until_somebody_else_can_is_no_matter_of_shares()
    {
        Dictionary<NodeId, StreamLink[]> world = World(
            d => d with { Members = [.. d.Members.Select(m => m with { Kind = m.Id == Nodes[0] ? MemberKind.LogOnly : MemberKind.Voter })] }, "", 30, 0, 0);
        _now += LeaderBalance.Settled;
        Assert.Empty(LeaderBalance.Plan(world[Nodes[0]], _now));
    }

    [Fact]
    public void A_leader_that_is_new_stays_for_a_while()
    {
        Dictionary<NodeId, StreamLink[]> world = World(30, 0, 0);
        _now += LeaderBalance.Settled - TimeSpan.FromSeconds(1);
        Hear(world, NodeId.None);
        Assert.Empty(LeaderBalance.Plan(world[Nodes[0]], _now));
        _now += TimeSpan.FromSeconds(1);
        Hear(world, NodeId.None);
        Assert.NotEmpty(LeaderBalance.Plan(world[Nodes[0]], _now));
    }

    private Dictionary<NodeId, StreamLink[]> World(params int[] leads) => World(static d => d, "", leads);

    private Dictionary<NodeId, StreamLink[]> World(Func<StreamDefinition, StreamDefinition> define, string settings, params int[] leads)
    {
        StreamSettings all = new RaftSettings(
            ConfigurationFactory.ParseString($"raft-actors.stream-defaults {{ {settings} }}").WithFallback(RaftSettings.Reference())).StreamDefaults;
        NodeId[] leaders = [.. leads.SelectMany((count, node) => Enumerable.Repeat(Nodes[node], count))];
        return Nodes.ToDictionary(node => node, node => leaders.Select((leader, stream) => LinkOf(node, stream, leader)).ToArray());

        StreamLink LinkOf(NodeId node, int stream, NodeId leader)
        {
            StreamDefinition definition = define(new StreamDefinition
            {
                Id = new StreamId((uint)stream + 1),
                NodeId = node,
                Members = [.. Nodes.Select(n => new Member(n, MemberKind.Voter, $"host-{n}:1"))],
                StateMachine = static () => new RecordingStateMachine(),
            });
            return new StreamLink(definition, all) { Status = { Leader = new KnownLeader(leader, _now, definition.InitialMembership) } };
        }
    }

    private int MoveUntilNothingDoes(Dictionary<NodeId, StreamLink[]> world, NodeId away = default)
    {
        int moves = 0;
        for (int round = 0; round < 200; round++)
        {
            int before = moves;
            _now += LeaderBalance.Settled;
            Hear(world, away);
            foreach (NodeId node in Nodes.Where(n => n != away))
            {
                foreach ((StreamLink stream, NodeId to) in LeaderBalance.Plan(world[node], _now))
                {
                    moves++;
                    foreach (StreamLink member in world.Values.Select(links => links.Single(l => l.Id == stream.Id)))
                    {
                        member.Status.Leader = member.Status.Leader! with { Leader = to, Since = _now };
                    }
                }
            }

            if (moves == before)
            {
                return moves;
            }
        }

        throw new InvalidOperationException($"They are still at it after {moves} moves.");
    }

    private void Hear(Dictionary<NodeId, StreamLink[]> world, NodeId away)
    {
        foreach ((StreamLink link, NodeId peer) in world.Values.SelectMany(links => links).SelectMany(l => Nodes.Where(n => n != away).Select(n => (l, n))))
        {
            link.Status.Peer(peer).HeardAt = _now;
        }
    }

    private static int[] LeadsOf(Dictionary<NodeId, StreamLink[]> world) =>
        [.. Nodes.Select(node => world[node].Count(link => link.Status.Leader!.Leader == node))];
}
