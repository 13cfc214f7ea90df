using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Health;

[Trait("Tier", "Quick")]
[Collection(VirtualTime.Name)]
public sealed class SlowDiskSpec
{
    [Fact]
    public async Task A_disk_that_keeps_confirming_writes_is_slow_and_one_that_stops_is_hung()
    {
        await using VirtualHosts cluster = new(1, streams: akka => akka.WithRaftStream<Account>("account")) { Timeouts = "" };
        await cluster.StartAllAsync();
        await cluster.ElectAsync();
        RaftStream<Deposit> stream = cluster.Stream(1, "account").Typed<Deposit>(cluster.System(1));

        // Each write waits for the one before it and then for its own sync: 4 s in all, and a hung disk is noticed after 3 s.
        cluster.MachineOf(1).DiskDelay = TimeSpan.FromSeconds(2);
        List<Task<long>> writes = [];
        for (int round = 0; round < 40; round++)
        {
            writes.Add(stream.ProposeAsync(new Deposit(1)));
            await Task.Delay(TimeSpan.FromSeconds(0.25));
            Assert.True((await stream.Stream.GetStatusAsync()).IsReady);
        }

        Assert.Equal(40, (await Task.WhenAll(writes)).Max());

        cluster.MachineOf(1).DiskDelay = TimeSpan.MaxValue;
        Task hung = stream.ProposeAsync(new Deposit(1));
        await Task.Delay(TimeSpan.FromSeconds(3.1));
        Assert.False((await stream.Stream.GetStatusAsync()).IsReady);
        await Assert.ThrowsAsync<ProposalFailedException>(() => hung);
        cluster.MachineOf(1).DiskDelay = TimeSpan.Zero;
    }
}
