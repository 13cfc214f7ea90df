using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.Hosting.Tests.Catalog;

/// <summary>A skip needs an answer from every member, so a tenant that has stopped must drop those that cannot give one.</summary>
[Collection(VirtualTime.Name)]
public sealed class StoppedTenantSpec
{
    private int[] _holders = [];
    private RaftStream<Deposit>[] _replicas = [];
    private LogIndex _failed;

    [Theory]
    [InlineData("nodes drain")]
    [InlineData("members remove --all-streams")]
    public async Task It_drops_a_dead_member(string command)
    {
        await using VirtualHosts cluster = await StartAndFailAsync();

        await cluster.StopAsync(_holders[2]);
        Task<(int Code, string Output)> removal = cluster.ToolAsync($"{command} --id {_holders[2]}");

        await SkipAsync();
        Assert.Equal(0, (await removal).Code);
        await cluster.SettledAsync();
        Assert.Equal(1, await cluster.BalanceAsync(1, "a1"));
    }

    [Fact]
    public async Task It_drops_a_member_that_has_lost_its_data_on_a_node_that_is_up()
    {
        await using VirtualHosts cluster = await StartAndFailAsync();

        // The spare node's disk hangs, so the successor cannot catch up and replace that member.
        Machine spare = cluster.MachineOf(Enumerable.Range(1, 4).Except(_holders).Single());
        spare.DiskDelay = TimeSpan.MaxValue;
        NodeId emptied = new((uint)_holders[2]);
        Task drain = cluster.Catalog(_holders[0]).DrainAsync(emptied);
        await Task.Delay(TimeSpan.FromSeconds(1));
        RaftStreams streams = RaftStreams.Get(cluster.System(_holders[2]));
        await streams.StopStreamAsync(_replicas[2].Stream.Id);
        await streams.DeleteDataAsync(_replicas[2].Stream.Id, emptied);

        await Poll.UntilAsync(() => _replicas[0].Stream.GetStatusAsync(), status => !status.Membership.IsVoter(emptied));
        spare.DiskDelay = TimeSpan.Zero;
        await SkipAsync();
        await drain;
        await cluster.SettledAsync();
        Assert.Equal(1, await cluster.BalanceAsync(1, "a1"));
    }

    private async Task<VirtualHosts> StartAndFailAsync()
    {
        // A move does not time out while a hung leader owes the new member a copy of its state.
        const string Settings = "stop-on-exception = on, catch-up-timeout = 1h";
        VirtualHosts cluster = await Accounts.StartVirtualAsync(4, catalog => catalog.Settings = Settings);
        await cluster.FillAsync(1);
        await cluster.SettledAsync();
        _holders = [.. (await cluster.OpenAsync(1, "a1")).Nodes.Select(id => (int)id.Value)];
        _replicas = await Task.WhenAll(_holders.Select(async node => (await cluster.OpenAsync(node, "a1")).Local!));
        await Assert.ThrowsAsync<ProposalFailedException>(() => _replicas[0].ProposeAsync(new Deposit(long.MaxValue)));
        StreamStatus status = await Poll.UntilAsync(() => _replicas[0].Stream.GetStatusAsync(), s => s.Health == StreamHealth.Failed);
        _failed = status.AppliedIndex.Next;
        return cluster;
    }

    private Task<RepairAnswer[]> SkipAsync() => Poll.UntilAsync(
        () => Task.WhenAll(_replicas[..2].Select(replica => replica.Stream.SkipEntryAsync(_failed, confirm: true))),
        answers => answers.Any(answer => answer.Outcome == RepairOutcome.Done));
}
