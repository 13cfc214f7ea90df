using System.Collections.Immutable;
using Akka.Configuration;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Members.Snapshots;

/// <summary>Snapshots in the files of Akka's own snapshot store: failed, damaged, and sent over real sockets.</summary>
[Trait("Tier", "Quick")]
public sealed class SnapshotStoreSpec : IDisposable
{
    private readonly string _folder = Path.Combine(Path.GetTempPath(), $"raft-snapshots-{Guid.NewGuid():N}");

    [Fact]
    public async Task Failed_save_must_keep_the_log_and_the_stream()
    {
        (StreamId stream, ImmutableArray<Member> members) = Single();
        await using (TestNode node = await StartSingle(stream, members))
        {
            await WriteMany(node, 0, 10);
            node.Machine.SaveGate = Task.FromException(new IOException("no space"));
            SnapshotFailed failed = Assert.IsType<SnapshotFailed>(await node.Stream.TakeSnapshotAsync());
            Assert.Contains("no space", failed.Reason, StringComparison.Ordinal);
            await WriteMany(node, 10, 10);
            Assert.Equal(LogIndex.Zero, (await node.Stream.GetStatusAsync()).SnapshotIndex);
        }

        await using TestNode without = await StartSingle(
            stream, members, store: "raft-actors.journal.snapshot-plugin = akka.persistence.no-snapshot-store");
        await without.Until(s => s.IsReady && s.AppliedIndex == s.LastEntry.Index);
        Assert.Equal(20, without.Machine.Applied.Count);
        Assert.IsType<SnapshotFailed>(await without.Stream.TakeSnapshotAsync());
        await without.Write("goes on");
    }

    [Fact]
    public async Task Damaged_snapshot_must_be_noticed_and_an_older_one_used_if_the_log_reaches_back_to_it()
    {
        (StreamId stream, ImmutableArray<Member> members) = Single();
        await using (TestNode node = await StartSingle(stream, members, "snapshot-reserved-entries = 1000"))
        {
            await WriteMany(node, 0, 30);
            Assert.IsType<SnapshotCompleted>(await node.Stream.TakeSnapshotAsync());
            await WriteMany(node, 30, 30);
            Assert.IsType<SnapshotCompleted>(await node.Stream.TakeSnapshotAsync());
        }

        DamageNewest();
        await using (TestNode node = await StartSingle(stream, members, "snapshot-reserved-entries = 1000"))
        {
            await node.Until(s => s.IsReady && s.AppliedIndex == s.LastEntry.Index);
            Assert.Equal(60, node.Machine.Applied.Count);
            Assert.Contains("load", node.Machine.Calls);
        }
    }

    [Fact]
    public async Task Damaged_snapshot_without_another_must_stop_the_start_with_the_reason()
    {
        (StreamId stream, ImmutableArray<Member> members) = Single();
        await using (TestNode node = await StartSingle(stream, members))
        {
            await WriteMany(node, 0, 30);
            Assert.IsType<SnapshotCompleted>(await node.Stream.TakeSnapshotAsync());
        }

        DamageNewest();
        StreamStartException refused = await Assert.ThrowsAsync<StreamStartException>(() => StartSingle(stream, members));
        Assert.Contains("snapshot", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Member_that_lags_too_far_must_get_the_snapshot_over_remoting()
    {
        await using TestCluster cluster = await TestCluster.StartRemotingAsync(
            Store(), Settings("snapshot-every-entries = 20, snapshot-reserved-entries = 5, snapshot-block-bytes = 1KiB"));
        TestNode leader = await cluster.Leader();
        await WriteMany(leader, 0, 10);
        NodeId late = (await cluster.Follower()).Stream.NodeId;
        await cluster.Stop(late);
        leader = await cluster.Leader();
        for (int i = 10; i < 610; i += 10)
        {
            // Small batches: a log is cut between batches only.
            await WriteMany(leader, i, 10);
        }

        await leader.Until(s => s.SnapshotIndex.Value > 500);

        TestNode back = await cluster.Start(late);
        await cluster.Converged();
        Assert.Equal(610, back.Machine.Applied.Count);
        Assert.Equal(leader.Machine.Applied, back.Machine.Applied);
        Assert.Contains("load", back.Machine.Calls);
        Assert.True((await back.Stream.GetStatusAsync()).SnapshotIndex.Value > 500);

        // What was installed must carry the next start too.
        await WriteMany(leader, 610, 10);
        await cluster.Stop(late);
        back = await cluster.Start(late);
        await cluster.Converged();
        Assert.Equal(leader.Machine.Applied, back.Machine.Applied);
    }

    public void Dispose() => TemporaryFolder.Delete(_folder);

    private static (StreamId Stream, ImmutableArray<Member> Members) Single() =>
        (TestConfig.NewStream(), [new Member(new NodeId(1), MemberKind.Voter, "127.0.0.1:1")]);

    private static Config Settings(string settings) =>
        ConfigurationFactory.ParseString(string.Join('\n', settings.Split(", ")))
            .WithFallback(ConfigurationFactory.ParseString("snapshot-reserved-entries = 0"));

    private static async Task WriteMany(TestNode node, int first, int count) =>
        Assert.All(
            await Task.WhenAll(Enumerable.Range(first, count).Select(i => node.Propose($"w{i}"))),
            a => Assert.IsType<ProposalCommitted>(a));

    private Config Store() =>
        ConfigurationFactory.ParseString($"akka.persistence.snapshot-store.local.dir = {TestHocon.Quote(_folder)}");

    private Task<TestNode> StartSingle(
        StreamId stream, ImmutableArray<Member> members, string settings = "snapshot-reserved-entries = 0", string store = "") =>
        TestNode.StartAsync(
            stream,
            new NodeId(1),
            members,
            ConfigurationFactory.ParseString(store)
                .WithFallback(Store())
                .WithFallback(TestConfig.InMemoryNetwork($"net-{stream}", "127.0.0.1:1")),
            Settings(settings));

    private void DamageNewest()
    {
        // By number, and of those the first block, not the header.
        FileInfo file = new DirectoryInfo(_folder).GetFiles()
            .OrderByDescending(f => long.Parse(f.Name.Split('-')[^2], System.Globalization.CultureInfo.InvariantCulture) >> 20)
            .ThenByDescending(f => f.Length)
            .First();
        byte[] bytes = File.ReadAllBytes(file.FullName);
        bytes[bytes.Length / 2] ^= 0x10;
        File.WriteAllBytes(file.FullName, bytes);
    }
}
