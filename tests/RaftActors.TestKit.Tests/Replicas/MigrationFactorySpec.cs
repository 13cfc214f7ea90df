using RaftActors.Protocol;

namespace RaftActors.TestKit.Tests.Replicas;

/// <summary>The factory of a build with a migration returns the same object each time, and the stream has no snapshot.</summary>
[Trait("Tier", "Quick")]
public sealed class MigrationFactorySpec
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Build_must_stop_at_its_first_node_while_the_others_serve(bool isTyped)
    {
        Func<object> build = () => Create(0);
        using LocalCluster cluster = new(isTyped
            ? new LocalClusterOptions { Seed = 1, TypedStateMachine = _ => build() }
            : new LocalClusterOptions { Seed = 1, StateMachine = _ => (IStateMachine)build() });
        Write();
        (NodeId first, object only) = (cluster.Follower(), Create(1));

        build = () => only;
        cluster.Redeploy(first);

        Assert.Contains("returned the same object", cluster.Until(first, StreamHealth.Failed).HealthReason, StringComparison.Ordinal);
        Write();
        build = () => Create(1);
        cluster.Redeploy(cluster.Members);
        cluster.UntilAll(status => status is { Health: StreamHealth.Healthy, EffectiveVersion: 1 });

        object Create(int version) => isTyped ? new Typed(version) : new Bytes(version);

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

    internal sealed class Typed(int version) : IStateMachine<Touch, long>
    {
        private long _count;

        public int StateMachineVersion => version;

        public void OnVersionRaised(int previous, int current) => _count *= 100;

        public long Apply(Touch command) => ++_count;
    }

    internal sealed class Bytes(int version) : IStateMachine
    {
        private long _count;

        public int StateMachineVersion => version;

        public void OnVersionRaised(int previous, int current) => _count *= 100;

        public void Apply(CommittedEntries entries)
        {
            foreach (CommittedEntry entry in entries)
            {
                _count += entry.Data.Length;
            }
        }
    }
}
