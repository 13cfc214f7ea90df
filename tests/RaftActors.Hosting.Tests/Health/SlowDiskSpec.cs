using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Health;

[Trait("Tier", "Quick")]
[Collection(VirtualTime.Name)]
public sealed class SlowDiskSpec
{
    // Each write waits for the one before it, and then for its own sync. A hung disk is noticed after 3 s, and callers wait for 5 s.
    [Theory]
    [InlineData(2.0, true)]
    [InlineData(2.9, false)]
    [InlineData(4.0, false)]
    public async Task A_member_with_a_slow_disk_stays_ready_if_its_callers_get_answers(double syncSeconds, bool serves)
    {
        await using VirtualHosts cluster = new(1, streams: akka => akka.WithRaftStream<Account>("account")) { Timeouts = "" };
        await cluster.StartAllAsync();
        await cluster.ElectAsync();
        RaftStream<Deposit> stream = cluster.Stream(1, "account").Typed<Deposit>(cluster.System(1));

        cluster.MachineOf(1).DiskDelay = TimeSpan.FromSeconds(syncSeconds);
        (List<Task> writes, bool wasAlwaysReady) = ([], true);
        for (int round = 0; round < 40; round++)
        {
            writes.Add(stream.ProposeAsync(new Deposit(1)));
            await Task.Delay(TimeSpan.FromSeconds(0.25));
            wasAlwaysReady &= (await stream.Stream.GetStatusAsync()).IsReady;
        }

        Assert.Equal(serves, await Record.ExceptionAsync(() => Task.WhenAll(writes)) is null);
        Assert.Equal(serves, wasAlwaysReady);
        cluster.MachineOf(1).DiskDelay = TimeSpan.Zero;
    }
}
