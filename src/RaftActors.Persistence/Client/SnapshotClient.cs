using RaftActors.Persistence.Format;

namespace RaftActors.Persistence.Client;

/// <summary>Saves, loads and deletes serialized snapshots, in order for each persistence ID. Thread-safe.</summary>
internal sealed class SnapshotClient(Connection connection, OperationQueue queue, BlobClient blobs)
{
    private readonly IdOrder _order = new();

    public async Task SaveAsync(SnapshotRecord snapshot)
    {
        using IdOrder.Turn turn = await _order.EnterAsync(snapshot.Id).ConfigureAwait(false);
        SnapshotRecord stored = snapshot with { Payload = await blobs.StoreAsync(snapshot.Payload).ConfigureAwait(false) };
        Refusals.ThrowIfRefused(await queue.SendAsync(new Operation.SaveSnapshot(stored)).ConfigureAwait(false), snapshot.Id);
    }

    public async Task DeleteAsync(SnapshotRange range)
    {
        using IdOrder.Turn turn = await _order.EnterAsync(range.Id).ConfigureAwait(false);
        Outcome outcome;
        do
        {
            outcome = await queue.SendAsync(new Operation.DeleteSnapshots(range)).ConfigureAwait(false);
        }
        while (outcome.Kind == OutcomeKind.Unfinished);
        Refusals.ThrowIfRefused(outcome, range.Id);
    }

    /// <summary>The newest snapshot in the range.</summary>
    public async Task<SnapshotRecord?> FindAsync(SnapshotRange range, CancellationToken cancellation)
    {
        byte[] answer = await connection.ReadAsync(new Request.Snapshot(range), waitsForever: false, cancellation).ConfigureAwait(false);
        return Binary.Decode(answer, static from => from.ReadList(SnapshotRecord.Read)).FirstOrDefault();
    }

    /// <summary>The newest snapshot in the range, and the bytes of its content.</summary>
    public async Task<(SnapshotRecord Record, byte[] Bytes)?> LoadAsync(SnapshotRange range, CancellationToken cancellation)
    {
        await _order.WhenIdle(range.Id).WaitAsync(cancellation).ConfigureAwait(false);

        // Another node may replace or delete a large snapshot while it is downloaded.
        for (long missing = 0; ;)
        {
            if (await FindAsync(range, cancellation).ConfigureAwait(false) is not { } record)
            {
                return null;
            }

            Content content = record.Payload.Content;
            if (await blobs.LoadAsync(content, waitsForever: false, cancellation).ConfigureAwait(false) is { } bytes)
            {
                return (record, bytes);
            }

            missing = content.Blob != missing
                ? content.Blob
                : throw new RaftActorsException($"Snapshot {record.SequenceNr} of '{range.Id}' is incomplete on the member that answers.");
        }
    }
}
