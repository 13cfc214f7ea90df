using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Snapshot;
using RaftActors.Persistence.Client;
using RaftActors.Persistence.Format;

namespace RaftActors.Persistence.Plugins;

/// <summary>The plugin <c>akka.persistence.snapshot-store.raft</c>.</summary>
internal sealed class ReplicatedSnapshotStore(Config config) : SnapshotStore
{
    private readonly PluginClient _plugin = new(Context, config);
    private readonly OpenRecoveries _recoveries = OpenRecoveries.Of(Context.System);
    private readonly ConditionalWeakTable<SnapshotMetadata, object?> _failedSaves = [];

    private JournalClient Client => _plugin.Journal;

    public override async Task<PersistenceHealthCheckResult> CheckHealthAsync(CancellationToken cancellationToken = default) =>
        await PluginHealth.CheckAsync(Client, await base.CheckHealthAsync(cancellationToken).ConfigureAwait(false), cancellationToken)
            .ConfigureAwait(false);

    protected override async Task<SelectedSnapshot> LoadAsync(
        string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken)
    {
        IActorRef actor = Sender;
        await _plugin.OnlyVoterStarted.WaitAsync(cancellationToken).ConfigureAwait(false);
        SnapshotRange range = RangeOf(persistenceId, criteria);
        SelectedSnapshot? found = null;
        if (await Client.Snapshots.LoadAsync(range, cancellationToken).ConfigureAwait(false) is var (record, bytes))
        {
            SnapshotMetadata metadata = new(persistenceId, record.SequenceNr, new DateTime(record.Timestamp, DateTimeKind.Utc));
            try
            {
                found = new SelectedSnapshot(metadata, _plugin.Serializer.Deserialize(record.Payload, bytes));
            }
            catch (Exception e)
            {
                // The application's serializers may throw anything.
                _plugin.Unreadable.Log(record, e);
                throw;
            }
        }

        _recoveries.Add(actor, range, found?.Metadata.SequenceNr ?? 0);
        return found!;
    }

    protected override async Task SaveAsync(SnapshotMetadata metadata, object snapshot, CancellationToken cancellationToken)
    {
        Refusals.CheckId(metadata.PersistenceId);
        ArgumentNullException.ThrowIfNull(snapshot);
        Payload payload = _plugin.Serializer.Serialize(snapshot);
        Refusals.CheckLimit(Binary.Utf8.GetByteCount(payload.Manifest), Limits.Metadata, "The manifest of a snapshot");
        Refusals.CheckLimit(payload.Content.Length, Limits.Snapshot, "A snapshot");
        await Client.Snapshots.SaveAsync(new SnapshotRecord(metadata.PersistenceId, metadata.SequenceNr, metadata.Timestamp.Ticks, payload))
            .ConfigureAwait(false);
    }

    protected override bool ReceivePluginInternal(object message)
    {
        if (message is SaveSnapshotFailure failure)
        {
            _failedSaves.AddOrUpdate(failure.Metadata, null);
        }

        return false;
    }

    protected override Task DeleteAsync(SnapshotMetadata metadata, CancellationToken cancellationToken)
    {
        // Akka deletes the snapshot after a failed save. A save is atomic here, so it leaves nothing to clean up, and the deletion would
        // take an acknowledged snapshot with the same number, whose events may be gone.
        if (_failedSaves.Remove(metadata))
        {
            return Task.CompletedTask;
        }

        DateTime latest = metadata.Timestamp == DateTime.MinValue ? DateTime.MaxValue : metadata.Timestamp;
        return DeleteAsync(metadata.PersistenceId, new(metadata.SequenceNr, latest, metadata.SequenceNr), cancellationToken);
    }

    protected override async Task DeleteAsync(
        string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken) =>
        await Client.Snapshots.DeleteAsync(RangeOf(persistenceId, criteria)).ConfigureAwait(false);

    private static SnapshotRange RangeOf(string id, SnapshotSelectionCriteria criteria)
    {
        Refusals.CheckId(id);
        return new(id, criteria.MinSequenceNr, criteria.MaxSequenceNr, criteria.MinTimestamp?.Ticks ?? 0, criteria.MaxTimeStamp.Ticks);
    }
}
