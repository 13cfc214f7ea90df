using RaftActors.Tests.Shared;
using Xunit;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace RaftActors.Protocol.Tests.Simulation;

/// <summary>
/// Whole clusters under every fault there is. A failure prints its seed and the end of its trace; RAFT_SEED runs one seed
/// alone, RAFT_SEEDS another number of them.
/// </summary>
public sealed class SimulationSpec(ITestOutputHelper output)
{
    private const int FreshSeeds = 200;
    private const int TraceLines = 150;

    [Fact]
    public void A_cluster_keeps_its_promises_under_faults_and_recovers_when_they_end() => RunAllFaults(seeds: 150);

    [Fact]
    [Trait("Tier", "Extended")]
    public void A_cluster_keeps_its_promises_for_thousands_of_seeds() => RunAllFaults(seeds: 5000);

    [Theory]
    [InlineData("calm")]
    [InlineData("network")]
    [InlineData("storage")]
    [InlineData("time")]
    [InlineData("crashes")]
    [InlineData("operators")]
    [InlineData("sessions")]
    [InlineData("quorums")]
    [InlineData("disasters")]
    [InlineData("losses")]
    [InlineData("healing")]
    [InlineData("leases")]
    [InlineData("consensus")]
    [InlineData("ahead")]
    [InlineData("strangers")]
    [InlineData("edits")]
    [InlineData("unfit")]
    [InlineData("defaults")]
    [InlineData("restores")]
    [InlineData("features")]
    [InlineData("mistakes")]
    public void A_cluster_keeps_its_promises_in_every_kind_of_bad_world(string faults) =>
        Run((ulong)TestSeed.Or(1), (ulong)TestSeed.CountOr(40), faults);

    /// <summary>Each of these found a defect once.</summary>
    [Theory]
    [InlineData(1797575062165, "all")]
    [InlineData(597899200921, "all")]
    [InlineData(7713501, "all")]
    [InlineData(202612267246, "all")]
    [InlineData(202612284598, "all")]
    [InlineData(202612297051, "all")]
    [InlineData(202612328947, "all")]
    [InlineData(202612329312, "all")]
    [InlineData(468, "features")]
    [InlineData(1184, "features")]
    [InlineData(7627, "features")]
    [InlineData(152, "mistakes")]
    public void Seeds_that_failed_stay_good(ulong seed, string faults) => Run(seed, 1, faults);

    [Fact]
    public void A_single_voter_runs_the_features_too() => Assert.All(
        Enumerable.Range(20, 20), seed => Assert.Null(Simulator.Run(SimulationSchedule.Of((ulong)seed, "features", voters: 1)).Failure));

    [Fact]
    public void Runs_with_features_reach_every_feature()
    {
        IEnumerable<string> seen = Enumerable.Range(1, 60)
            .SelectMany(seed => Simulator.Run(SimulationSchedule.Of((ulong)seed, "features")).Cluster.Features!.Seen.Keys);

        Assert.Subset(
            seen.ToHashSet(),
            new HashSet<string>
            {
                "timers", "Obsolete", "KeyInUse", "Overloaded", "holds", "dropped events", "divergences", "rebuilds Done", "skips Done",
                "migrations", "migrations failed",
            });
    }

    [Fact]
    public void Runs_with_mistakes_reach_every_outcome() => Assert.Subset(
        Enumerable.Range(1, 20)
            .SelectMany(seed => Simulator.Run(SimulationSchedule.Of((ulong)seed, "mistakes")).Cluster.Features!.Seen.Keys).ToHashSet(),
        new HashSet<string>
        {
            "resumed", "stopped: another member has applied it", "stopped: it may have been acknowledged", "answers withheld",
        });

    [Fact]
    public void Sessions_are_used_in_earnest()
    {
        long[] decisions = new long[5];
        for (ulong seed = 1; seed <= 20; seed++)
        {
            SimulationResult result = Simulator.Run(SimulationSchedule.Of(seed, "sessions"));
            Assert.Null(result.Failure);
            decisions = [.. decisions.Zip(result.Cluster.SessionDecisions, (a, b) => a + b)];
        }

        output.WriteLine(string.Join(", ", decisions.Select((count, at) => $"{(SessionDecision)at} {count}")));
        Assert.All(decisions, count => Assert.True(count > 200));
    }

    /// <summary>A leader that applied what its disk did not have loses that in a crash, in many of the runs in which it may.</summary>
    [Fact]
    public void Leaders_that_are_ahead_of_their_disks_crash()
    {
        int ahead = 0;
        for (ulong seed = 1; seed <= 60; seed++)
        {
            SimulationSchedule schedule = SimulationSchedule.Of(seed, "ahead");
            SimulationResult result = Simulator.Run(schedule);
            Assert.True(result.Failure is null, $"seed {seed} of ahead: {result.Failure?.Message}");
            ahead += result.Cluster.Members.Sum(m => m.CrashesAhead);
        }

        output.WriteLine($"{ahead} crashes of members that were ahead of their disks");
        Assert.True(ahead >= 20, $"only {ahead} members crashed ahead of their disks");
    }

