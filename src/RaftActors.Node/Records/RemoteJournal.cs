using RaftActors.Internal.Operations.State;
using RaftActors.Node.Migration;
using RaftActors.Persistence.Format;

namespace RaftActors.Node.Records;

/// <summary>The replicated journal, for an operator who need not be a client. Each read is a page, so writers never wait long.</summary>
internal sealed class RemoteJournal(RemoteState state)
{
    private const int TransferBytes = Limits.PartsForOperator * Limits.Part;

    /// <summary>In the order of their bytes in UTF-8.</summary>
    public async IAsyncEnumerable<IdUsage> IdsAsync(string prefix, bool withBytes)
    {
        IdUsage? open = null;
        for (Request.Usage? request = Request.Usage.Of(prefix, withBytes); request is not null;)
        {
            (IReadOnlyList<IdUsage> items, request) = UsagePage.Decode(await ReadAsync(request).ConfigureAwait(false));
            foreach (IdUsage item in items)
            {
                if (open is { } complete && complete.Stored.Id != item.Stored.Id)
                {
                    yield return complete;
                    open = null;
                }

                open = open?.Plus(item) ?? item;
            }
        }

        if (open is { } last)
        {
            yield return last;
        }
    }

    public IAsyncEnumerable<JournalRecord> EventsAsync(string id, long from, long to) =>
        PagesAsync(bounds => new Request.EventsOfId(id, bounds), from, to).Select(e => JournalRecord.Of(e with { Id = id }));

    public IAsyncEnumerable<JournalRecord> EventAtAsync(long offset) =>
        PagesAsync(static bounds => new Request.EventsInOrder(null, bounds), offset, offset).Select(JournalRecord.Of);

    public async IAsyncEnumerable<JournalRecord> SnapshotsAsync(string id, long from, long to)
    {
        for (long after = from - 1; ;)
        {
            byte[] answer = await ReadAsync(new Request.NextSnapshots(id, after, Limits.Message)).ConfigureAwait(false);
            SnapshotRecord[] page = Binary.Decode(answer, static bytes => bytes.ReadList(SnapshotRecord.Read));
            SnapshotRecord[] wanted = [.. page.TakeWhile(snapshot => snapshot.Id == id && snapshot.SequenceNr <= to)];
            foreach (SnapshotRecord snapshot in wanted)
            {
                yield return JournalRecord.Of(snapshot);
                after = snapshot.SequenceNr;
            }

            if (wanted.Length == 0 || wanted.Length < page.Length)
            {
                yield break;
            }
        }
    }

    /// <summary>The numbers of an ID, which are 0 if it has never written an event.</summary>
    public async Task<StoredId> NumbersOfAsync(string id)
    {
        Request.EventsOfId none = new(id, new PageBounds(long.MaxValue, long.MaxValue, Seen: 0, Limits.Message));
        Page<StoredEvent> page = Page<StoredEvent>.Decode(await ReadAsync(none).ConfigureAwait(false), StoredEvent.Read);
        return new StoredId(id, page.End, page.DeletedTo);
    }

    /// <summary>The payload's bytes: all, or at least <see cref="Limits.Part"/> of them.</summary>
    /// <exception cref="MigrationException">It was changed meanwhile.</exception>
    public async Task<byte[]> LoadAsync(JournalRecord record, bool isWhole)
    {
        Content content = record.Payload.Content;
        if (!content.IsBlob)
        {
            return content.Inline.ToArray();
        }

        using MigrationProgress progress = new();
        progress.Begin("reading the payload, bytes");
        byte[] bytes = new byte[isWhole ? content.Length : Math.Min(content.Length, Limits.Part)];
        for (int at = 0; at < bytes.Length; at += TransferBytes)
        {
            Request.Parts request = new(content.Blob, at / Limits.Part, isWhole ? Limits.PartsForOperator : 1);
            byte[] found = await ReadAsync(request).ConfigureAwait(false);
            if (found.Length != Math.Min(TransferBytes, bytes.Length - at))
            {
                throw new MigrationException($"While it was read, {record} was deleted or replaced. Run the command again.");
            }

            found.CopyTo(bytes, at);
            progress.Advance(found.Length);
        }

        return bytes;
    }

    /// <summary>Uploads the bytes if they are too many to be inline.</summary>
    public async Task<Content> StoreAsync(Content content)
    {
        if (content.Inline.Count <= Limits.Inline)
        {
            return content;
        }

        using MigrationProgress progress = new();
        progress.Begin("uploading the payload, bytes");
        long blob = Random.Shared.NextInt64(1, long.MaxValue);
        for (int at = 0; at < content.Length; at += TransferBytes)
        {
            ReadOnlyMemory<byte> bytes = content.Inline.AsMemory(at, Math.Min(TransferBytes, content.Length - at));
            try
            {
                await ChangeAsync(new Repair.Upload(blob, at / Limits.Part, bytes)).ConfigureAwait(false);
            }
            catch (StateRequestException e) when (e.IsOutcomeUnknown)
            {
                throw new MigrationException("Nothing was replaced: the upload was interrupted. Run the command again.", inner: e);
            }

            progress.Advance(bytes.Length);
        }

        return Content.InBlob(blob, content.Length);
    }

    public Task<StateChange> ChangeAsync(Repair repair) => state.ChangeAsync(repair.Encode(), CancellationToken.None);

    private async Task<byte[]> ReadAsync(Request request) =>
        (await state.ReadAsync(request.Encode(), CancellationToken.None).ConfigureAwait(false)).ToArray();

    private async IAsyncEnumerable<StoredEvent> PagesAsync(Func<PageBounds, Request> request, long from, long to)
    {
        for (PageBounds bounds = new(Math.Max(from, 1) - 1, to, Seen: 0, Limits.Message); bounds.After < bounds.UpTo;)
        {
            Page<StoredEvent> page = Page<StoredEvent>.Decode(await ReadAsync(request(bounds)).ConfigureAwait(false), StoredEvent.Read);
            foreach (StoredEvent stored in page.Items)
            {
                yield return stored;
            }

            bounds = bounds with { After = page.Position, UpTo = page.End };
        }
    }
}
