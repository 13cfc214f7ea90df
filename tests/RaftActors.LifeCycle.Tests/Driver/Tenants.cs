using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Model;
using static RaftActors.LifeCycle.Tests.Model.ViolationException;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>Creates and deletes the streams of the catalog, through any node.</summary>
internal sealed class Tenants(Cluster cluster, Clients clients)
{
    // By name: the latest stream, and the history in which it was created.
    private readonly Dictionary<string, (StreamId Id, int History)> _latest = [];
    private int _names;

    private int Missing => Math.Max(0, (cluster.Plan.Setup.HasFlag(Setup.Brief) ? 2 : 5) - cluster.Model.Tenants.Count());

    public Task CreateMissingAsync() => Task.WhenAll([.. Enumerable.Range(0, Missing).Select(_ => CreateAsync($"t{++_names}"))]);

    /// <summary>Deletes one, which a node learns late during faults. Its successor has the same name, or a new one.</summary>
    public async Task ChurnAsync(double withinSeconds)
    {
        await EventLoop.DelayAsync(cluster.Random.NextDouble() * withinSeconds);
        if (cluster.Model.Tenants.ToArray() is [_, ..] tenants && cluster.OneOf(tenants) is var tenant)
        {
            ServiceNode? lagging = cluster.Turmoil is null ? null : cluster.Shuffled(cluster.Running).FirstOrDefault(node => !node.Joins);
            Task lag = Task.WhenAll(
                cluster.Running.Where(node => lagging is not null && node != lagging).Select(node => node.CutOffFromAsync(lagging!, 0.8)));
            await DeleteAsync(tenant);
            await (cluster.Random.Next(2) == 0 ? CreateAsync(tenant.Name) : Task.CompletedTask);
            await lag;
        }

        await CreateMissingAsync();
    }

    public async Task CreateAllAgainAsync()
    {
        foreach (StreamModel tenant in cluster.Model.Tenants.ToArray())
        {
            await DeleteAsync(tenant);
            await CreateAsync(tenant.Name);
        }

        await CreateMissingAsync();
    }

    /// <summary>No node runs a restored tenant as a founder. One that the restore has left out would found it again, empty.</summary>
    public void VerifyRestored()
    {
        string[] founded =
        [
            .. from node in cluster.Running
               from link in node.Streams.Links
               where !link.Definition.Join && IAppClient.IsTenant(link.Definition.Name!)
               select $"{link.Definition.Name} on {node}",
        ];
        ThrowUnless(founded is [], "a tenant is founded again", () => string.Join(", ", founded));
    }

    /// <summary>Two nodes create it at once, and get the same stream.</summary>
    private async Task CreateAsync(string name)
    {
        cluster.Model.Changing(name);
        bool isUsedAtOnce = cluster.Random.Next(2) == 0;
        if (isUsedAtOnce && cluster.Random.Next(2) == 0)
        {
            cluster.Windows.HoldBackReaders(seconds: 2);
        }

        StreamId[] ids = await Task.WhenAll(CreateOnceAsync(), CreateOnceAsync());
        bool isNew = !_latest.TryGetValue(name, out var before) || before.History != cluster.History || ids[0].Value > before.Id.Value;
        ThrowUnless(ids[0] == ids[1] && isNew, "a tenant has the wrong ID", () => $"{name}: {ids[0]} and {ids[1]} after {before.Id}");
        _latest[name] = (ids[0], cluster.History);
        cluster.Model.Created(ids[0], name);
        await Task.WhenAll(cluster.Running.Where(node => !node.Joins).Select(node => Cluster.TryAsync(async () =>
            ThrowUnless(await node.CallAsync(client => client.FindAsync(name)) is not null, "lost tenant", () => $"{name} on {node}"))));
        await (isUsedAtOnce ? UseAtOnceAsync(name) : Task.CompletedTask);
        ThrowUnless(await IsListedAsync(name), "lost tenant", () => $"{name} is not listed after its creation");

        async Task<StreamId> CreateOnceAsync()
        {
            StreamId id = default;
            await Cluster.RetryAsync(
                "a tenant cannot be created", async () => id = await cluster.AnyNode().CallAsync(client => client.CreateAsync(name)));
            return id;
        }
    }

    /// <summary>Its first commands are compacted as early as possible, which may be before its readers have started.</summary>
    private async Task UseAtOnceAsync(string name)
    {
        await Task.WhenAll(Enumerable.Range(0, 2).Select(_ => clients.WriteAsync(name)));
        await Task.WhenAll(cluster.Running.Select(node => Chores.OnMemberAsync(node, IAppClient.FullNameOf(name), Chores.CompactAsync)));
    }

    private async Task DeleteAsync(StreamModel tenant)
    {
        (string name, StreamId id) = (tenant.Name, cluster.Model.IdOf(tenant));
        (int acknowledged, bool isForced) = (tenant.MinCount, cluster.Broker.IsAway);
        cluster.Trace.Note($"  {name} is deleted");
        cluster.Model.Changing(name);
        DateTimeOffset began = DateTimeOffset.UtcNow;
        await Cluster.RetryAsync(
            "a tenant cannot be deleted", () => cluster.AnyNode().CallAsync(client => client.DeleteAsync(name, isForced)));
        cluster.Model.Deleted(name);
        cluster.Past.OnTenantDeleted(IAppClient.FullNameOf(name), began);
        int published = cluster.Broker.HighestOf(id);
        ThrowUnless(isForced || published >= acknowledged, "an event is not published", () => $"{published} of {acknowledged} in {name}");
        ThrowUnless(!await IsListedAsync(name), "deleted tenant is listed", () => name);
    }

    private async Task<bool> IsListedAsync(string name) => (await cluster.ListTenantsAsync()).Any(tenant => tenant.Name == name);
}
