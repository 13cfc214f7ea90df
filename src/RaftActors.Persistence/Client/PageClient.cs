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

    public IAsyncEnumerable<Page<StoredEvent>> EventsOf(string id, long from, long to, bool isLive, CancellationToken cancellation) =>
        ReadAsync(
            bounds => new Request.EventsOfId(id, bounds),
            StoredEvent.Read,
            new PageBounds(Math.Max(from, 1) - 1, to, Seen: 0, connection.MessageBytes),
            isLive ? ChangeFeed.TopicOfId(id) : null,
            cancellation);

    public IAsyncEnumerable<Page<StoredEvent>> EventsInOrder(string? tag, long after, bool isLive, CancellationToken cancellation) =>
        ReadAsync(
            bounds => new Request.EventsInOrder(tag, bounds),
            StoredEvent.Read,
            new PageBounds(after, long.MaxValue, Seen: after, connection.MessageBytes),
            !isLive ? null : tag is null ? ChangeFeed.Everything : ChangeFeed.TopicOfTag(tag),
            cancellation);

    public IAsyncEnumerable<Page<StoredId>> Ids(bool isLive, CancellationToken cancellation) =>
        ReadAsync(
            static bounds => new Request.Ids(bounds),
            StoredId.Read,
            new PageBounds(0, long.MaxValue, Seen: 0, connection.MessageBytes),
            isLive ? ChangeFeed.Everything : null,
            cancellation);

    /// <summary>The offset after which this many events follow, or all.</summary>
    public async Task<long> OffsetBeforeLastAsync(string? tag, long count, bool isLive, CancellationToken cancellation)
    {
        long offset = long.MaxValue;
        while (count > 0)
        {
            Request.CountBack request = new(tag, offset, count);
            byte[] answer = await connection.ReadAsync(request, isLive, cancellation).ConfigureAwait(false);
            (offset, count) = Binary.Decode(answer, static from => (from.ReadNumber(), from.ReadNumber()));
        }

        return offset;
    }

    private async IAsyncEnumerable<Page<T>> ReadAsync<T>(
        Func<PageBounds, Request> request,
        Func<BinaryReader, T> read,
        PageBounds bounds,
        string? liveTopic,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        bool isLive = liveTopic is not null;
        for (bool isFirst = true; isFirst || bounds.After < bounds.UpTo; isFirst = false)
        {
            using ChangeFeed.Wait? wait = liveTopic is null ? null : _feed.Watch(liveTopic);
            Page<T> page = Page<T>.Decode(await connection.ReadAsync(request(bounds), isLive, cancellation).ConfigureAwait(false), read);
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
