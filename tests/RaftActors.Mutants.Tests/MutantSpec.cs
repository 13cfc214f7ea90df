using RaftActors.Protocol;
using RaftActors.Protocol.Tests.Simulation;
using Xunit.Abstractions;

namespace RaftActors.Mutants.Tests;

/// <summary>
/// The simulator is worth what it finds: every known way to get the protocol wrong must be caught within 500 seeds, and the
/// same build with nothing switched on must pass. A new mutant: a name in <see cref="Mutant"/>, one branch under RAFT_MUTANTS where
/// the protocol goes wrong.
/// </summary>
public sealed class MutantSpec(ITestOutputHelper output) : IDisposable
{
    private const int Seeds = 500;

    /// <summary>The mutants of the replicated features, and the invariant that has to catch each.</summary>
    private static readonly Dictionary<Mutant, string> OfFeatures = new()
    {
        [Mutant.RequiredVersionIsIgnored] = "CommandsAwaitTheirVersion",
        [Mutant.FinalizationIgnoresSilentNodes] = "VersionsRiseForAll",
        [Mutant.CommandsPassMigration] = "OnlyTriedStatesAreMigrated",
        [Mutant.SkipIgnoresSilentMembers] = "AllMembersSkipAlike",
        [Mutant.LeadersStateIsAlwaysRight] = "OnlyAMajorityJudges",
        [Mutant.LatestClockSetsTheTime] = "TimeFollowsAMajority",
        [Mutant.ReplacedTimerFires] = "TimersFireOnceWhenDue",
        [Mutant.KeysAreNotRestored] = "KeysApplyOnce",
        [Mutant.HoldIsConfirmedBeforeItIsApplied] = "HeldLogIsKept",
        [Mutant.EventsIgnoreReaders] = "HeldEventsAreKept",
        [Mutant.RebuildEndsWithOwnSnapshot] = "RebuildsReplaceTheState",
    };

    /// <summary>The same for commands that throw.</summary>
    private static readonly Dictionary<Mutant, string> OfMistakes = new()
    {
        [Mutant.FailureOfOldEntryIsSkipped] = "AcknowledgedIsNotSkipped",
        [Mutant.BlockedLeaderBreaksItsPromise] = "AcknowledgedIsNotSkipped",
        [Mutant.AnswersBeforeLimitIsCommitted] = "AcknowledgedIsNotSkipped",
        [Mutant.WithheldAnswerIgnoresSkip] = "AcknowledgedIsNotSkipped",
        [Mutant.EntryWithinLimitIsSkipped] = "AcknowledgedIsNotSkipped",
        [Mutant.LiftedLimitStillBinds] = "AcknowledgedIsNotSkipped",
        [Mutant.LimitBindsOtherTerms] = "AcknowledgedIsNotSkipped",
        [Mutant.LeaderJudgesFailureAlone] = "OwnTroubleIsNotSkipped",
        [Mutant.FailureIgnoresVoterThatApplied] = "AppliedIsNotSkipped",
        [Mutant.ResumesBeforeDecisionIsCommitted] = "OnlyTheLogDecides",
        [Mutant.FailureIsCommittedWithoutDecision] = "DecisionComesWithItsEntry",
    };

    public static TheoryData<Mutant> All => [.. Enum.GetValues<Mutant>().Where(m => m != Mutant.None)];

    [Theory]
    [MemberData(nameof(All))]
    public void The_simulator_catches_it_within_500_seeds(Mutant mutant)
    {
        Protocol.Mutants.Active = mutant;
        foreach (ulong seed in SeedsFor(mutant))
        {
            if (Simulator.Run(SimulationSchedule.Of(seed, WorldOf(mutant))).Failure is { } failure
                && failure.Invariant == (InvariantOf(mutant) ?? failure.Invariant))
            {
                output.WriteLine($"{mutant}: seed {seed}, {failure.Invariant}: {failure.Message}");
                return;
            }
        }

        Assert.Fail($"{mutant} survived {Seeds} seeds");
    }

    /// <summary>The invariant that has to catch the mutant, or this class's test if any invariant may.</summary>
    internal static string OracleOf(Mutant mutant) =>
        InvariantOf(mutant) ?? $"{nameof(MutantSpec)}.{nameof(The_simulator_catches_it_within_500_seeds)}";

    private static string? InvariantOf(Mutant mutant) => OfFeatures.GetValueOrDefault(mutant) ?? OfMistakes.GetValueOrDefault(mutant);

