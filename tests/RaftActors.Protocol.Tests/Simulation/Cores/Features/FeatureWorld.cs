using RaftActors.Features;
using RaftActors.Features.Comparison;

namespace RaftActors.Protocol.Tests.Simulation.Features;

/// <summary>What outlives the members' restarts in a run with the replicated features, and the invariants that span members.</summary>
internal sealed class FeatureWorld(CoreCluster cluster)
{
    private readonly Dictionary<LogIndex, bool> _isSkipped = [];
    private readonly Dictionary<LogIndex, HashSet<(NodeId Member, ulong Hash)>> _hashes = [];
    private readonly Dictionary<string, LogIndex> _holds = new(StringComparer.Ordinal);

    public static FeatureOptions Options { get; } = new()
    {
        HeartbeatInterval = SimulationProfile.HeartbeatInterval,
        ElectionTimeoutMin = SimulationProfile.ElectionTimeoutMin,
        ElectionTimeoutMax = SimulationProfile.ElectionTimeoutMax,
        LongestSilence = 2 * SimulationProfile.ElectionTimeoutMax,
        StateCheckInterval = TimeSpan.FromMilliseconds(200),
        SnapshotRetryInterval = SimulationProfile.ElectionTimeoutMin,
        SnapshotTimeout = TimeSpan.FromSeconds(1),
        IdempotencyKeyRetention = TimeSpan.FromSeconds(1),
        MaxIdempotencyBytes = 600,
        MaxTimerBytes = 1 << 20,
        MaxEntrySize = 1024,
        MaxBatchEntries = 2,
        MaxBatchBytes = 1024,
        SnapshotReservedEntries = 2,
        SnapshotReservedForReaders = 1 << 30,
    };

    /// <summary>The members that run version 2 from their next start on.</summary>
    public HashSet<NodeId> Upgraded { get; } = [];

    /// <summary>Version 2 has a migration.</summary>
    public bool Migrates { get; set; }

    /// <summary>That migration fails on most states.</summary>
    public bool HasBadData { get; set; }

    /// <summary>The highest applied index at which it has succeeded on any member.</summary>
    public LogIndex MigratedAt { get; set; }

    /// <summary>By how much the dates of some members are wrong.</summary>
    public Dictionary<NodeId, TimeSpan> DateErrors { get; } = [];

    public Dictionary<NodeId, StoredVerdict?> Verdicts { get; } = [];

    /// <summary>The event that the command at each index has emitted.</summary>
    public SortedDictionary<long, ulong> Events { get; } = [];

    /// <summary>A fix is deployed: no command fails on a member that starts from now on.</summary>
    public bool IsFixed { get; set; }

    /// <summary>A bad build is deployed: on a member that starts from now on, every command that can throw does.</summary>
    public bool IsBroken { get; set; }

    public FailureChecks Failures { get; } = new(cluster);

    /// <summary>How often each noteworthy thing has happened, so that tests can tell that runs reach it.</summary>
    public SortedDictionary<string, int> Seen { get; } = new(StringComparer.Ordinal);

    public DateTimeOffset TrueDate => cluster.Date;

    public static void Require(bool holds, string invariant, string what)
    {
        if (!holds)
        {
            throw new InvariantBrokenException(what) { Invariant = invariant };
        }
    }

    public void Count(string what) => Seen[what] = Seen.GetValueOrDefault(what) + 1;

    /// <summary>A member has applied or skipped a command that fails on some.</summary>
    public void OnPassed(NodeId member, LogIndex entry, bool isSkipped) => Require(
        _isSkipped.TryAdd(entry, isSkipped) || _isSkipped[entry] == isSkipped,
        "AllMembersSkipAlike",
        $"member {member} {(isSkipped ? "skips" : "applies")} entry {entry}, and another has not");

    public void OnHashed(NodeId member, LogIndex index, ulong hash)
    {
        _hashes.TryAdd(index, []);
        _hashes[index].Add((member, hash));
    }

    public void OnJudgedDiverged(NodeId member, HashVerdict verdict)
    {
        StreamMembership membership = cluster.InitialMembership;
        bool isOutvoted = _hashes[verdict.Index].Where(other => other.Hash != verdict.Hash && membership.IsVoter(other.Member))
            .CountBy(other => other.Hash).Any(same => same.Value * 2 > membership.Voters.Length);
        Require(isOutvoted, "OnlyAMajorityJudges", $"member {member} is told that it has diverged at {verdict.Index}: {verdict.Hashes}");
    }

    /// <summary>A reader has been told that all members keep the log after this position.</summary>
    public void OnHoldConfirmed(string reader, LogIndex position)
    {
        Count("holds");
        _holds[reader] = position;
        foreach (SimulatedMember member in cluster.Members)
        {
            CheckHolds(member);
        }
    }

    public void OnHoldReleased(string reader) => _holds.Remove(reader);

    public void CheckHolds(SimulatedMember member)
    {
        foreach ((string reader, LogIndex position) in _holds)
        {
            Require(
                member.Replica?.LastCompaction is not var (from, to) || position < from || position >= to,
                "HeldLogIsKept",
                $"member {member.Id} has compacted the log after {position}, which reader {reader} holds");
        }
    }
}
