using RaftActors.Hosting;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.Members;

/// <summary>Hosts with one <see cref="Ledger"/>, whose log keeps almost nothing behind a snapshot.</summary>
internal sealed class LedgerCluster : HostCluster
{
    public LedgerCluster(int founders)
        : base(founders, streams: akka => akka.WithRaftStream<Ledger>("ledger")) =>
        Settings = "raft-actors.stream-defaults { snapshot-reserved-entries = 1, snapshot-retry-interval = 200ms }";

    public static async Task<LedgerCluster> StartedAsync(int founders)
    {
        LedgerCluster cluster = new(founders);
        await cluster.StartAllAsync();
        await cluster.ElectAsync();
        return cluster;
    }

    public RaftStream Member(int node) => System(node).GetRaftStream("ledger");

    public RaftStream<ILedgerCommand> Ledger(int node) => System(node).GetRaftStream<ILedgerCommand>("ledger");

    public async Task<int> LeaderAsync() => (int)(await Elections.LeaderAsync([.. Running.Select(Member)])).NodeId.Value;

    public string StoreOf(int node) => Path.Combine(Directory.GetDirectories(Path.Combine(DataOf(node), "state")).Single(), "store");

    /// <summary>The size of the snapshot store, without its folders.</summary>
    public long SnapshotBytesOf(int node) => new DirectoryInfo(Path.Combine(DataOf(node), "snapshots")) is { Exists: true } folder
        ? folder.EnumerateFiles("*.snap", SearchOption.AllDirectories).Sum(file => file.Exists ? file.Length : 0)
        : 0;

    public async Task BookAsync(int node, int times)
    {
        for (int i = 0; i < times; i++)
        {
            await Ledger(node).WriteAsync<ILedgerCommand, object?>(new Book("a", 1));
        }
    }

    public Task<long> TotalAsync(int node) => Elections.RetryAsync(() => Ledger(node).QueryAsync(new Total()));

    /// <summary>Afterwards, no running member's log starts at the first entry.</summary>
    public async Task CompactAsync()
    {
        await Task.WhenAll(Running.Select(TotalAsync));
        foreach (int node in Running)
        {
            Assert.IsType<SnapshotCompleted>(await Member(node).TakeSnapshotAsync());
        }
    }
}
