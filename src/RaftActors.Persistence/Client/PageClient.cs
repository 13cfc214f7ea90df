using System.Runtime.CompilerServices;
using RaftActors.Persistence.Format;

namespace RaftActors.Persistence.Client;

/// <summary>
/// Reads events and persistence IDs, a page each time that the caller asks. A current read ends where the journal ended at its first page.
/// A live one then waits for more, also through outages. Thread-safe.
/// </summary>
internal sealed class PageClient(Connection connection)
{
    private readonly ChangeFeed _feed = new(connection);

    // Apart, because live reads keep their turn through an outage. Recoveries are current reads, by default 50 at once.
    private readonly ReadGate _live = new(connection, limit: 32, waitsForever: true);
    private readonly ReadGate _current = new(connection, limit: 128, waitsForever: false);

    /// <summary>How many requests the readers have sent, and how many answers their shared wait has had.</summary>
    public long Requests => _live.Requests + _current.Requests + _feed.Rounds;

    public IAsyncEnumerable<Page<StoredEvent>> EventsOf(string id, long from, long to, bool isLive, CancellationToken cancellation) =>
        ReadAsync(
            bounds => new Request.EventsOfId(id, bounds),
            StoredEvent.Read,
            new PageBounds(Math.Max(from, 1) - 1, to, Seen: 0, connection.MessageBytes),
            isLive ? ChangeFeed.TopicOfId(id) : null,
            cancellation);

    public IAsyncEnumerable<Page<StoredEvent>> EventsInOrder(string? tag, long after, bool isLive, CancellationToken cancellation) =>
        EventsInOrder(tag, after, long.MaxValue, isLive, cancellation);

    /// <summary>Starts with the last events that exist now, or with all if there are fewer.</summary>
    public async IAsyncEnumerable<Page<StoredEvent>> LastEvents(
        string? tag, long count, bool isLive, [EnumeratorCancellation] CancellationToken cancellation)
    {
        // Counted from a fixed end, so that concurrent writes do not widen a current read.
        ReadGate gate = isLive ? _live : _current;
        long end = Binary.Decode(await gate.ReadAsync(new Request.Status(), cancellation).ConfigureAwait(false), JournalStatus.Read).Head;
        long after = end;
        while (count > 0)
        {
            byte[] answer = await gate.ReadAsync(new Request.CountBack(tag, after, count), cancellation).ConfigureAwait(false);
            (after, count) = Binary.Decode(answer, static from => (from.ReadNumber(), from.ReadNumber()));
        }

        end = isLive ? long.MaxValue : end;
        await foreach (Page<StoredEvent> page in EventsInOrder(tag, after, end, isLive, cancellation).ConfigureAwait(false))
        {
            yield return page;
        }
    }

    public IAsyncEnumerable<Page<StoredId>> Ids(bool isLive, CancellationToken cancellation) =>
        ReadAsync(
            static bounds => new Request.Ids(bounds),
            StoredId.Read,
            new PageBounds(0, long.MaxValue, Seen: 0, connection.MessageBytes),
            isLive ? ChangeFeed.Everything : null,
            cancellation);

    private IAsyncEnumerable<Page<StoredEvent>> EventsInOrder(string? tag, long after, long upTo, bool isLive, CancellationToken token) =>
        ReadAsync(
            bounds => new Request.EventsInOrder(tag, bounds),
            StoredEvent.Read,
            new PageBounds(after, upTo, Seen: after, connection.MessageBytes),
            !isLive ? null : tag is null ? ChangeFeed.Everything : ChangeFeed.TopicOfTag(tag),
            token);

    private async IAsyncEnumerable<Page<T>> ReadAsync<T>(
        Func<PageBounds, Request> request,
        Func<BinaryReader, T> read,
        PageBounds bounds,
        string? liveTopic,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        bool isLive = liveTopic is not null;
        ReadGate gate = isLive ? _live : _current;
        for (bool isFirst = true; isFirst || bounds.After < bounds.UpTo; isFirst = false)
        {
            using ChangeFeed.Wait? wait = liveTopic is null ? null : _feed.Watch(liveTopic);
            Page<T> page = Page<T>.Decode(await gate.ReadAsync(request(bounds), cancellation).ConfigureAwait(false), read);
            if (bounds.Seen > page.Head && (isLive || !isFirst))
            {
                // Waiting for that offset would silently skip the events up to there.
                throw new RaftActorsException(
                    $"The journal ends at offset {page.Head}, so offset {bounds.Seen} is from another journal, or from before a restore. "
                    + $"Rebuild the projection, or continue after offset {page.Head}.");
            }

            bounds = bounds with { After = page.Position, UpTo = isLive ? bounds.UpTo : page.End, Seen = page.Head };
            yield return page;
            if (wait is not null && page.Position >= page.End && bounds.After < bounds.UpTo)
            {
                await wait.Changed.WaitAsync(cancellation).ConfigureAwait(false);
            }
        }
    }
}
