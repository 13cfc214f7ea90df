using RaftActors.Protocol;
using RaftActors.TestKit.Tests.Replicas;

namespace RaftActors.TestKit.Tests.Stores;

/// <summary>A state moves to an engine that needs no schema, and its import throws.</summary>
[Trait("Tier", "Quick")]
public sealed class FailedImportSpec
{
    [Fact]
    public void Stream_must_serve_on_in_memory_although_the_class_has_no_OnVersionRaised()
    {
        Func<object> build = () => new RegisterInMemory();
        using LocalCluster cluster = Clusters.Start(seed: 1, _ => build());
        cluster.Propose(cluster.Serving(), new Enter(7));

        build = () => new WithoutSchema();
        cluster.Redeploy(cluster.Members);

        cluster.UntilAll(status => status is { Health: StreamHealth.Degraded, IsRollbackPossible: true, EffectiveVersion: 0 }
            && status.HealthReason!.Contains("cannot be imported", StringComparison.Ordinal));
        build = () => new RegisterInMemory();
        cluster.Redeploy(cluster.Members);
        Assert.Equal(3, cluster.Propose(cluster.Serving(), new Enter(8)));
    }

    internal sealed class WithoutSchema : IStateMachine<IRegisterCommand>, IMovedFrom<RegisterInMemory>,
        IApply<Enter, int>, ITimedApply<EnterTwice, int>, IAnswer<Entered, long[]>
    {
        public int StateMachineVersion => 1;

        public IStateStore OpenStore(string directory) => new ListStore(directory, new StoreDisk());

        public void Import(RegisterInMemory machine) => throw new InvalidOperationException("7 cannot be imported");

        public int Apply(Enter command) => 0;

        public int Apply(EnterTwice command, IApplyContext context) => 0;

        public long[] Answer(Entered query) => [];
    }
}
