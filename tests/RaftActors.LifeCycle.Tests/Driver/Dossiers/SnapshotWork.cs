using Akka.Persistence;
using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Model;
using static RaftActors.LifeCycle.Tests.Model.ViolationException;

namespace RaftActors.LifeCycle.Tests.Driver.Dossiers;

/// <summary>Saves, deletes and loads the snapshots of a <see cref="Dossier"/>.</summary>
internal sealed class SnapshotWork(Cluster cluster, Dossier dossier, EventWork events)
{
    // There are so few numbers and times that bounds often hit one exactly.
    private const int Choices = 4;

    private static readonly DateTime Origin = new(2026, 1, 1, 0, 0, 0, DateTimeKind.Utc);

    private long _numbers;

    /// <summary>Saves a few, which may replace others, and deletes some. A save that fails leaves the snapshot with its number.</summary>
    public async Task ChangeAsync(PluginCaller caller)
    {
        do
        {
            await SaveAsync(caller, AnyNumber());
        }
        while (dossier.Snapshots.Count < Choices - 1);

        if (cluster.Random.Next(3) == 0)
        {
            SnapshotMetadata metadata = new(dossier.Id, dossier.Snapshots.Keys.Last(), Origin.AddDays(1));
            await Cluster.TryAsync(
                () => caller.AskStoreAsync<SaveSnapshotSuccess>(new SaveSnapshot(metadata, new Account.State([], Account.Unwritable))));
        }

        await LoadAsync(caller);
        await DeleteAsync(caller);
        await CheckAllAsync(caller);
    }

    public Task LoadAsync(PluginCaller caller) => LoadAsync(caller, AnyCriteria());

    /// <summary>Loads each in turn, from the latest down.</summary>
    public async Task CheckAllAsync(PluginCaller caller)
    {
        for (long below = long.MaxValue; below > 0;)
        {
            below = await LoadAsync(caller, new SnapshotSelectionCriteria(below - 1));
        }
    }

    /// <summary>Between the load and the replay of a recovery, another incarnation saves a snapshot and deletes its events.</summary>
    public async Task OvertakeRecoveryAsync(PluginCaller caller)
    {
        using PluginCaller slow = new(NodeProcess.Of(cluster.AnyNode()));
        long loaded = await LoadAsync(slow, SnapshotSelectionCriteria.Latest);
        if (loaded < dossier.Highest)
        {
            await SaveAsync(caller, dossier.Highest);
            await events.DeleteAsync(caller, dossier.Highest);
            await Cluster.TryAsync(async () =>
            {
                await slow.ReplayAsync(dossier.Id, loaded + 1, long.MaxValue, long.MaxValue);
                throw new ViolationException("a recovery misses deleted events", $"{dossier.Id} has recovered from {loaded}");
            });
        }
    }

    private async Task DeleteAsync(PluginCaller caller)
    {
        SnapshotSelectionCriteria criteria = AnyCriteria();
        if (cluster.Random.Next(2) == 0)
        {
            await caller.AskStoreAsync<DeleteSnapshotsSuccess>(new DeleteSnapshots(dossier.Id, criteria));
        }
        else
        {
            // Without a time, the number alone chooses the snapshot.
            SnapshotMetadata one = new(dossier.Id, AnyNumber(), cluster.OneOf(DateTime.MinValue, AnyTime()));
            await caller.AskStoreAsync<DeleteSnapshotSuccess>(new DeleteSnapshot(one));
            criteria = new(one.SequenceNr, one.Timestamp == DateTime.MinValue ? DateTime.MaxValue : one.Timestamp, one.SequenceNr);
        }

        Array.ForEach(dossier.SnapshotsWithin(criteria), number => dossier.Snapshots.Remove(number));
    }

    private async Task SaveAsync(PluginCaller caller, long sequenceNr)
    {
        Account.State state = new([++_numbers], new('n', cluster.Random.Next(8) == 0 ? 30_000 : 0));
        SaveSnapshot save = new(new SnapshotMetadata(dossier.Id, sequenceNr, AnyTime()), state);
        dossier.Snapshots[sequenceNr] = (state.Numbers[0], (await caller.AskStoreAsync<SaveSnapshotSuccess>(save)).Metadata.Timestamp);
    }

    /// <summary>Returns the sequence number of the snapshot, or 0 for none.</summary>
    private async Task<long> LoadAsync(PluginCaller caller, SnapshotSelectionCriteria criteria)
    {
        SelectedSnapshot? found =
            (await caller.AskStoreAsync<LoadSnapshotResult>(new LoadSnapshot(dossier.Id, criteria, long.MaxValue))).Snapshot;
        long expected = dossier.SnapshotsWithin(criteria).LastOrDefault();
        bool isRight = (found?.Metadata.SequenceNr ?? 0) == expected
            && (found is null || (((Account.State)found.Snapshot).Numbers[0], found.Metadata.Timestamp) == dossier.Snapshots[expected]);
        ThrowUnless(isRight, "a wrong snapshot is loaded", () => $"{dossier.Id} gives {found?.Metadata} for {criteria}, not {expected}");
        return expected;
    }

    private long AnyNumber() => 1 + cluster.Random.Next(Choices);

    private DateTime AnyTime() => Origin.AddSeconds(cluster.Random.Next(Choices));

    private SnapshotSelectionCriteria AnyCriteria() => new(
        cluster.OneOf(long.MaxValue, AnyNumber()),
        cluster.OneOf(DateTime.MaxValue, AnyTime()),
        cluster.OneOf(0, AnyNumber()),
        cluster.OneOf(DateTime.MinValue, AnyTime()));
}
