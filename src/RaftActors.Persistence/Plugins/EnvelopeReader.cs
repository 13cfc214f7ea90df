using System.Runtime.CompilerServices;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using RaftActors.Persistence.Client;
using RaftActors.Persistence.Format;

namespace RaftActors.Persistence.Plugins;

/// <summary>Turns pages of stored events into envelopes: downloads, deserializes and adapts them.</summary>
internal sealed class EnvelopeReader(
    JournalClient client, UnreadableRecords unreadable, PayloadSerializer serializer, EventAdapters adapters)
{
    /// <summary>The envelopes in groups. A group holds at most one large event, and ends before one that cannot be read.</summary>
    /// <param name="pages">The pages.</param>
    /// <param name="id">The persistence ID, if the pages are those of one.</param>
    /// <param name="isLive">True to wait through outages.</param>
    /// <param name="cancellation">Stops reading.</param>
    public async IAsyncEnumerable<IEnumerable<EventEnvelope>> ReadAsync(
        IAsyncEnumerable<Page<StoredEvent>> pages, string? id, bool isLive, [EnumeratorCancellation] CancellationToken cancellation)
    {
        await foreach (Page<StoredEvent> page in pages.WithCancellation(cancellation).ConfigureAwait(false))
        {
            List<EventEnvelope> group = [];
            foreach (StoredEvent item in page.Items)
            {
                StoredEvent stored = id is null ? item : item with { Id = id };
                EventRecord record = EventRecord.Decode(stored.Record);
                byte[]? bytes = await client.Blobs.LoadAsync(record.Payload.Content, isLive, cancellation).ConfigureAwait(false);
                while (bytes is null && await FindReplacementAsync(stored, record, isLive, cancellation).ConfigureAwait(false) is { } next)
                {
                    record = next;
                    bytes = await client.Blobs.LoadAsync(record.Payload.Content, isLive, cancellation).ConfigureAwait(false);
                }

                Exception? failure = bytes is null ? null : TryAdd(group, stored, record, bytes);
                if (failure is not null || record.Payload.Content.IsBlob)
                {
                    yield return group;
                    group = failure is null ? [] : throw failure;
                }
            }

            yield return group;
        }
    }

    /// <summary>A blob is missing only if its event was deleted or replaced since the page was read. Null if it was deleted.</summary>
    private async Task<EventRecord?> FindReplacementAsync(StoredEvent stored, EventRecord old, bool isLive, CancellationToken token)
    {
        PageBounds bounds = new(stored.SequenceNr - 1, stored.SequenceNr, Seen: 0, client.Connection.MessageBytes);
        byte[] page = await client.Connection.ReadAsync(new Request.EventsOfId(stored.Id, bounds), isLive, token).ConfigureAwait(false);
        return Page<StoredEvent>.Decode(page, StoredEvent.Read).Items.Select(static e => EventRecord.Decode(e.Record))
            .FirstOrDefault(record => record.Payload.Content.Blob != old.Payload.Content.Blob);
    }

    private RaftActorsException? TryAdd(List<EventEnvelope> group, StoredEvent stored, EventRecord record, byte[] bytes)
    {
        try
        {
            object value = serializer.Deserialize(record.Payload, bytes);
            object[] events = [.. adapters.Get(value.GetType()).FromJournal(value, record.AdapterManifest).Events];
            Sequence offset = new(stored.Offset);
            group.AddRange(events.Select(e => new EventEnvelope(offset, stored.Id, stored.SequenceNr, e, record.Timestamp, record.Tags)));
            return null;
        }
        catch (Exception e)
        {
            // The application's serializers and adapters may throw anything.
            return new RaftActorsException(unreadable.Describe(stored.Id, stored, e), e);
        }
    }
}
