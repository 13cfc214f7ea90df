using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Model;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>The callers of the sharded entities and the singleton, and what must hold for their Akka.Cluster.</summary>
internal sealed class Shards(Cluster cluster, Func<long> nextNumber)
{
    private static readonly string[] Ids = ["till1", "till2", "till3", GuardedAccount.Singleton];

    private IServiceProvider[] Hosts =>
    [
        .. cluster.Nodes.Where(node => node.IsRunning).Select(node => node.Get<IServiceProvider>()),
        .. cluster.Guest.Services is { } guest ? [guest] : Array.Empty<IServiceProvider>(),
    ];

    /// <summary>To any actor, through any node.</summary>
    public Task DepositAsync() => DepositAsync(AnyHost(), cluster.OneOf(Ids), seconds: 2);

    /// <summary>To all actors, of which each must answer within a second.</summary>
    public Task DepositToAllAsync(ServiceNode node) => Task.WhenAll(Ids.Select(id => DepositAsync(node.Get<IServiceProvider>(), id, 1)));

    /// <summary>All nodes are up in one cluster, and reach each actor, which has what was acknowledged.</summary>
    public async Task CheckAsync()
    {
        await Cluster.UntilAsync("the Akka.Cluster does not settle", WhyUnsettledAsync);
        await Task.WhenAll(Ids.Select(id => Cluster.RetryAsync("a guarded actor does not answer", async () =>
        {
            await Task.WhenAll(Hosts.Select(host => DepositAsync(host, id, seconds: 2)));
            StreamModel model = cluster.Model.ListOf(id);
            int least = model.MinCount;
            model.Verify(await AskAsync<long[]>(AnyHost(), id, new Entries(), seconds: 2), least);
        })));
    }

    private static async Task<T> AskAsync<T>(IServiceProvider host, string id, object message, double seconds)
    {
        ActorRegistry actors = host.GetRequiredService<ActorRegistry>();
        TimeSpan timeout = TimeSpan.FromSeconds(seconds);
        try
        {
            return await (id == GuardedAccount.Singleton
                ? actors.Get<GuardedAccount>().Ask<T>(message, timeout)
                : actors.Get<Account>().Ask<T>(new ShardingEnvelope(id, message), timeout));
        }
        catch (Exception e)
        {
            // Sharding may drop a message, and the journal's errors lose their types on the way from another node.
            throw new RaftActorsException($"{id} has not answered: {e.Message}");
        }
    }

    private IServiceProvider AnyHost() => Hosts is [_, ..] all ? cluster.OneOf(all) : throw new RaftActorsException("All are down.");

    private async Task DepositAsync(IServiceProvider host, string id, double seconds)
    {
        (StreamModel model, long number) = (cluster.Model.ListOf(id), nextNumber());
        model.Begin(number, setsTimer: false);
        model.Acknowledge(number, await AskAsync<int>(host, id, new Account.Deposit(number), seconds));
    }

    private async Task<string?> WhyUnsettledAsync()
    {
        await cluster.Guest.EnsureRunningAsync();
        string[] expected = [.. cluster.Nodes.Select(node => node.Address).Append(cluster.Guest.Address!).Order(StringComparer.Ordinal)];
        IServiceProvider[] hosts = Hosts;
        foreach (IServiceProvider host in hosts)
        {
            Akka.Cluster.Cluster view = Akka.Cluster.Cluster.Get(host.GetRequiredService<ActorSystem>());
            HealthReport health = await host.GetRequiredService<HealthCheckService>().CheckHealthAsync();
            IEnumerable<string> up = view.State.Members.Where(member => member.Status == MemberStatus.Up)
                .Select(member => $"{member.Address.Host}:{member.Address.Port}").Order(StringComparer.Ordinal);
            bool isWell = health.Status != HealthStatus.Unhealthy && health.Entries["raft-cluster"].Status == HealthStatus.Healthy;
            if (!isWell || view.State.Members.Count != expected.Length || !up.SequenceEqual(expected))
            {
                return $"{view.SelfAddress} sees {string.Join(", ", view.State.Members)}, and says: "
                    + string.Join("; ", health.Entries.Values.Select(entry => entry.Description));
            }
        }

        return hosts.Length == expected.Length ? null : "a node is down";
    }
}
