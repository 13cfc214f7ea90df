using Akka.Hosting;
using RaftActors.Hosting;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.Members;

/// <summary>A class that keeps the state elsewhere than its predecessor must be refused, and must leave that state intact.</summary>
[Trait("Tier", "Quick")]
public sealed class StoreRefusalSpec
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task State_in_memory_must_survive_the_deployment_of_a_class_that_keeps_it_on_disk(bool hasSnapshot)
    {
        bool isOnDisk = false;
        await using HostCluster cluster = new(1, streams: akka => Register(akka, isOnDisk));
        await cluster.StartAsync(1);
        await Ledger(cluster).WriteAsync<ILedgerCommand, object?>(new Book("a", 7));
        if (hasSnapshot)
        {
            Assert.IsType<SnapshotCompleted>(await cluster.System(1).GetRaftStream("ledger").TakeSnapshotAsync());
        }

        await cluster.StopAsync(1);

        isOnDisk = true;
        Assert.Contains("implement IMovedFrom", await WhyNotServingAsync(cluster), StringComparison.Ordinal);

        isOnDisk = false;
        await cluster.StartAsync(1);
        Assert.Equal(7, await Elections.RetryAsync(() => Ledger(cluster).QueryAsync(new Total())));
    }

    [Fact]
    public async Task State_on_disk_must_survive_the_deployment_of_a_class_that_keeps_it_in_memory()
    {
        bool isOnDisk = true;
        await using HostCluster cluster = new(1, streams: akka => Register(akka, isOnDisk))
        {
            Settings = "raft-actors.stream-defaults.snapshot-reserved-entries = 0",
        };
        await cluster.StartAsync(1);
        await Ledger(cluster).WriteAsync<ILedgerCommand, object?>(new Book("a", 7));
        Assert.IsType<SnapshotCompleted>(await cluster.System(1).GetRaftStream("ledger").TakeSnapshotAsync());
        await cluster.StopAsync(1);

        isOnDisk = false;
        Assert.Contains("on disk", await WhyNotServingAsync(cluster), StringComparison.Ordinal);

        isOnDisk = true;
        await cluster.StartAsync(1);
        Assert.Equal(7, await Elections.RetryAsync(() => Ledger(cluster).QueryAsync(new Total())));
    }

    [Fact]
    public async Task Class_that_keeps_its_state_in_both_places_must_be_refused()
    {
        await using HostCluster cluster = new(1, streams: akka => akka.WithRaftStream<LedgerInBoth>("ledger"));
        Assert.Contains("would never be saved", await WhyNotServingAsync(cluster), StringComparison.Ordinal);
    }

    private static void Register(AkkaConfigurationBuilder akka, bool isOnDisk) =>
        _ = isOnDisk ? akka.WithRaftStream<Ledger>("ledger") : akka.WithRaftStream<LedgerInMemory>("ledger");

    private static RaftStream<ILedgerCommand> Ledger(HostCluster cluster) => cluster.System(1).GetRaftStream<ILedgerCommand>("ledger");

    private static async Task<string?> WhyNotServingAsync(HostCluster cluster)
    {
        if (await Record.ExceptionAsync(() => cluster.StartAsync(1)) is { } refusal)
        {
            return refusal.ToString();
        }

        StreamStatus status = await cluster.System(1).GetRaftStream("ledger")
            .UntilAsync(s => s.IsReady || s.Health is StreamHealth.Failed or StreamHealth.NeedsUpgrade);
        await cluster.StopAsync(1);
        return status.HealthReason;
    }

    internal sealed class LedgerInBoth : SqliteStateMachine, IStateMachine<Book>, ISnapshotOf<long>, IApply<Book, long>
    {
        private long _total;

        public override void OnVersionRaised(int previous, int current)
        {
        }

        public long Apply(Book command) => _total += command.Amount;

        public long Save() => _total;

        public void Load(long state) => _total = state;
    }

    internal sealed class LedgerInMemory
        : IStateMachine<ILedgerCommand>, ISnapshotOf<long>, IApply<Book, long>, IApply<BookLater, bool>, IAnswer<Total, long>
    {
        private long _total;

        public long Apply(Book command) => _total += command.Amount;

        public bool Apply(BookLater command) => false;

        public long Answer(Total query) => _total;

        public long Save() => _total;

        public void Load(long state) => _total = state;
    }
}
