using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Persistence;
using RaftActors.Configuration;
using RaftActors.Features.Comparison;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.Resources;
using RaftActors.Internal.Network.Compression;
using RaftActors.Persistence;

namespace RaftActors.Internal.Members.Snapshots;

/// <summary>
/// Snapshots of one member in an Akka.Persistence snapshot store. A store keeps one object under one sequence number, and a large object blocks it; so the content is cut into blocks
/// with numbers of their own: the snapshot's index, then 20 bits for the block. The header has the highest, so it is what the store finds first.
/// </summary>
/// <remarks>
/// Of a range, only the upper end may be trusted: the store of Akka.Persistence.Sql knows no lower one. It answers a question for one number with the newest up to it, and would delete everything up to it. So what is
/// read is compared with what was asked for, and what is deleted is either one number or all below one. And no number is written a second time, where stores differ in which of the two they find.
/// </remarks>
internal sealed class SnapshotStorage(
    IActorRef store,
    string persistenceId,
    TimeSpan timeout,
    Func<IActorRef, object, TimeSpan, Task<object>>? ask = null,
    StreamSettings? compression = null)
{
    /// <summary>All numbers below the header's.</summary>
    public const int MaxBlocks = HeaderNumber;

    /// <summary>Above every index that a snapshot may have.</summary>
    public static readonly LogIndex Highest = new(1L << 62);

    private const int HeaderNumber = SnapshotNumbers.Header;
    private const long Markers = SnapshotNumbers.Markers;
    private const long VerdictNumber = 1;

    private readonly ConditionalWeakTable<StoredSnapshotHeader, PiecedBytes> _composed = [];
    private readonly SnapshotNumbers _numbers = new(persistenceId);

    /// <summary>
    /// The block saves of all sinks that may still be running, including sinks that have failed or were abandoned. <see cref="BeginAsync"/>
    /// waits for them and ignores their failures, so that no late save lands in the next snapshot's place.
    /// </summary>
    private readonly List<Task> _saving = [];

    /// <summary>Where the store keeps its files; null if that is not known.</summary>
    public Volume? Disk { get; init; }

    /// <summary>Blocks may take less space than their length.</summary>
    public bool Compresses => compression is { Compression: not CompressionAlgorithm.Off };

    private Func<bool>? HasMemberEnded { get; init; }

    private string VerdictId => VerdictIdOf(persistenceId);

    /// <summary>The snapshots of a member. The store is looked up when it is needed: a stream without snapshots needs none.</summary>
    public static Lazy<SnapshotStorage> Of(StreamLink member, NodeEnvironment environment, ActorSystem system) => new(() =>
    {
        IActorRef store = Akka.Persistence.Persistence.Instance.Apply(system).SnapshotStoreFor(environment.SnapshotPlugin);
        string id = IdOf(PersistenceIds.Of(member.Id, member.Self));
        return new SnapshotStorage(store, id, member.Settings.SnapshotTimeout, environment.AskSnapshotStore, member.Settings)
        {
            Disk = environment.Resources.Snapshots,
            HasMemberEnded = () => member.Gate.Ended,
        };
    });

    /// <summary>Under which name the snapshots of a member are stored.</summary>
    public static string IdOf(string persistenceId) => $"{persistenceId}-snapshots";

    /// <summary>
    /// Under which name the verdict about the snapshots of that name is stored. It has its own, because old snapshots are deleted by range,
    /// and Akka's local store finds files by the beginning of the name.
    /// </summary>
    public static string VerdictIdOf(string snapshotsId) => $"verdict-of-{snapshotsId}";

    /// <summary>To be called before the first block: what an unfinished snapshot may have left under this index is none from here on.</summary>
    public async Task BeginAsync(LogIndex snapshot)
    {
        // A sink that has failed, or was given up, may still have blocks on their way to these places.
        await AwaitSavesAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await MarkRangeAsync(snapshot).ConfigureAwait(false);
        await DeleteOneAsync(_numbers.PlaceOf(snapshot, HeaderNumber)).ConfigureAwait(false);
    }

    /// <summary>Stores a block, in the place of one that an unfinished snapshot may have left. How many it left is not known, and a store that is asked may not find a damaged one; so each place is cleared when its turn comes.</summary>
    public Task SaveBlockAsync(LogIndex snapshot, int block, StoredSnapshotBlock data)
    {
        Task saving = ReplaceBlockAsync(snapshot, block, data);
        lock (_saving)
        {
            _saving.RemoveAll(static earlier => earlier.IsCompletedSuccessfully);
            _saving.Add(saving);
        }

        return saving;
    }

    public async Task SaveHeaderAsync(StoredSnapshotHeader header)
    {
        // An empty snapshot was never begun.
        await MarkRangeAsync(header.Info.Last.Index).ConfigureAwait(false);
        await SaveAsync(_numbers.PlaceOf(header.Info.Last.Index, HeaderNumber), header).ConfigureAwait(false);
    }

    /// <summary>The header of a snapshot.</summary>
    /// <exception cref="SnapshotUnusableException">There is none, or it cannot be read.</exception>
    public async Task<StoredSnapshotHeader> LoadHeaderAsync(LogIndex snapshot) =>
        await LoadAsync(snapshot, HeaderNumber, $"the header of snapshot {snapshot}").ConfigureAwait(false) as StoredSnapshotHeader
        ?? throw new SnapshotUnusableException($"the header of snapshot {snapshot} has an unexpected type");

    /// <summary>Whether a snapshot of this index was completed.</summary>
    public async Task<bool> ExistsAsync(LogIndex snapshot) =>
        await NewestPartBelowAsync(snapshot.Next).ConfigureAwait(false) == (snapshot, HeaderNumber);

    /// <summary>A snapshot that is not stored. <see cref="LoadBlockAsync"/> reads its blocks from the content.</summary>
    public async Task<StoredSnapshotHeader> ComposeAsync(
        SnapshotInfo info, PiecedBytes content, int blockBytes, CancellationToken cancellation)
    {
        List<int> blocks = [];
        uint checksum = 0;
        for (long offset = 0; offset < content.Length; offset += blockBytes)
        {
            cancellation.ThrowIfCancellationRequested();
            blocks.Add((int)Math.Min(blockBytes, content.Length - offset));
            checksum = Crc32C.Compute(await content.ReadAsync(offset, blocks[^1]).ConfigureAwait(false), checksum);
        }

        StoredSnapshotHeader header = new(info, checksum, blocks);
        _composed.Add(header, content);
        return header;
    }

    /// <summary>One block of a snapshot, checked.</summary>
    /// <exception cref="SnapshotUnusableException">There is none, or it cannot be read.</exception>
    public async Task<StoredSnapshotBlock> LoadBlockAsync(StoredSnapshotHeader header, int block)
    {
        if (_composed.TryGetValue(header, out PiecedBytes? content))
        {
            byte[] bytes = await content.ReadAsync((long)block * header.Blocks[0], header.Blocks[block]).ConfigureAwait(false);
            return new StoredSnapshotBlock(bytes, Crc32C.Compute(bytes));
        }

        string what = $"block {block} of snapshot {header.Info.Last.Index}";
        StoredSnapshotBlock? data = await LoadAsync(header.Info.Last.Index, block, what).ConfigureAwait(false) as StoredSnapshotBlock;
        return data?.Data.Length == header.Blocks[block] ? data : throw new SnapshotUnusableException($"{what} has an unexpected type");
    }

    /// <summary>Reads a whole snapshot and compares its checksum.</summary>
    /// <exception cref="SnapshotUnusableException">It is not whole, or damaged.</exception>
    public async Task<StoredSnapshotHeader> VerifyAsync(LogIndex snapshot)
    {
        StoredSnapshotHeader header = await LoadHeaderAsync(snapshot).ConfigureAwait(false);
        await new SnapshotSource(this, header).CopyAsync(static _ => Task.CompletedTask, CancellationToken.None).ConfigureAwait(false);
        return header;
    }

    /// <summary>The newest snapshot below <paramref name="index"/>, whole or not; zero when there is none.</summary>
    public async Task<LogIndex> NewestBelowAsync(LogIndex index) => (await NewestPartBelowAsync(index).ConfigureAwait(false)).Index;

    /// <summary>Deletes the blocks of snapshots above <paramref name="newest"/> that never got a header, because a crash or a full disk ended them. Before a new one is begun.</summary>
    public async Task DeleteUnfinishedAsync(LogIndex newest, bool alsoFinished = false)
    {
        for (LogIndex index = Highest; index > newest;)
        {
            (index, int block) = await NewestPartBelowAsync(index).ConfigureAwait(false);
            if (index > newest && block != HeaderNumber)
            {
                // Those after it too: they were being written, and a store does not find what it cannot read.
                await DeleteAsync(index, block + 1 + SnapshotSink.MaxSaving).ConfigureAwait(false);
            }
            else if (index > newest && alsoFinished)
            {
                // Without its header, the next round finds it unfinished.
                await BeginAsync(index).ConfigureAwait(false);
                index = await ExistsAsync(index).ConfigureAwait(false) ? index : index.Next;
            }
        }
    }

    /// <summary>Deletes every snapshot below <paramref name="index"/>.</summary>
    public async Task DeleteBelowAsync(LogIndex index)
    {
        // The first id first: that deletion waits for backups which read an older snapshot.
        long range = SnapshotNumbers.RangeOf(index);
        long most = SnapshotNumbers.NumberOf(index, 0) - 1;
        await DeleteUpToAsync(0, range == 0 ? most : Markers, "old snapshots").ConfigureAwait(false);
        if (range > 0)
        {
            await DeleteRangesBelowAsync(range).ConfigureAwait(false);
            await DeleteUpToAsync(range, most, "old snapshots").ConfigureAwait(false);
        }
    }

    /// <summary>Deletes the snapshots between two, one by one: a store can delete no range but a prefix.</summary>
    public async Task DeleteBetweenAsync(LogIndex older, LogIndex newer)
    {
        while ((newer = await NewestBelowAsync(newer).ConfigureAwait(false)) > older)
        {
            try
            {
                await DeleteAsync(newer, (await LoadHeaderAsync(newer).ConfigureAwait(false)).Blocks.Count).ConfigureAwait(false);
            }
            catch (SnapshotUnusableException e) when (!StorageTrouble.MayBeTransient(e))
            {
                // Blocks without a header go with the older snapshot.
            }
        }
    }

    /// <summary>Deletes every snapshot, and the verdict about them.</summary>
    public async Task DeleteAllAsync()
    {
        await DeleteUpToAsync(0, Markers, "the snapshots").ConfigureAwait(false);
        await DeleteRangesBelowAsync(SnapshotNumbers.RangeOf(Highest)).ConfigureAwait(false);
        await StoreVerdictAsync(null).ConfigureAwait(false);
    }

    /// <summary>Null if none is stored.</summary>
    /// <exception cref="SnapshotUnusableException">It cannot be read.</exception>
    public async Task<StoredVerdict?> LoadVerdictAsync() =>
        await AskAsync(new LoadSnapshot(VerdictId, new(VerdictNumber), VerdictNumber)).ConfigureAwait(false) switch
        {
            LoadSnapshotResult { Snapshot: null } => null,
            LoadSnapshotResult { Snapshot.Snapshot: StoredSnapshotBlock block } => StoredVerdict.Decode(block.Data.Span)
                ?? throw new SnapshotUnusableException("the verdict is damaged, or of another version"),
            LoadSnapshotFailed failed => throw new SnapshotUnusableException(failed.Cause.FullMessage(), failed.Cause),
            _ => throw new SnapshotUnusableException("the verdict is damaged"),
        };

    /// <summary>Replaces the stored verdict; null only deletes it.</summary>
    public async Task StoreVerdictAsync(StoredVerdict? verdict)
    {
        await DeleteOneAsync((VerdictId, VerdictNumber), "the verdict").ConfigureAwait(false);
        if (verdict?.Encode() is { } bytes)
        {
            await SaveAsync((VerdictId, VerdictNumber), new StoredSnapshotBlock(bytes, Crc32C.Compute(bytes))).ConfigureAwait(false);
        }
    }

    /// <summary>Deletes one snapshot of so many blocks, finished or not.</summary>
    public async Task DeleteAsync(LogIndex snapshot, int blocks)
    {
        await BeginAsync(snapshot).ConfigureAwait(false);
        for (int block = 0; block < blocks; block++)
        {
            await DeleteOneAsync(_numbers.PlaceOf(snapshot, block)).ConfigureAwait(false);
        }
    }

    private async Task ReplaceBlockAsync(LogIndex snapshot, int block, StoredSnapshotBlock data)
    {
        await DeleteOneAsync(_numbers.PlaceOf(snapshot, block)).ConfigureAwait(false);
        if (compression is not null && PackedBytes.Pack(compression, data.Data.Span, 0) is { } compressed)
        {
            data = new StoredSnapshotBlock(data.Data, data.Checksum) { Compressed = compressed };
        }

        await SaveAsync(_numbers.PlaceOf(snapshot, block), data).ConfigureAwait(false);
    }

    private Task AwaitSavesAsync()
    {
        lock (_saving)
        {
            // Of a single task, WhenAll would return that task. Its second awaiter would then continue on the thread pool.
            Task all = Task.WhenAll([.. _saving, Task.CompletedTask]);
            _saving.RemoveAll(static save => save.IsCompleted);
            return all;
        }
    }

    private async Task<(LogIndex Index, int Block)> NewestPartBelowAsync(LogIndex index)
    {
        for (LogIndex last = index.Previous; ;)
        {
            long range = SnapshotNumbers.RangeOf(last);
            long number = await NewestNumberAsync(0, range == 0 ? SnapshotNumbers.NumberOf(last, HeaderNumber) : Markers + range)
                .ConfigureAwait(false) ?? 0;
            if (number < Markers)
            {
                return SnapshotNumbers.PartAt(0, number);
            }

            range = number - Markers;
            last = LogIndex.Min(last, SnapshotNumbers.Before(range + 1));
            number = await NewestNumberAsync(range, SnapshotNumbers.NumberOf(last, HeaderNumber)).ConfigureAwait(false) ?? 0;
            if (number > 0)
            {
                return SnapshotNumbers.PartAt(range, number);
            }

            last = SnapshotNumbers.Before(range);
        }
    }

    private async Task MarkRangeAsync(LogIndex snapshot)
    {
        long marker = Markers + SnapshotNumbers.RangeOf(snapshot);
        if (marker > Markers && await NewestNumberAsync(0, marker).ConfigureAwait(false) != marker)
        {
            byte[] content = [1];
            await DeleteOneAsync((persistenceId, marker)).ConfigureAwait(false);
            await SaveAsync((persistenceId, marker), new StoredSnapshotBlock(content, Crc32C.Compute(content))).ConfigureAwait(false);
        }
    }

    /// <summary>Deletes the ranges below this one, and their markers. The caller has deleted the snapshots of range 0.</summary>
    private async Task DeleteRangesBelowAsync(long range)
    {
        long highestMarker = Markers + range - 1;
        long? marker = await NewestNumberAsync(0, highestMarker).ConfigureAwait(false);
        if (marker == 0)
        {
            return;
        }

        for (; marker > Markers; marker = await NewestNumberAsync(0, marker.Value - 1).ConfigureAwait(false))
        {
            await DeleteRangeAsync(marker.Value - Markers).ConfigureAwait(false);
        }

        // Any marker that remains is damaged, and the store does not tell its number. So the ranges are deleted in turn until it is gone.
        LoadSnapshot remaining = new(persistenceId, new(highestMarker), highestMarker);
        for (long next = 1; await AskAsync(remaining).ConfigureAwait(false) is LoadSnapshotFailed { Cause: var cause }; next++)
        {
            if (next >= Math.Min(range, SnapshotNumbers.UsualRanges))
            {
                throw new SnapshotUnusableException($"old snapshots cannot be listed: {cause.FullMessage()}", cause);
            }

            await DeleteRangeAsync(next).ConfigureAwait(false);
        }
    }

    private async Task DeleteRangeAsync(long range)
    {
        await DeleteUpToAsync(range, long.MaxValue, "old snapshots").ConfigureAwait(false);
        await DeleteOneAsync((persistenceId, Markers + range)).ConfigureAwait(false);
    }

    private Task DeleteUpToAsync(long range, long most, string what) =>
        DeleteAsync(new DeleteSnapshots(_numbers.IdOf(range), new SnapshotSelectionCriteria(most, DateTime.MaxValue, 0, null)), what);

    /// <summary>Returns the highest number in a range, up to a limit: 0 if there is none, and null if that part cannot be read.</summary>
    private async Task<long?> NewestNumberAsync(long range, long most)
    {
        object answer = await AskAsync(new LoadSnapshot(_numbers.IdOf(range), new(most), most)).ConfigureAwait(false);
        return answer switch
        {
            LoadSnapshotResult { Snapshot: { } found } => found.Metadata.SequenceNr,
            LoadSnapshotFailed { Cause: var cause } when StorageTrouble.IsShortage(cause) =>
                throw new SnapshotUnusableException($"the snapshots cannot be listed: {cause.FullMessage()}", cause),
            LoadSnapshotFailed => null,
            _ => 0,
        };
    }

    private async Task DeleteOneAsync((string Id, long Number) place, string what = "an unfinished snapshot")
    {
        RequireMember(place.Id);
        await DeleteAsync(new DeleteSnapshot(new SnapshotMetadata(place.Id, place.Number, DateTime.MinValue)), what).ConfigureAwait(false);
    }

    /// <summary>
    /// A snapshot may still be under way when its member stops. It must end there, because the member's data may then be deleted, or a
    /// successor may write the same places. A verdict is completed, because half of its replacement would lose it.
    /// </summary>
    private void RequireMember(string id)
    {
        if (id != VerdictId && HasMemberEnded?.Invoke() == true)
        {
            throw new SnapshotUnusableException("the stream has stopped");
        }
    }

    private async Task DeleteAsync(object request, string what)
    {
        object answer = await AskAsync(request).ConfigureAwait(false);
        if (((answer as DeleteSnapshotFailure)?.Cause ?? (answer as DeleteSnapshotsFailure)?.Cause) is { } cause)
        {
            throw new SnapshotUnusableException($"{what} could not be deleted: {cause.FullMessage()}", cause);
        }
    }

    private async Task SaveAsync((string Id, long Number) at, object data)
    {
        RequireMember(at.Id);
        SnapshotMetadata place = new(at.Id, at.Number, DateTime.UtcNow);
        if (await AskAsync(new SaveSnapshot(place, data)).ConfigureAwait(false) is SaveSnapshotFailure failure)
        {
            throw new SnapshotUnusableException($"the snapshot store failed to write: {failure.Cause.FullMessage()}", failure.Cause);
        }
    }

    private async Task<object> LoadAsync(LogIndex snapshot, int block, string what)
    {
        (string id, long number) = _numbers.PlaceOf(snapshot, block);
        return await AskAsync(new LoadSnapshot(id, new(number, DateTime.MaxValue, number, null), number)).ConfigureAwait(false) switch
        {
            LoadSnapshotResult { Snapshot: { } found } when found.Metadata.SequenceNr == number =>
                found.Snapshot is UnreadableEvent bad ? throw new SnapshotUnusableException($"{what} is {bad.Error}") : found.Snapshot,
            LoadSnapshotFailed failed =>
                throw new SnapshotUnusableException($"{what} cannot be read: {failed.Cause.FullMessage()}", failed.Cause),
            _ => throw new SnapshotUnusableException($"{what} is not in the snapshot store"),
        };
    }

    private async Task<object> AskAsync(object request)
    {
        try
        {
            return await (ask is null ? store.Ask<object>(request, timeout) : ask(store, request, timeout)).ConfigureAwait(false);
        }
        catch (AskTimeoutException e)
        {
            throw new SnapshotUnusableException($"the snapshot store did not answer within {timeout}", e);
        }
    }
}