    /// <summary>A member whose journal is damaged does not start; the stream goes on without it, and it comes back with an empty disk.</summary>
    [Fact]
    public void Disks_of_a_minority_may_rot()
    {
        int rotten = 0;
        int filled = 0;
        for (ulong seed = 1; seed <= 40; seed++)
        {
            SimulationResult result = Simulator.Run(SimulationSchedule.Of(seed, "storage"));
            Assert.True(result.Failure is null, $"seed {seed} of storage: {result.Failure?.Message}");
            rotten += result.Rotten;
            filled += result.Cluster.Members.Sum(m => m.FilledBySnapshots);
        }

        output.WriteLine($"{rotten} disks rotted, {filled} snapshots filled their disk");
        Assert.True(rotten >= 8, $"only {rotten} disks rotted");
        Assert.True(filled >= 5, $"only {filled} snapshots filled their disk");
    }

    /// <summary>Members of another cluster with the same ids speak to members of this one, and old copies of disks are put back.</summary>
    [Fact]
    public void Strangers_speak_and_old_disks_come_back()
    {
        int strangers = 0;
        int restored = 0;
        for (ulong seed = 1; seed <= 30; seed++)
        {
            SimulationResult other = Simulator.Run(SimulationSchedule.Of(seed, "strangers"));
            SimulationResult old = Simulator.Run(SimulationSchedule.Of(seed, "restores"));
            Assert.True(other.Failure is null && old.Failure is null, $"seed {seed}: {other.Failure?.Message} {old.Failure?.Message}");
            strangers += other.Strangers;
            restored += old.Restored;
        }

        output.WriteLine($"{strangers} words of strangers, {restored} old disks");
        Assert.True(strangers > 1000 && restored >= 5, $"only {strangers} words of strangers, {restored} old disks");
    }

    [Fact]
    public void A_cluster_keeps_its_promises_for_seeds_that_nobody_has_seen()
    {
        ulong first = (ulong)TestSeed.Fresh();
        output.WriteLine($"seeds from {first} on");
        Run(first, FreshSeeds, "all");
    }

    [Fact]
    public void The_same_seed_gives_the_same_run()
    {
        SimulationTrace one = new();
        SimulationTrace two = new();
        Simulator.Run(SimulationSchedule.Of(42), one);
        Simulator.Run(SimulationSchedule.Of(42), two);
        Assert.Equal(one.Lines(), two.Lines());
    }

    [Fact]
    public void What_ships_has_none_of_the_mutants() =>
        Assert.Null(typeof(RaftCore).Assembly.GetType("RaftActors.Protocol.Mutants"));

    private void RunAllFaults(int seeds)
    {
        ulong count = (ulong)TestSeed.CountOr(TestSeed.IsGiven ? 1 : seeds);
        Counters all = Run((ulong)TestSeed.Or(1), count, "all");
        output.WriteLine($"{count} seeds, {all.Steps} steps, {all.Acknowledged} writes acknowledged, {all.Reads} reads confirmed, {all.Installed} snapshots installed, {all.Changes} memberships changed, {all.Transfers} offices handed over");

        // The simulation itself must not go blind: most of what clients ask for has to succeed.
        if (count >= 100)
        {
            Assert.True(all.Acknowledged > (long)count * 50 && all.Reads > (long)count * 20, "hardly anything was acknowledged");
            Assert.True(all.Installed > (long)count / 10, "hardly any snapshot was installed");
            Assert.True(all.Changes > (long)count
                && all.Transfers > (long)count / 20, "hardly any membership was changed, or leadership handed over");
        }
    }

    private Counters Run(ulong first, ulong count, string faults)
    {
        Counters counters = new();
        long failed = long.MaxValue;
        Parallel.For(0, (long)count, (offset, loop) =>
        {
            SimulationResult result = Simulator.Run(SimulationSchedule.Of(first + (ulong)offset, faults));
            lock (counters)
            {
                if (result.Failure is not null)
                {
                    failed = Math.Min(failed, offset);
                    loop.Stop();
                }

                counters.Count(result.Cluster);
            }
        });
        if (failed < long.MaxValue)
        {
            Tell(SimulationSchedule.Of(first + (ulong)failed, faults));
        }

        return counters;
    }

    private void Tell(SimulationSchedule schedule)
    {
        TestLog.Current.Seed = (int)schedule.Seed;
        FailureReport report = FailureReport.Of(Simulator.Run(schedule));
        foreach (string line in report.Describe().Concat(report.MinimalTrace().TakeLast(TraceLines)))
        {
            output.WriteLine(line);
        }

        SimulationFailure failure = report.Original.Failure!;

        throw new XunitException($"seed {schedule.Seed}: {failure.Invariant}: {failure.Message}", failure.Cause);
    }

    private sealed class Counters
    {
        public long Steps { get; private set; }

        public long Acknowledged { get; private set; }

        public long Reads { get; private set; }

        public long Installed { get; private set; }

        public long Changes { get; private set; }

        public long Transfers { get; private set; }

        public void Count(CoreCluster cluster)
        {
            Steps += cluster.Time.Steps;
            Acknowledged += cluster.Writes.Count(w => w.State == WriteState.Acknowledged);
            Reads += cluster.Reads.Count(r => r.Index is not null);
            Installed += cluster.Members.Sum(m => m.Installed);
            Changes += cluster.Requests.Count(r => r.Answer is Effect.ChangeAccepted);
            Transfers += cluster.Requests.Count(r => r.Answer is Effect.TransferEnded { Outcome: TransferOutcome.HandedOver });
        }
    }
}
