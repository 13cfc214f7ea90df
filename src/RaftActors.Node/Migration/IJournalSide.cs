using RaftActors.Persistence.Format;

namespace RaftActors.Node.Migration;

/// <summary>A journal with its snapshots, as the source or the destination of a copy. Reads come in pages of bounded size.</summary>
internal interface IJournalSide
{
    /// <summary>For messages and marks. It has no secret, and no host, so that a copy can continue from a replica.</summary>
    string Name { get; }

    /// <summary>An event may become visible after one with a higher offset.</summary>
    bool CommitsOutOfOrder { get; }

    bool KeepsWriters { get; }

    /// <summary>The name of the source of an unfinished copy into this journal; otherwise empty.</summary>
    Task<string> ReadMarkAsync();

    /// <summary>No event is stored above this offset, and a copy into this journal has passed all below.</summary>
    Task<long> ReadLastOffsetAsync();

    /// <summary>The highest offset that a projection can have seen, also if that event is deleted.</summary>
    Task<long> ReadHeadAsync();

    /// <summary>In the order of their offsets, without the deleted ones.</summary>
    IAsyncEnumerable<IReadOnlyList<CopiedEvent>> ReadEventsAsync(long after);

    /// <summary>In any order, including those whose events are all deleted.</summary>
    IAsyncEnumerable<IReadOnlyList<StoredId>> ReadIdsAsync();

    /// <summary>In any order, with inline content.</summary>
    IAsyncEnumerable<IReadOnlyList<SnapshotRecord>> ReadSnapshotsAsync();

    async Task<bool> IsEmptyAsync() =>
        await ReadLastOffsetAsync().ConfigureAwait(false) == 0
        && !await ReadIdsAsync().AnyAsync(static page => page.Count > 0).ConfigureAwait(false)
        && !await ReadSnapshotsAsync().AnyAsync(static page => page.Count > 0).ConfigureAwait(false);

    /// <summary>Sets the mark. False, with nothing changed, if an actor or another copy has come first.</summary>
    Task<bool> TryBeginAsync(string source);

    /// <summary>After a failure, the first ones of them may be stored.</summary>
    Task AppendAsync(IReadOnlyList<CopiedEvent> events);

    /// <summary>Deletes their events up to <see cref="StoredId.DeletedTo"/>, and keeps that number. Idempotent.</summary>
    Task DeleteEventsAsync(IReadOnlyList<StoredId> ids);

    /// <summary>Keeps their highest numbers where these are higher than its own, and deletes nothing. Idempotent.</summary>
    Task RaiseHighestAsync(IReadOnlyList<StoredId> ids);

    /// <summary>None of them exists yet.</summary>
    Task AddSnapshotsAsync(IReadOnlyList<SnapshotRecord> snapshots);

    Task DeleteSnapshotsAsync(IReadOnlyList<SnapshotRecord> snapshots);

    /// <summary>Removes the mark. New events get offsets above the head.</summary>
    Task FinishAsync(long head);
}
