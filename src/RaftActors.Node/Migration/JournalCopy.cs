using RaftActors.Internal.Diagnostics;
using RaftActors.Persistence.Format;

namespace RaftActors.Node.Migration;

/// <summary>
/// Makes one journal equal to another. Its only state is the destination, which is marked from before the first write until it is verified.
/// Every step adds what is missing there, so one procedure begins a copy, resumes it, and catches up with a source that has changed.
/// The result of each procedure is a line of JSON.
/// </summary>
internal sealed class JournalCopy(IJournalSide source, IJournalSide destination, MigrationProgress progress)
{
    // The SQL plugin gives up a write after 10 s. Its queries wait as long for a missing offset.
    private static readonly TimeSpan LateCommitsWithin = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan IdleFor = TimeSpan.FromSeconds(1);

    private long _copied;

    /// <summary>Copies the rest from a source that is no longer in use, verifies all, and removes the mark.</summary>
    public async Task<string> FinishAsync()
    {
        long head = await source.ReadHeadAsync().ConfigureAwait(false);
        long last = await source.ReadLastOffsetAsync().ConfigureAwait(false);
        if (!await BeginAsync().ConfigureAwait(false))
        {
            return await ConfirmAsync().ConfigureAwait(false);
        }

        // Events are only appended, so one that is passed before its commit would be missing for good.
        if (source.CommitsOutOfOrder)
        {
            await Task.Delay(IdleFor).ConfigureAwait(false);
            await RequireUnchangedAsync(head).ConfigureAwait(false);
        }

        await CopyEventsAsync(last).ConfigureAwait(false);
        await CopyDeletionsAsync(head).ConfigureAwait(false);
        await CopySnapshotsAsync().ConfigureAwait(false);
        Verification verification = new(source, destination, progress);
        string? difference = await verification.RunAsync().ConfigureAwait(false);
        await RequireUnchangedAsync(head).ConfigureAwait(false);
        if (difference is not null)
        {
            throw new MigrationException(
                $"The verification failed: {difference}. The copy stays unfinished. If either side was in use, stop that and run the "
                + "command again. If the difference remains, start over with an empty destination.");
        }

        await destination.FinishAsync(head).ConfigureAwait(false);
        return ResultOf(verification);
    }

    /// <summary>Copies what a source that is in use has so far, and leaves the mark.</summary>
    public async Task<string> CatchUpAsync()
    {
        long last = await source.ReadLastOffsetAsync().ConfigureAwait(false);
        if (!await BeginAsync().ConfigureAwait(false))
        {
            return await ConfirmAsync().ConfigureAwait(false);
        }

        Task committed = Task.Delay(source.CommitsOutOfOrder ? LateCommitsWithin : TimeSpan.Zero);
        await CopySnapshotsAsync().ConfigureAwait(false);
        progress.Begin("waiting for the writes that were in progress at the start");
        await committed.ConfigureAwait(false);
        await CopyEventsAsync(last).ConfigureAwait(false);
        return OperatorJson.Write(new { Outcome = "unfinished", CopiedEvents = _copied, Offset = last });
    }

    /// <summary>Changes nothing.</summary>
    public async Task<string> VerifyAsync()
    {
        Verification verification = new(source, destination, progress);
        if (await verification.RunAsync().ConfigureAwait(false) is { } difference)
        {
            throw new MigrationException($"The journals differ: {difference}.");
        }

        await RequireFinishedAsync(source).ConfigureAwait(false);
        await RequireFinishedAsync(destination).ConfigureAwait(false);
        return ResultOf(verification);
    }

    private static async Task RequireFinishedAsync(IJournalSide side)
    {
        if (await side.ReadMarkAsync().ConfigureAwait(false) is { Length: > 0 } mark)
        {
            throw new MigrationException($"The copy from {mark} into {side.Name} is unfinished. Run its command again first.");
        }
    }

    /// <summary>False if the destination has data and no mark, so that it must not be changed.</summary>
    private async Task<bool> BeginAsync()
    {
        await RequireFinishedAsync(source).ConfigureAwait(false);
        if (await destination.ReadMarkAsync().ConfigureAwait(false) is { Length: > 0 } mark)
        {
            return mark == source.Name
                ? true
                : throw new MigrationException(
                    $"The destination holds an unfinished copy from {mark}, and this source is {source.Name}. Nothing was changed.");
        }

        if (!await destination.IsEmptyAsync().ConfigureAwait(false))
        {
            return false;
        }

        return await destination.TryBeginAsync(source.Name).ConfigureAwait(false)
            ? true
            : throw new MigrationException(
                "Another copy or an application has just begun to write to the destination. Nothing was changed by this run.");
    }

