using RaftActors.Protocol;

namespace RaftActors.TestKit.Tests.Replicas;

/// <summary>The factory of a build with a migration returns the same object each time, and the stream has no snapshot.</summary>
[Trait("Tier", "Quick")]
public sealed class MigrationFactorySpec
{
    [Theory]
    [InlineData(true, false)]
    [InlineData(false, false)]
    [InlineData(true, true)]
    [InlineData(false, true)]
    public void Migration_must_work_as_in_earlier_releases_and_its_failure_must_leave_the_rollback_open(bool isTyped, bool throws)
    {
        Func<NodeId, object> build = _ => Create(0);
        using LocalCluster cluster = new(isTyped
            ? new LocalClusterOptions { Seed = 1, TypedStateMachine = member => build(member) }
            : new LocalClusterOptions { Seed = 1, StateMachine = member => (IStateMachine)build(member) });
        Write();
        Dictionary<NodeId, object> only = cluster.Members.ToDictionary(member => member, _ => Create(1));

        build = member => only[member];
        cluster.Redeploy(cluster.Members);

        if (throws)
        {
            StreamStatus stopped = cluster.UntilAny(status => status.Health == StreamHealth.Failed);
            Assert.Contains("returned the same object", stopped.HealthReason, StringComparison.Ordinal);
            build = _ => Create(0);
            cluster.Redeploy(cluster.Members);
        }

        cluster.UntilAll(status => status.Health == StreamHealth.Healthy && status.EffectiveVersion == (throws ? 0 : 1));
        Write();

        object Create(int version) => isTyped ? new Typed(version, throws) : new Bytes(version, throws);

        void Write()
        {
            if (isTyped)
            {
                cluster.Send(new Touch());
            }
            else
            {
                Assert.IsType<ProposalCommitted>(cluster.Propose(cluster.Serving(), "x"));
            }
        }
    }

    internal sealed record Touch;

    internal sealed class Typed(int version, bool throws) : IStateMachine<Touch, long>
    {
        private long _count;

        public int StateMachineVersion => version;

        public void OnVersionRaised(int previous, int current) => _count *= throws ? throw new InvalidDataException("duplicate") : 100;

        public long Apply(Touch command) => ++_count;
    }

    internal sealed class Bytes(int version, bool throws) : IStateMachine
    {
        private long _count;

        public int StateMachineVersion => version;

        public void OnVersionRaised(int previous, int current) => _count *= throws ? throw new InvalidDataException("duplicate") : 100;

        public void Apply(CommittedEntries entries)
        {
            foreach (CommittedEntry entry in entries)
            {
                _count += entry.Data.Length;
            }
        }
    }
}
