using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Hosting;
using RaftActors.Sqlite.Tests.Members;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.Tables;

/// <summary>Sessions, readers and ineffective entries in the store of a state on disk, with real hosts.</summary>
[Trait("Tier", "Quick")]
public sealed class SessionsAndReadersSpec
{
    [Fact]
    public async Task Session_of_a_client_must_continue_on_a_received_copy_and_after_a_restart_of_all()
    {
        await using LedgerCluster cluster = await LedgerCluster.StartedAsync(3);
        int leader = await cluster.LeaderAsync();
        int lagging = (leader % 3) + 1;
        await cluster.StopAsync(lagging);
        int outsider = cluster.NewOutsider();
        string remoting = $$"""
            akka.actor.provider = remote
            akka.remote.dot-netty.tcp { hostname = "{{cluster.HostName}}", port = {{cluster.Port(outsider)}} }
            akka.remote.retry-gate-closed-for = 200ms
            """;
        IServiceProvider outside = await cluster.StartHostAsync(outsider, null, (akka, _) => akka
            .AddHocon(remoting, HoconAddMode.Prepend)
            .WithRaftClient<ILedgerCommand>(
                "ledger", c => (c.Members, c.Timeout) = ([.. cluster.Founders.Select(cluster.Address)], Poll.Limit)));
        IActorRef client = outside.GetRequiredService<IRequiredActor<ILedgerCommand>>().ActorRef;
        Assert.Equal(1, await client.Ask<long>(new Book("a", 1)));
        Assert.Equal(2, await client.Ask<long>(new Book("a", 10)));
        await cluster.CompactAsync();

        await cluster.StartAsync(lagging);
        Assert.Equal(11, await cluster.TotalAsync(lagging));
        await cluster.StopAsync([.. cluster.Founders]);
        await cluster.StartAllAsync();
        await cluster.ElectAsync();

        // A member without the session would refuse the command, and its total would differ.
        Assert.Equal(3, await client.Ask<long>(new Book("a", 100)));
        foreach (int node in cluster.Founders)
        {
            Assert.Equal(111, await cluster.TotalAsync(node));
            await cluster.Member(node).UntilAsync(status => status.Sessions == 1);
        }
    }

    [Fact]
    public async Task Reader_must_keep_its_log_and_get_only_effective_commands_after_a_restart_and_from_a_received_copy()
    {
        await using LedgerCluster cluster = await LedgerCluster.StartedAsync(3);
        int leader = await cluster.LeaderAsync();
        int lagging = (leader % 3) + 1;
        await cluster.BookAsync(lagging, 3);

        // A new reader waits for the answers of all members; one that moves on does not.
        await HoldAsync();
        await cluster.StopAsync(lagging);
        await cluster.BookAsync(leader, 3);
        LogIndex start = await HoldAsync();
        await Once("a", 10);
        await Assert.ThrowsAsync<CommandRejectedException>(() => Once("rejected", -1));
        await Once("a", 10);
        await Once("b", 20);
        await cluster.CompactAsync();

        await cluster.StartAsync(lagging);
        await cluster.TotalAsync(lagging);
        await cluster.StopAllAsync();
        await cluster.StartAllAsync();
        await cluster.ElectAsync();
        await Once("c", 30);
        await cluster.CompactAsync();

        using CancellationTokenSource limit = new(Poll.Limit);
        foreach (int node in cluster.Founders)
        {
            long[] amounts = await cluster.Ledger(node).SubscribeAsync(start, limit.Token)
                .Select(applied => ((Book)applied.Command).Amount).Take(3).ToArrayAsync(limit.Token);
            Assert.Equal([10, 20, 30], amounts);
        }

        Task<LogIndex> HoldAsync() => Elections.RetryAsync(async () =>
        {
            (_, LogIndex applied) = await cluster.Ledger(leader).QueryWithIndexAsync(new Total());
            await cluster.Ledger(leader).HoldLogAsync("reader", applied);
            return applied;
        });

        Task<long> Once(string key, long amount) =>
            Elections.RetryAsync(() => cluster.Ledger(leader).ProposeOnceAsync(key, new Book(key, amount)));
    }
}