    /// <summary>All seeds, but first the one that is known to catch a rare mutant. An outdated hint only costs time.</summary>
    private static IEnumerable<ulong> SeedsFor(Mutant mutant)
    {
        int hint = mutant switch
        {
            Mutant.LeaseIgnoresDrift => 302,
            Mutant.LeaseSurvivesTransfer => 370,
            Mutant.VoteComparesLengthFirst or Mutant.ReadWithoutQuorum => 124,
            Mutant.LostJournalsCount => 66,
            Mutant.HoldIsConfirmedBeforeItIsApplied => 44,
            Mutant.SkipIgnoresSilentMembers => 113,
            Mutant.TransferIgnoresBacklog => 118,
            Mutant.GroupsIgnored => 91,
            Mutant.BlockedLeaderBreaksItsPromise or Mutant.AnswersBeforeLimitIsCommitted or Mutant.WithheldAnswerIgnoresSkip => 15,
            Mutant.LiftedLimitStillBinds or Mutant.LimitBindsOtherTerms => 27,
            _ => 1,
        };
        return Enumerable.Range(1, Seeds).OrderBy(seed => seed != hint).Select(seed => (ulong)seed);
    }

    /// <summary>Most are caught in a world of everything; what happens once in a stream's life needs a world of its own.</summary>
    private static string WorldOf(Mutant mutant) => mutant switch
    {
        Mutant.GenerationsAreMixed => "disasters",
        Mutant.LostJournalsCount => "losses",
        Mutant.HealingForgetsKind or Mutant.FormerDiskIsHealed => "healing",
        Mutant.MemberListCountsAtEveryStart or Mutant.EmptyNodesFoundWithoutAsking or Mutant.JournalOfAnotherNodeIsUsed => "edits",
        Mutant.StreamsAreMixed => "strangers",
        Mutant.LeaseIgnoresDrift or Mutant.LeaseSurvivesTransfer => "leases",
        Mutant.CampaignAfterCrashIgnoresLease or Mutant.VoteAfterCrashIgnoresLease => "firewall",
        Mutant.FullConsensusWithoutQuorum or Mutant.FullConsensusOfQuorum => "consensus",
        Mutant.SnapshotBeforeOwnDisk => "ahead",
        Mutant.StoppedLeaderStepsDownAtOnce or Mutant.SlowLeaderStays or Mutant.TransferIgnoresBacklog
            or Mutant.UnreadableStorageIsOnlyRetried => "unfit",
        _ => OfFeatures.ContainsKey(mutant) ? "features" : OfMistakes.ContainsKey(mutant) ? "mistakes" : "all",
    };

    [Theory]
    [InlineData(Mutant.ReadWithoutQuorum)]
    [InlineData(Mutant.CommitCountsOlderTerms)]
    [InlineData(Mutant.VoteComparesLengthFirst)]
    public void A_failure_shrinks_to_a_small_run_with_a_picture(Mutant mutant)
    {
        Protocol.Mutants.Active = mutant;
        SimulationResult failed = SeedsFor(mutant).Select(seed => Simulator.Run(SimulationSchedule.Of(seed))).First(r => r.Failure is not null);
        FailureReport report = FailureReport.Of(failed);
        foreach (string line in report.Describe().Concat(report.MinimalTrace().TakeLast(60)))
        {
            output.WriteLine(line);
        }

        SimulationResult minimal = report.Minimal;
        Assert.Equal(failed.Failure!.Invariant, minimal.Failure!.Invariant);
        Assert.True(minimal.FaultsLeft <= failed.Faults / 2, "hardly any fault could be left out");
        Assert.True(minimal.RequestsLeft <= failed.Requests / 2, "hardly any request could be left out");
        Assert.EndsWith($"VIOLATION {minimal.Failure.Invariant}: {minimal.Failure.Message}", report.MinimalTrace()[^1], StringComparison.Ordinal);

        string folder = Path.Combine(Path.GetTempPath(), $"raftactors-mutants-{Environment.ProcessId}");
        try
        {
            string html = File.ReadAllText(report.WriteTo(folder));
            Assert.Contains("<svg", html, StringComparison.Ordinal);
            Assert.Contains("class='arrow", html, StringComparison.Ordinal);
            System.Xml.Linq.XElement.Parse(html[html.IndexOf("<svg", StringComparison.Ordinal)..(html.IndexOf("</svg>", StringComparison.Ordinal) + 6)]);
            if (Environment.GetEnvironmentVariable("RAFT_PICTURES") is { Length: > 0 } keep)
            {
                Directory.CreateDirectory(keep);
                File.WriteAllText(Path.Combine(keep, $"{mutant}.html"), html);
            }
        }
        finally
        {
            Directory.Delete(folder, true);
        }
    }

    [Fact]
    public void The_same_build_without_a_mutant_passes()
    {
        for (ulong seed = 1; seed <= 30; seed++)
        {
            Assert.Null(Simulator.Run(SimulationSchedule.Of(seed)).Failure);
            Assert.Null(Simulator.Run(SimulationSchedule.Of(seed, "features")).Failure);
            Assert.Null(Simulator.Run(SimulationSchedule.Of(seed, "firewall")).Failure);
        }
    }

    public void Dispose() => Protocol.Mutants.Active = Mutant.None;
}
