using Akka.Actor;
using Akka.Persistence;
using static RaftActors.Persistence.Tests.Contract.JournalCluster;
using static RaftActors.Persistence.Tests.Contract.Samples;

namespace RaftActors.Persistence.Tests.Contract;

/// <summary>The snapshot store's contract in a cluster. <c>SnapshotStoreContractSpec</c> has the basics.</summary>
[Trait("Tier", "Quick")]
[Collection(Name)]
public sealed class SnapshotSpec(JournalCluster cluster)
{
    private static readonly DateTime Noon = new(2026, 1, 1, 12, 0, 0, DateTimeKind.Utc);

    public static TheoryData<string> Nodes => JournalCluster.Nodes;

    [Theory]
    [MemberData(nameof(Nodes))]
    public async Task All_four_bounds_must_be_inclusive_when_loading_and_deleting(string node)
    {
        Incarnation actor = new(cluster[node]);
        await Task.WhenAll(Enumerable.Range(1, 5).Select(n => actor.SaveAsync(n, $"state {n}", Noon.AddTicks(n))));

        Assert.Equal(new SnapshotMetadata(actor.Id, 5, Noon.AddTicks(5)), (await actor.LoadAsync())!.Metadata);
        Assert.Equal("state 3", await LoadAsync(new(3, DateTime.MaxValue, 3)));
        Assert.Equal("state 2", await LoadAsync(new(9, Noon.AddTicks(2), 0, Noon.AddTicks(2))));
        Assert.Null(await LoadAsync(new(9, Noon.AddTicks(2), 3)));
        Assert.Null(await LoadAsync(new(2, DateTime.MaxValue, 0, Noon.AddTicks(3))));

        await actor.AskStoreAsync<DeleteSnapshotsSuccess>(new DeleteSnapshots(actor.Id, new(4, DateTime.MaxValue, 2, Noon.AddTicks(3))));
        Assert.Equal("state 2", await LoadAsync(new(4)));
        await actor.AskStoreAsync<DeleteSnapshotSuccess>(new DeleteSnapshot(new(actor.Id, 5, Noon.AddTicks(4))));
        Assert.Equal("state 5", await LoadAsync(new(5)));
        await actor.AskStoreAsync<DeleteSnapshotSuccess>(new DeleteSnapshot(new(actor.Id, 5, DateTime.MinValue)));
        Assert.Equal("state 2", await LoadAsync(new(5)));

        async Task<object?> LoadAsync(SnapshotSelectionCriteria criteria) => (await actor.LoadAsync(criteria))?.Snapshot;
    }

    [Theory]
    [Trait("Tier", "Full")]
    [MemberData(nameof(Nodes))]
    public async Task The_last_of_concurrent_saves_must_win_and_may_be_larger_than_an_entry(string node)
    {
        Incarnation actor = new(cluster[node]);
        byte[] large = Bytes((4 << 20) + 1);

        await Task.WhenAll(actor.SaveAsync(1, Bytes(300_000)), actor.SaveAsync(1, "small"), actor.SaveAsync(1, large));

        byte[] loaded = (byte[])(await actor.LoadAsync())!.Snapshot;
        Assert.True(large.AsSpan().SequenceEqual(loaded));
    }

    [Fact]
    public async Task Own_serializers_and_actor_references_must_work_on_another_node()
    {
        Incarnation actor = new(cluster[OnClient]);
        Incarnation moved = new(cluster[OnVoter], actor.Id);
        await actor.SaveAsync(1, new Coin("EUR"));
        Assert.Equal(new Coin("EUR"), (await moved.LoadAsync())!.Snapshot);

        await actor.SaveAsync(2, new Link(cluster[OnClient].ActorOf(Props.Empty)));
        Address address = ((ExtendedActorSystem)cluster[OnClient]).Provider.DefaultAddress;
        Assert.Equal(address, ((Link)(await moved.LoadAsync())!.Snapshot).Actor.Path.Address);
    }

    [Fact]
    public async Task An_unreadable_snapshot_must_fail_the_load_instead_of_offering_an_older_one()
    {
        Incarnation actor = new(cluster[OnClient]);
        await actor.SaveAsync(1, "older");
        await actor.SaveAsync(2, Coin.Unreadable);

        await Assert.ThrowsAsync<FormatException>(() => actor.LoadAsync());
    }

    [Fact]
    public async Task A_failed_save_must_not_delete_the_acknowledged_snapshot_with_its_number()
    {
        Incarnation actor = new(cluster[OnClient]);
        SnapshotMetadata saved = await actor.SaveAsync(7, "acknowledged", Noon);

        await Assert.ThrowsAsync<FormatException>(() => actor.SaveAsync(7, Coin.Unwritable));

        Assert.Equal("acknowledged", (await actor.LoadAsync())?.Snapshot);
        await actor.AskStoreAsync<DeleteSnapshotSuccess>(new DeleteSnapshot(saved));
        Assert.Null(await actor.LoadAsync());
    }

    [Fact]
    [Trait("Tier", "Full")]
    public async Task A_deletion_must_take_more_snapshots_than_one_step_does()
    {
        Incarnation actor = new(cluster[OnVoter]);
        await Task.WhenAll(Enumerable.Range(1, 300).Select(n => actor.SaveAsync(n, Bytes(15_000))));

        await actor.AskStoreAsync<DeleteSnapshotsSuccess>(new DeleteSnapshots(actor.Id, SnapshotSelectionCriteria.Latest));

        Assert.Null(await actor.LoadAsync());
    }
}
