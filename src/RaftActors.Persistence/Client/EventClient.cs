using RaftActors.Persistence.Format;

namespace RaftActors.Persistence.Client;

/// <summary>Writes and deletes serialized events, in order for each persistence ID. Thread-safe.</summary>
internal sealed class EventClient(Connection connection, OperationQueue queue, BlobClient blobs)
{
    private readonly IdOrder _order = new();

    private int Room => connection.MessageBytes - Limits.Id;

    /// <summary>Each atomic write is stored whole or not at all. If the task fails, any first ones may be stored.</summary>
    public Task WriteAsync(string id, string writerGuid, IReadOnlyList<SerializedWrite> writes) =>
        _order.RunAsync(id, () => WriteInOrderAsync(id, HashOf(writerGuid), writes));

    /// <summary>Waits for the unfinished writes of an earlier incarnation on this node.</summary>
    public async Task<long> ReadHighestAsync(string id, CancellationToken cancellation)
    {
        await _order.WhenIdle(id).WaitAsync(cancellation).ConfigureAwait(false);
        return await AskHighestAsync(id, cancellation).ConfigureAwait(false);
    }

    public Task DeleteAsync(string id, long to) => _order.RunAsync(id, async () =>
    {
        // A deletion that times out may still be applied, and must not take the events that were written after it.
        to = to == long.MaxValue ? await AskHighestAsync(id, CancellationToken.None).ConfigureAwait(false) : to;
        Refusals.ThrowIfRefused(await queue.SendAsync(new Operation.DeleteEvents(id, to)).ConfigureAwait(false), id);
    });

    // FNV-1a. The hashes are stored, so it never changes.
    private static long HashOf(string writerGuid)
    {
        ulong hash = 14695981039346656037;
        foreach (char letter in writerGuid)
        {
            hash = (hash ^ letter) * 1099511628211;
        }

        return writerGuid.Length == 0 ? 0 : (long)hash;
    }

    private async Task<long> AskHighestAsync(string id, CancellationToken cancellation) => Binary.Decode(
        await connection.ReadAsync(new Request.Highest(id), waitsForever: false, cancellation).ConfigureAwait(false), Binary.ReadNumber);

    private async Task WriteInOrderAsync(string id, long writer, IReadOnlyList<SerializedWrite> writes)
    {
        List<NumberedEvent> events = [];
        (long first, long last, long bytes) = (writes[0].First, 0, 0);
        foreach (SerializedWrite write in writes)
        {
            (int earlier, long size) = (events.Count, 0);
            foreach ((long number, EventRecord record) in write.Events)
            {
                Payload payload = await blobs.StoreAsync(record.Payload).ConfigureAwait(false);
                events.Add(new NumberedEvent(number, (record with { Payload = payload }).Encode()));
                size += events[^1].Size;
            }

            if (earlier > 0 && bytes + size > Room)
            {
                await SendAsync(id, writer, first, last, events[..earlier]).ConfigureAwait(false);
                events.RemoveRange(0, earlier);
                (first, bytes) = (write.First, 0);
            }

            (last, bytes) = (write.Last, bytes + size);
        }

        await SendAsync(id, writer, first, last, events).ConfigureAwait(false);
    }

    private async Task SendAsync(string id, long writer, long first, long last, List<NumberedEvent> events)
    {
        byte[] list = NumberedEvent.Encode(events);
        Content content = list.Length <= Room ? Content.Of(list) : await blobs.UploadAsync(list).ConfigureAwait(false);
        Outcome outcome = await queue.SendAsync(new Operation.Write(id, writer, first, last, content)).ConfigureAwait(false);
        Refusals.ThrowIfRefused(outcome, id, first);
    }
}