    /// <summary>The data are either those of an earlier run that succeeded, or somebody else's.</summary>
    private async Task<string> ConfirmAsync()
    {
        Verification verification = new(source, destination, progress);
        return await verification.RunAsync().ConfigureAwait(false) is { } difference
            ? throw new MigrationException(
                $"The destination is not empty, and differs from the source: {difference}. Nothing was changed. A copy needs an empty "
                + "destination, and cannot be continued once it has finished.")
            : ResultOf(verification);
    }

    private async Task RequireUnchangedAsync(long head)
    {
        if (await source.ReadHeadAsync().ConfigureAwait(false) is var now && now != head)
        {
            throw new MigrationException(
                $"The source is still in use: its highest offset went from {head} to {now}. The copy stays unfinished. Stop the "
                + "application and run the command again, or add --live to copy what there is so far.");
        }
    }

    private async Task CopyEventsAsync(long last)
    {
        progress.Begin("copying events", last);
        long after = await destination.ReadLastOffsetAsync().ConfigureAwait(false);
        await foreach (IReadOnlyList<CopiedEvent> page in source.ReadEventsAsync(after).ReadAheadAsync().ConfigureAwait(false))
        {
            CopiedEvent[] events = [.. page.TakeWhile(e => e.Offset <= last)];
            if (events.Length > 0)
            {
                await destination.AppendAsync(events).ConfigureAwait(false);
                _copied += events.Length;
                progress.Advance(events.Length, events[^1].Offset);
            }

            if (events.Length < page.Count)
            {
                return;
            }
        }
    }

    private async Task CopyDeletionsAsync(long head)
    {
        progress.Begin("copying deletions");
        SetDifference difference = await SetDifference.OfAsync(
            DeleteAsync().SelectMany(static page => page).Select(SetDifference.EntryOf),
            destination.ReadIdsAsync().ItemsAsync().Select(SetDifference.EntryOf),
            progress).ConfigureAwait(false);
        if (difference.FirstBucket < 0)
        {
            return;
        }

        // An ID whose last event was removed keeps its number. That of a new event must not be taken for one.
        await foreach (IReadOnlyList<StoredId> page in source.ReadIdsAsync().ConfigureAwait(false))
        {
            if (page.Where(id => difference.MayDiffer(id.Id, 0)).ToList() is [_, ..] differing)
            {
                await RequireUnchangedAsync(head).ConfigureAwait(false);
                await destination.RaiseHighestAsync(differing).ConfigureAwait(false);
            }
        }

        async IAsyncEnumerable<IReadOnlyList<StoredId>> DeleteAsync()
        {
            await foreach (IReadOnlyList<StoredId> page in source.ReadIdsAsync().ReadAheadAsync().ConfigureAwait(false))
            {
                if (page.Where(static id => id.DeletedTo > 0).ToList() is [_, ..] deleted)
                {
                    await destination.DeleteEventsAsync(deleted).ConfigureAwait(false);
                }

                yield return page;
            }
        }
    }

    private async Task CopySnapshotsAsync()
    {
        Func<SnapshotRecord, bool> isOutdated = static _ => true;
        if (await destination.ReadSnapshotsAsync().AnyAsync(static page => page.Count > 0).ConfigureAwait(false))
        {
            progress.Begin("comparing snapshots");
            SetDifference difference =
                await SetDifference.OfAsync(EntriesOf(source), EntriesOf(destination), progress).ConfigureAwait(false);
            if (difference.FirstBucket < 0)
            {
                return;
            }

            progress.Begin("removing outdated snapshots");
            isOutdated = snapshot => difference.MayDiffer(snapshot.Id, snapshot.SequenceNr);

            // Not ahead: a side does one thing at a time.
            await ForOutdatedAsync(destination.ReadSnapshotsAsync(), destination.DeleteSnapshotsAsync).ConfigureAwait(false);
        }

        progress.Begin("copying snapshots");
        await ForOutdatedAsync(source.ReadSnapshotsAsync().ReadAheadAsync(), destination.AddSnapshotsAsync).ConfigureAwait(false);

        async Task ForOutdatedAsync(IAsyncEnumerable<IReadOnlyList<SnapshotRecord>> pages, Func<IReadOnlyList<SnapshotRecord>, Task> change)
        {
            await foreach (IReadOnlyList<SnapshotRecord> page in pages.ConfigureAwait(false))
            {
                if (page.Where(isOutdated).ToList() is [_, ..] outdated)
                {
                    await change(outdated).ConfigureAwait(false);
                    progress.Advance(outdated.Count);
                }
            }
        }

        static IAsyncEnumerable<SetDifference.Entry> EntriesOf(IJournalSide side) =>
            side.ReadSnapshotsAsync().ItemsAsync().Select(SetDifference.EntryOf);
    }

    private string ResultOf(Verification found) =>
        OperatorJson.Write(new { Outcome = "done", CopiedEvents = _copied, found.Events, PersistenceIds = found.Ids, found.Snapshots });
}
