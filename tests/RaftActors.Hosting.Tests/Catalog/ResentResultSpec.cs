using Microsoft.Extensions.DependencyInjection;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.Hosting.Tests.Catalog;

/// <summary>A command that has to be sent again gets its first result, also if its session has no room for that.</summary>
[Collection(VirtualTime.Name)]
public sealed class ResentResultSpec
{
    public enum Fault
    {
        StalledDisk,
        Killed,
        Frozen,
    }

    [Theory]
    [InlineData(Fault.StalledDisk, 2_000)]
    [InlineData(Fault.Killed, 2_000)]
    [InlineData(Fault.Frozen, 2_000)]
    [InlineData(Fault.Killed, 70_000)]
    public async Task Callers_with_and_without_a_replica_must_get_their_results(Fault fault, int size)
    {
        await using VirtualHosts cluster = new(4, host => host.Services.AddRaftCatalog<Printer, Print>("printers")) { Timeouts = "" };
        await cluster.StartAllAsync();
        await cluster.ReadyAsync();
        await cluster[1].GetRequiredService<RaftCatalog<Print>>().CreateAsync("p");
        Dictionary<int, CatalogStream<Print>> streams = [];
        foreach (int node in cluster.Running)
        {
            streams[node] = (await cluster[node].GetRequiredService<RaftCatalog<Print>>().FindAsync("p"))!;

            // A stream's first commands have keys instead of a session.
            await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => streams[node].ProposeAsync(new Print(0))));
        }

        int leader = (int)(await streams.Values.First(s => s.Local is not null).Local!.Stream.GetStatusAsync()).Leader.Value;
        CatalogStream<Print>[] callers =
            [streams.First(s => s.Key != leader && s.Value.Local is not null).Value, streams.Values.Single(s => s.Local is null)];
        Machine machine = cluster.MachineOf(leader);

        // The followers store the commands, and the leader does not get to answer them.
        machine.DiskDelay = TimeSpan.FromSeconds(2);
        Task<Page>[] calls = [.. callers.SelectMany(s => Enumerable.Range(0, 100).Select(_ => s.ProposeAsync(new Print(size))))];
        await Task.Delay(TimeSpan.FromMilliseconds(fault == Fault.StalledDisk ? 1900 : 100));
        Assert.True(fault == Fault.StalledDisk || !calls.Any(call => call.IsCompleted));
        machine.IsFrozen = fault == Fault.Frozen;
        if (fault == Fault.Killed)
        {
            machine.Kill();
        }

        machine.DiskDelay = TimeSpan.Zero;
        Page[] pages = await Task.WhenAll(calls);
        machine.IsFrozen = false;

        Assert.Equal(Enumerable.Range(81, 200), pages.Select(page => page.Number).Order());
        Assert.All(pages, page => Assert.Equal(size, page.Text.Length));
    }

    public sealed record Print(int Size) : ICommand<Page>;

    public sealed record Page(int Number, string Text);

    public sealed class Printer : IStateMachine<Print>, IApply<Print, Page>
    {
        private int _pages;

        public Page Apply(Print command) => new(++_pages, new string('x', command.Size));
    }
}
