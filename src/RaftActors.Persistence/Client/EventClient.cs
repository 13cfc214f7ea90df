using RaftActors.Persistence.Format;

namespace RaftActors.Persistence.Client;

/// <summary>Writes and deletes serialized events, in order for each persistence ID. Thread-safe.</summary>
internal sealed class EventClient(Connection connection, OperationQueue queue, BlobClient blobs)
{
    private readonly IdOrder _order = new();

    private int Room => connection.MessageBytes - Limits.Id;

    /// <summary>Each atomic write is stored whole or not at all. If the task fails, any first ones may be stored.</summary>
    public async Task WriteAsync(string id, string writerGuid, IReadOnlyList<SerializedWrite> writes)
    {
        using IdOrder.Turn turn = await _order.EnterAsync(id).ConfigureAwait(false);
        List<NumberedEvent> events = new(writes[0].Events.Length);
        (long writer, long first, long last, long bytes) = (HashOf(writerGuid), writes[0].First, 0, 0);
        for (int i = 0; i < writes.Count; i++)
        {
            (SerializedWrite write, int earlier, long size) = (writes[i], events.Count, 0);
            foreach ((long number, EventRecord record) in write.Events)
            {
                Payload payload = await blobs.StoreAsync(record.Payload).ConfigureAwait(false);
                events.Add(new NumberedEvent(number, (payload.Content.IsBlob ? record with { Payload = payload } : record).Encode()));
                size += events[^1].Size;
            }

            if (earlier > 0 && bytes + size > Room)
            {
                Operation part = await OperationOfAsync(id, writer, first, last, events[..earlier]).ConfigureAwait(false);
                Refusals.ThrowIfRefused(await queue.SendAsync(part).ConfigureAwait(false), id, first);
                events.RemoveRange(0, earlier);
                (first, bytes) = (write.First, 0);
            }

            (last, bytes) = (write.Last, bytes + size);
        }

        Operation rest = await OperationOfAsync(id, writer, first, last, events).ConfigureAwait(false);
        Refusals.ThrowIfRefused(await queue.SendAsync(rest).ConfigureAwait(false), id, first);
    }

    /// <summary>Waits for the unfinished writes of an earlier incarnation on this node.</summary>
    public async Task<long> ReadHighestAsync(string id, CancellationToken cancellation)
    {
        await _order.WhenIdle(id).WaitAsync(cancellation).ConfigureAwait(false);
        return await AskHighestAsync(id, cancellation).ConfigureAwait(false);
    }

    public async Task DeleteAsync(string id, long to)
    {
        using IdOrder.Turn turn = await _order.EnterAsync(id).ConfigureAwait(false);

        // A deletion that times out may still be applied, and must not take the events that were written after it.
        to = to == long.MaxValue ? await AskHighestAsync(id, CancellationToken.None).ConfigureAwait(false) : to;
        Refusals.ThrowIfRefused(await queue.SendAsync(new Operation.DeleteEvents(id, to)).ConfigureAwait(false), id);
    }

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

    private async ValueTask<Operation> OperationOfAsync(string id, long writer, long first, long last, List<NumberedEvent> events)
    {
        byte[] list = NumberedEvent.Encode(events);
        Content content = list.Length <= Room ? Content.Of(list) : await blobs.UploadAsync(list).ConfigureAwait(false);
        return new Operation.Write(id, writer, first, last, content);
    }
}
