namespace RaftActors.TestKit.Invariants;

/// <summary>The invariants that look at cores and disks alone, not at what clients are told.</summary>
internal static class CoreInvariants
{
    /// <summary>One of each.</summary>
    /// <param name="history">What is committed.</param>
    /// <param name="largestBatch">How many entries, or bytes, one batch may have.</param>
    public static IClusterInvariant[] Create(CommittedHistory history, int largestBatch) =>
    [
        new ElectionSafety(),
        new LeaderAppendOnly(),
        new LogMatching(),
        new LeaderCompleteness(history),
        new StateMachineSafety(),
        new VotesAreDurableAndUnique(),
        new AcknowledgementsAreDurable(),
        new CommitsAreDurableAtAQuorum(),
        new FullConsensusIsKept(),
        new SessionsAreExactlyOnce(),
        new SnapshotsAreOrdered(history),
        new BuffersAreBounded(largestBatch),
        new MembershipChangesAreSafe(),
        new GenerationsDoNotMix(),
    ];
}
