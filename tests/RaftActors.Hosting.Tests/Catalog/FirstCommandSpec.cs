using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Catalog;

/// <summary>A node's first command to a stream of a catalog has no session to wait for, and is still applied once.</summary>
[Trait("Tier", "Quick")]
[Collection(VirtualTime.Name)]
public sealed class FirstCommandSpec
{
    [Theory]
    [InlineData(null, 0)]
    [InlineData("idempotency-key-retention = 5s", 1)]
    public async Task First_command_must_open_no_session_unless_keys_are_forgotten_soon(string? settings, int sessions)
    {
        await using VirtualHosts cluster = await Accounts.StartVirtualAsync(1, options => options.Settings = settings);
        int accounts = 0;

        // Keys are used from when the catalog has recorded that no node is of an earlier release.
        await Poll.UntilAsync(async () =>
        {
            CatalogStream<Deposit> account = await cluster.Catalog(1).CreateAsync($"a{++accounts}");
            Assert.Equal(5, await account.ProposeAsync(new Deposit(5)));
            return (await account.Local!.Stream.GetStatusAsync()).Sessions == sessions;
        });
    }

    [Fact]
    public async Task First_command_must_succeed_when_the_application_has_used_up_the_keys()
    {
        await using VirtualHosts cluster =
            await Accounts.StartVirtualAsync(1, options => options.Settings = "max-idempotency-bytes = 1KiB");
        CatalogStream<Deposit> account = await cluster.Catalog(1).CreateAsync("ann");
        int keys = 0;
        await Poll.UntilAsync(async () =>
            await Record.ExceptionAsync(() => account.Local!.ProposeOnceAsync($"{keys++}".PadRight(250), new Deposit(1))) is not null);

        Assert.Equal(keys, await account.ProposeAsync(new Deposit(1)));
    }

    [Fact]
    [Trait("Tier", "Full")]
    public async Task First_commands_must_be_applied_once_when_a_node_stops_under_them()
    {
        await using VirtualHosts cluster = await Accounts.StartVirtualAsync(4);
        await cluster.ReadyAsync();
        string[] names = [.. Enumerable.Range(1, 12).Select(n => $"a{n}")];
        await Task.WhenAll(names.Select(name => cluster.Catalog(1).CreateAsync(name)));
        CatalogStream<Deposit>[] streams = await Task.WhenAll(
            from node in Enumerable.Range(1, 3) from name in names select cluster.OpenAsync(node, name));

        Task<long>[] commands = [.. streams.Select(stream => stream.ProposeAsync(new Deposit(1)))];
        Task stop = cluster.StopAsync(4);
        Assert.Contains(commands.Where((_, i) => streams[i].Nodes.Contains(new NodeId(4))), command => !command.IsCompleted);
        await Task.WhenAll([stop, .. commands]);

        await Assert.AllAsync(names, async name => Assert.Equal(3, await cluster.BalanceAsync(1, name)));
    }
}
