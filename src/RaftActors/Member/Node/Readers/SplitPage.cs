using RaftActors.Internal.Client.Readers;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Members.Node.Readers;

/// <summary>
/// The latest page that a client fetches in parts. Reading and encoding it again for each part would take time in the square of its size.
/// Thread-safe; a race only costs another encoding.
/// </summary>
internal sealed class SplitPage
{
    private volatile Kept? _kept;

    public void Keep(PageQuery query, PageReply whole, TimeSpan now) => _kept = new Kept(query with { Offset = 0 }, whole, now);

    /// <summary>Null unless the query continues this page.</summary>
    public ReadCompleted? TryContinue(PageQuery query, int maxBytes, TimeSpan now)
    {
        if (query.Offset == 0 || _kept is not { } kept || kept.Start != query with { Offset = 0 })
        {
            return null;
        }

        _kept = kept.Whole.IsLastPart(query.Offset, maxBytes) ? null : kept with { UsedAt = now };
        return kept.Whole.EncodePart(query.Offset, maxBytes);
    }

    /// <summary>Its client may have gone.</summary>
    public void Expire(RaftClock clock)
    {
        if (_kept is { } kept && clock.Now - kept.UsedAt > PageQuery.Wait)
        {
            _kept = null;
        }
    }

    private sealed record Kept(PageQuery Start, PageReply Whole, TimeSpan UsedAt);
}
