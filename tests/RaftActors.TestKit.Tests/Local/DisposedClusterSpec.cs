using System.Runtime.CompilerServices;

namespace RaftActors.TestKit.Tests.Local;

/// <summary>A test suite may create thousands of clusters in one process.</summary>
[Trait("Tier", "Quick")]
public sealed class DisposedClusterSpec
{
    [Fact]
    public void Disposed_cluster_must_be_garbage_collected()
    {
        WeakReference cluster = RunAndDispose();

        // The tasks that started the members complete on the thread pool, which refers to them until then.
        Assert.True(SpinWait.SpinUntil(IsCollected, TimeSpan.FromSeconds(30)));

        bool IsCollected()
        {
            GC.Collect();
            return !cluster.IsAlive;
        }
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static WeakReference RunAndDispose()
    {
        using LocalCluster cluster = new(3, () => new ListStateMachine(), seed: 1);
        Assert.IsType<ProposalCommitted>(cluster.Propose(cluster.WaitForLeader(), "one"));
        return new WeakReference(cluster);
    }
}
