using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Snapshot;
using RaftActors.Persistence.Client;
using RaftActors.Persistence.Format;

namespace RaftActors.Persistence.Plugins;

/// <summary>The plugin <c>akka.persistence.snapshot-store.raft</c>.</summary>
internal sealed class ReplicatedSnapshotStore : SnapshotStore
{
    private readonly ExtendedActorSystem _system = (ExtendedActorSystem)Context.System;
    private readonly PayloadSerializer _serializer;

    public ReplicatedSnapshotStore(Config config) => _serializer = new PayloadSerializer(_system, config);

    // Not in the constructor: a wrong setting would then stop this actor, and recoveries would wait for an answer that never comes.
    private JournalClient Client => field ??= RaftPersistence.Get(_system).Client;

    public override async Task<PersistenceHealthCheckResult> CheckHealthAsync(CancellationToken cancellationToken = default) =>
        await PluginHealth.CheckAsync(Client, await base.CheckHealthAsync(cancellationToken).ConfigureAwait(false), cancellationToken)
            .ConfigureAwait(false);

    protected override async Task<SelectedSnapshot> LoadAsync(
        string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken)
    {
        if (await Client.Snapshots.LoadAsync(RangeOf(persistenceId, criteria), cancellationToken).ConfigureAwait(false)
            is not var (record, bytes))
        {
            return null!;
        }

        SnapshotMetadata metadata = new(persistenceId, record.SequenceNr, new DateTime(record.Timestamp, DateTimeKind.Utc));
        return new SelectedSnapshot(metadata, _serializer.Deserialize(record.Payload, bytes));
    }

    protected override async Task SaveAsync(SnapshotMetadata metadata, object snapshot, CancellationToken cancellationToken)
    {
        Refusals.CheckId(metadata.PersistenceId);
        Payload payload = _serializer.Serialize(snapshot);
        Refusals.CheckLimit(Binary.Utf8.GetByteCount(payload.Manifest), Limits.Metadata, "The manifest of a snapshot");
        Refusals.CheckLimit(payload.Content.Length, Limits.Snapshot, "A snapshot");
        await Client.Snapshots.SaveAsync(new SnapshotRecord(metadata.PersistenceId, metadata.SequenceNr, metadata.Timestamp.Ticks, payload))
            .ConfigureAwait(false);
    }

    protected override Task DeleteAsync(SnapshotMetadata metadata, CancellationToken cancellationToken) => DeleteAsync(
        metadata.PersistenceId,
        new SnapshotSelectionCriteria(
            metadata.SequenceNr, metadata.Timestamp == DateTime.MinValue ? DateTime.MaxValue : metadata.Timestamp, metadata.SequenceNr),
        cancellationToken);

    protected override async Task DeleteAsync(
        string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken) =>
        await Client.Snapshots.DeleteAsync(RangeOf(persistenceId, criteria)).ConfigureAwait(false);

    private static SnapshotRange RangeOf(string id, SnapshotSelectionCriteria criteria)
    {
        Refusals.CheckId(id);
        return new(id, criteria.MinSequenceNr, criteria.MaxSequenceNr, criteria.MinTimestamp?.Ticks ?? 0, criteria.MaxTimeStamp.Ticks);
    }
}
