namespace RaftActors.Protocol.Tests.Simulation;

/// <summary>Every invariant there is: those of the cores, and those about what the simulated clients are told.</summary>
internal static class AllInvariants
{
    /// <summary>One of each.</summary>
    public static IEnumerable<IClusterInvariant> Create(CoreCluster cluster)
    {
        IClusterInvariant[] ofCores = CoreInvariants.Create(cluster.History, largestBatch: 1000);
        return
        [
            .. ofCores,
            new MembersAgreeInTheEnd(cluster, ofCores.OfType<SessionsAreExactlyOnce>().Single()),
            new AcknowledgedWritesSurvive(cluster),
            new ReadsAreLinearizable(cluster),
            new EveryClientIsAnswered(cluster),
        ];
    }
}
