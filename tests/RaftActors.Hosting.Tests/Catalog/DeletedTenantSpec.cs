using Microsoft.Extensions.DependencyInjection;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Catalog;

[Collection(VirtualTime.Name)]
public sealed class DeletedTenantSpec
{
    [Fact]
    public async Task A_snapshot_that_was_under_way_must_leave_nothing_behind()
    {
        TaskCompletionSource mayEnd = new();
        await using VirtualHosts cluster =
            new(1, host => host.Services.AddSingleton(mayEnd).AddRaftCatalog<SlowAccount, Deposit>("accounts"));
        await cluster.StartAllAsync();
        CatalogStream<Deposit> tenant = await cluster.Catalog(1).CreateAsync("ann");
        await tenant.ProposeAsync(new Deposit(1));
        _ = tenant.Local!.Stream.TakeSnapshotAsync();
        await Task.Delay(TimeSpan.FromSeconds(1));

        await cluster.Catalog(1).DeleteAsync("ann");
        await Poll.UntilAsync(() => cluster.Replicas(1) is []);
        await Task.Delay(TimeSpan.FromSeconds(5));
        mayEnd.SetResult();
        await Task.Delay(TimeSpan.FromSeconds(1));

        IEnumerable<string> stored = cluster.MachineOf(1).Disk.Snapshots.Where(shelf => shelf.Value.Count > 0).Select(shelf => shelf.Key);
        Assert.DoesNotContain(stored, id => id.Contains($"{tenant.Id}", StringComparison.Ordinal));
    }

    /// <summary>Its snapshot ignores the cancellation.</summary>
    public sealed class SlowAccount(TaskCompletionSource mayEnd) : IStateMachine<Deposit>, IApply<Deposit, long>, IStreamedSnapshots
    {
        public long Apply(Deposit command) => 0;

        public async Task SaveSnapshotAsync(Stream destination, CancellationToken cancellationToken)
        {
            destination.WriteByte(1);
            await mayEnd.Task;
        }

        public Task LoadSnapshotAsync(Stream source, CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
