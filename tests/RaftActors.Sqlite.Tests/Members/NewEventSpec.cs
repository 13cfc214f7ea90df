using Dapper;
using RaftActors.TestKit;

namespace RaftActors.Sqlite.Tests.Members;

/// <summary>A state on disk replays nothing, so its store has to keep the events of a deployment that is not finalized.</summary>
public sealed class NewEventSpec
{
    [Fact]
    public void New_event_and_command_with_a_new_property_must_get_through_a_deployment_with_a_node_down()
    {
        bool isDeployed = false;
        using LocalCluster cluster = new(3, () => isDeployed ? new New.Gate() : new Old.Gate(), seed: 1);
        cluster.Propose(cluster.WaitForLeader(), new Old.Enter(0));
        cluster.Advance(TimeSpan.FromSeconds(1));
        NodeId[] members = [.. cluster.Members];
        cluster.Crash(members[2]);
        isDeployed = true;
        Restart(members[..2]);

        for (int i = 1; i <= 30; i++)
        {
            cluster.Propose(members[i % 2], new New.Enter(i, By: "ann"));
        }

        cluster.Advance(TimeSpan.FromSeconds(1));
        Restart(members[..2]);
        cluster.Restart(members[2]);
        cluster.Advance(TimeSpan.FromSeconds(15));
        cluster.Propose(members[2], new New.Enter(31, By: "ann"));
        cluster.AssertAllAppliedEqual();

        IRaftEvent[] expected = [.. Enumerable.Range(1, 31).Select(i => new New.Entered(i, i == 31 ? "ann" : null))];
        Assert.All(members, member => Assert.Equal(expected, cluster.Events(member)));

        void Restart(NodeId[] some)
        {
            Array.ForEach(some, member => cluster.Crash(member));
            Array.ForEach(some, cluster.Restart);
            cluster.Advance(TimeSpan.FromSeconds(6));
        }
    }

    private abstract class Visits : SqliteStateMachine
    {
        public override void OnVersionRaised(int previous, int current) =>
            Connection.Execute("CREATE TABLE visits (id INTEGER PRIMARY KEY)");
    }

    private static class Old
    {
        public sealed record Enter(int Id);

        public sealed class Gate : Visits, IStateMachine<Enter>, IApply<Enter>
        {
            public void Apply(Enter command) => Connection.Execute("INSERT INTO visits VALUES (@Id)", new { command.Id });
        }
    }

    private static class New
    {
        public sealed record Enter(int Id, [AddedLater] string? By = null);

        public sealed record Entered(int Id, string? By) : IRaftEvent;

        public sealed class Gate : Visits, IStateMachine<Enter>, ITimedApply<Enter>
        {
            public void Apply(Enter command, IApplyContext context)
            {
                Connection.Execute("INSERT INTO visits VALUES (@Id)", new { command.Id });
                context.Emit(new Entered(command.Id, command.By));
            }
        }
    }
}
