using Akka.Configuration;
using RaftActors.Configuration;
using RaftActors.Internal.Members.Node.Compaction;
using RaftActors.Protocol;

namespace RaftActors.TestKit.Tests.Local;

/// <summary>When snapshots are due as a state grows.</summary>
[Trait("Tier", "Quick")]
public sealed class SnapshotSpacingSpec
{
    private const int EntryBytes = 100;

    [Fact]
    public void Small_state_must_be_saved_at_the_default_number_of_entries()
    {
        StreamSettings defaults = Settings("");
        Assert.Equal(defaults.SnapshotEveryEntries, EntriesUntilDue(defaults, stateBytes: 1000, rank: 0));
        Assert.Equal((100_000, 256L << 20), (defaults.SnapshotEveryEntries, defaults.SnapshotEveryBytes));
    }

    [Theory]
    [InlineData(60L << 20)]
    [InlineData(2L << 30)]
    public void Large_state_must_wait_for_a_log_of_about_half_its_size_and_each_member_for_another(long stateBytes)
    {
        long[] entries = [.. Enumerable.Range(0, 3).Select(member => EntriesUntilDue(Settings(""), stateBytes, member / 3.0))];

        Assert.All(entries, count => Assert.InRange(count * EntryBytes / (double)stateBytes, 0.35, 0.61));
        Assert.All(entries.Zip(entries.Skip(1)), pair => Assert.InRange(pair.Second / (double)pair.First, 0.7, 0.85));
    }

    [Theory]
    [InlineData("snapshot-every-entries = 5000", 5000)]
    [InlineData("snapshot-every-bytes = 1000000", 10_000)]
    [InlineData("snapshot-every-entries = 100000", 100_000)]
    [InlineData("snapshot-every-bytes = 256MiB", 100_000)]
    public void Threshold_that_was_set_must_hold_for_any_size(string setting, long expected) =>
        Assert.Equal(expected, EntriesUntilDue(Settings(setting), stateBytes: 2L << 30, rank: 0.5));

    [Fact]
    public void Stream_without_snapshots_must_warn_once_when_its_log_is_large()
    {
        using LocalCluster cluster = new(1, () => new WithoutSnapshots(), seed: 1);
        NodeId leader = cluster.WaitForLeader();
        IEnumerable<string> warnings = cluster.Trace.Lines.Where(line => line.Contains("has no snapshots", StringComparison.Ordinal));
        byte[] command = new byte[2 << 20];
        for (int mebibytes = 0; mebibytes < 72; mebibytes += 2)
        {
            Assert.True(mebibytes > 60 || !warnings.Any());
            cluster.Propose<int>(leader, command);
        }

        Assert.Contains("Implement ISnapshotOf<TState>", Assert.Single(warnings), StringComparison.Ordinal);
    }

    private static StreamSettings Settings(string overrides) =>
        new RaftSettings(ConfigurationFactory.ParseString($"raft-actors.stream-defaults {{ {overrides} }}")).StreamDefaults;

    private static long EntriesUntilDue(StreamSettings settings, long stateBytes, double rank)
    {
        long entries = 1000;
        while (!SnapshotThresholds.IsDue(settings, entries, entries * EntryBytes, stateBytes, draw: 0, rank))
        {
            entries += 1000;
        }

        return entries;
    }

    private sealed class WithoutSnapshots : IStateMachine<byte[], int>
    {
        public int Apply(byte[] command) => command.Length;
    }
}
