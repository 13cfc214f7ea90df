using RaftActors.Persistence.Format;
using Entry = RaftActors.Node.Migration.SetDifference.Entry;

namespace RaftActors.Node.Migration;

/// <summary>Reads two journals from end to end, and compares everything that actors and queries can see.</summary>
internal sealed class Verification(IJournalSide source, IJournalSide destination, MigrationProgress progress)
{
    public long Events { get; private set; }

    public long Ids { get; private set; }

    public long Snapshots { get; private set; }

    /// <summary>The first difference as a phrase; null if there is none.</summary>
    public async Task<string?> RunAsync() =>
        await CompareEventsAsync().ConfigureAwait(false)
        ?? await CompareIdsAsync().ConfigureAwait(false)
        ?? await CompareSnapshotsAsync().ConfigureAwait(false);

    private async Task<string?> CompareEventsAsync()
    {
        progress.Begin("verifying events", await source.ReadLastOffsetAsync().ConfigureAwait(false));
        IAsyncEnumerator<CopiedEvent> copies = destination.ReadEventsAsync(0).ItemsAsync().GetAsyncEnumerator();
        await using (copies.ConfigureAwait(false))
        {
            await foreach (CopiedEvent original in source.ReadEventsAsync(0).ItemsAsync().ConfigureAwait(false))
            {
                if (!await copies.MoveNextAsync().ConfigureAwait(false) || copies.Current.Offset > original.Offset)
                {
                    return OnlyIn(source, original);
                }

                if (copies.Current.Offset < original.Offset)
                {
                    return OnlyIn(destination, copies.Current);
                }

                if (WhatDiffers(original, copies.Current) is { } part)
                {
                    return $"{original} differs in its {part}";
                }

                Events++;
                progress.Advance(1, original.Offset);
            }

            return await copies.MoveNextAsync().ConfigureAwait(false) ? OnlyIn(destination, copies.Current) : null;
        }
    }

    // Not the adapter's manifest, for which the SQL plugin has no column.
    private string? WhatDiffers(CopiedEvent original, CopiedEvent copy)
    {
        (EventRecord a, EventRecord b) = (original.Record, copy.Record);
        return (original.Id, original.SequenceNr) != (copy.Id, copy.SequenceNr) ? "persistence ID or number"
            : !a.Payload.Content.Inline.AsSpan().SequenceEqual(b.Payload.Content.Inline) ? "payload"
            : (a.Payload.SerializerId, a.Payload.Manifest) != (b.Payload.SerializerId, b.Payload.Manifest) ? "serializer or manifest"
            : !a.Tags.SequenceEqual(b.Tags, StringComparer.Ordinal) ? "tags"
            : a.Timestamp != b.Timestamp ? "timestamp"
            : a.WriterGuid != b.WriterGuid && source.KeepsWriters && destination.KeepsWriters ? "writer"
            : null;
    }

    private async Task<string?> CompareIdsAsync()
    {
        progress.Begin("verifying persistence IDs");
        string? differing = null;
        (Ids, string? difference) = await CompareAsync(
            side => side.ReadIdsAsync().ItemsAsync().Select(SetDifference.EntryOf),
            entry => $"persistence ID '{differing = entry.Id}'",
            "highest sequence number").ConfigureAwait(false);
        return differing is not null && await FindTwinAsync(differing).ConfigureAwait(false) is { } twin
            ? $"{difference}. The database may take it for '{twin}', as many collations ignore case and trailing spaces. Give the rows "
                + "of one actor one spelling, and different actors a binary collation"
            : difference;
    }

    private async Task<string?> FindTwinAsync(string id) =>
        await source.ReadIdsAsync().Concat(destination.ReadIdsAsync()).ItemsAsync().Select(static other => other.Id)
            .FirstOrDefaultAsync(other => other != id && other.TrimEnd(' ').Equals(id.TrimEnd(' '), StringComparison.OrdinalIgnoreCase))
            .ConfigureAwait(false);

    private async Task<string?> CompareSnapshotsAsync()
    {
        progress.Begin("verifying snapshots");
        (Snapshots, string? difference) = await CompareAsync(
            side => side.ReadSnapshotsAsync().ItemsAsync().Select(SetDifference.EntryOf),
            static entry => $"snapshot {entry.Number} of '{entry.Id}'",
            "payload, serializer, manifest or timestamp").ConfigureAwait(false);
        return difference;
    }

    private async Task<(long Count, string? Difference)> CompareAsync(
        Func<IJournalSide, IAsyncEnumerable<Entry>> read, Func<Entry, string> name, string contents)
    {
        SetDifference difference = await SetDifference.OfAsync(read(source), read(destination), progress).ConfigureAwait(false);
        int bucket = difference.FirstBucket;
        if (bucket < 0)
        {
            return (difference.SourceCount, null);
        }

        // A second pass finds the item, to name it.
        List<Entry> originals = await read(source).Where(IsInBucket).ToListAsync().ConfigureAwait(false);
        List<Entry> copies = await read(destination).Where(IsInBucket).ToListAsync().ConfigureAwait(false);
        IEnumerable<string> changed = originals.Except(copies).Select(original =>
            copies.Exists(copy => (copy.Id, copy.Number) == (original.Id, original.Number))
                ? $"{name(original)} differs in its {contents}"
                : OnlyIn(source, name(original)));
        IEnumerable<string> added = copies.Except(originals).Select(copy => OnlyIn(destination, name(copy)));
        return (0, changed.Concat(added).FirstOrDefault("one of them is being changed"));

        bool IsInBucket(Entry entry) => difference.BucketOf(entry.Id, entry.Number) == bucket;
    }

    private static string OnlyIn(IJournalSide side, object item) => $"{item} is only in {side.Name}";
}
