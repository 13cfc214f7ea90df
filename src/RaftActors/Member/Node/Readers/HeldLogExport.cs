using RaftActors.Features.Readers;
using RaftActors.Internal.Client.Readers;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members.Snapshots;
using RaftActors.Internal.Scheduling;
using RaftActors.Persistence;

namespace RaftActors.Internal.Members.Node.Readers;

/// <summary>
/// Adds the <see cref="HeldCommands"/> to a snapshot that leaves this member. It reads them as a subscription does, and stores nothing:
/// what does not fit in memory is read again when its block is due.
/// </summary>
internal sealed class HeldLogExport(
    StreamLink link, RaftClock clock, Lazy<SnapshotStorage> storage, ReaderLease lease, CancellationToken cancellation)
{
    private const int ChunkBytes = 256 << 10;
    private const int MaxBytesInMemory = 16 << 20;
    private const int MaxAttempts = 3;
    private const int MaxFailedPages = 5;

    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(20);

    /// <summary>Starts the lease before the snapshot is chosen. False if the member cannot do that at the moment.</summary>
    public async Task<bool> TryLeaseAsync() => await AskForReadersAsync().ConfigureAwait(false) is not null;

    /// <summary>A header whose blocks the storage loads like those of any other; the same header if no reader needs more.</summary>
    /// <exception cref="HeldLogException">The commands cannot be read.</exception>
    public async Task<StoredSnapshotHeader> ExtendAsync(StoredSnapshotHeader snapshot)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                PendingReaders.Held held = await AskForReadersAsync().ConfigureAwait(false)
                    ?? throw new HeldLogException("the member has not loaded its state");
                if (snapshot.Info.Last.Index < held.CompleteFrom)
                {
                    throw new HeldLogException("the member has meanwhile dropped commands that a reader holds in this snapshot; try again");
                }

                List<Chunk> chunks = await ScanAsync(held.Positions, snapshot.Info.Last.Index).ConfigureAwait(false);
                return chunks.Count == 0 ? snapshot : await ComposeAsync(snapshot, chunks).ConfigureAwait(false);
            }
            catch (HeldLogException) when (attempt < MaxAttempts)
            {
                // The node may be restarting, or loading a snapshot.
                await Task.Delay(link.Settings.HeartbeatInterval, cancellation).ConfigureAwait(false);
            }
        }
    }

    /// <summary>The chunks from the lowest reader that is within its limit up to the snapshot.</summary>
    private async Task<List<Chunk>> ScanAsync(LogIndex[] readers, LogIndex snapshot)
    {
        List<Chunk> chunks = [];
        long bytes = 0;
        for (LogIndex after = readers.FirstOrDefault(snapshot); after < snapshot; after = chunks[^1].Last)
        {
            (byte[] data, LogIndex last) = await EncodeAsync(after, snapshot, ChunkBytes).ConfigureAwait(false);
            bytes += data.Length;
            chunks.Add(new Chunk(after, last, data.Length, bytes <= MaxBytesInMemory ? data : null));
        }

        int needless = 0;
        foreach (LogIndex reader in readers)
        {
            for (; needless < chunks.Count && chunks[needless].Last <= reader; needless++)
            {
                bytes -= chunks[needless].Size;
            }

            // The reader may have processed most of its chunk.
            if (needless == chunks.Count || bytes - chunks[needless].Size <= link.Settings.SnapshotReservedForReaders)
            {
                return chunks[needless..];
            }
        }

        return [];
    }

    private async Task<StoredSnapshotHeader> ComposeAsync(StoredSnapshotHeader snapshot, List<Chunk> chunks)
    {
        (long prefix, long held) = await SnapshotContent.MeasureAsync(PiecedBytes.Of(storage.Value, snapshot)).ConfigureAwait(false);
        byte[] table = HeldCommands.EncodeTable([.. chunks.Select(c => (c.After, c.Last, c.Size))]);
        byte[] head = [.. SnapshotContent.HeadWithExtension(prefix - held, table.Length + chunks.Sum(c => (long)c.Size)), .. table];
        PiecedBytes content = new();
        content.Add(head.Length, () => Task.FromResult<ReadOnlyMemory<byte>>(head));
        foreach (Chunk chunk in chunks)
        {
            content.Add(chunk.Size, async () =>
                chunk.Data ?? (await EncodeAsync(chunk.After, chunk.Last, int.MaxValue).ConfigureAwait(false)).Data);
        }

        // Without the commands that this snapshot had when it came here.
        content.Add(storage.Value, snapshot, SnapshotContent.HeadSize + held);
        return await storage.Value.ComposeAsync(snapshot.Info, content, link.Settings.SnapshotBlockBytes, cancellation).ConfigureAwait(false);
    }

    /// <summary>Encodes commands up to an index, or until there are enough. The same range always gives the same bytes.</summary>
    private async Task<(byte[] Data, LogIndex Last)> EncodeAsync(LogIndex after, LogIndex upTo, int enough)
    {
        using MemoryStream bytes = new();
        BinaryWriter to = new(bytes);
        LogIndex last = after;
        while (last < upTo && bytes.Length < enough)
        {
            CommandPage page = await ReadPageAsync(last).ConfigureAwait(false);
            last = LogIndex.Min(page.Last, upTo);
            foreach (EntryBatch batch in page.Batches.Where(b => b.LastIndex >= page.First && b.FirstEntryIndex <= last))
            {
                if (batch.FirstEntryIndex != batch.FirstIndex)
                {
                    HeldCommands.WriteGap(to, after, batch);
                }

                foreach (LogEntry entry in (page with { Batches = [batch], Last = last }).Entries())
                {
                    HeldCommands.WriteCommand(to, after, entry.Id.Index, entry.Data.Span);
                }
            }
        }

        return (bytes.ToArray(), last);
    }

    private async Task<CommandPage> ReadPageAsync(LogIndex after)
    {
        TimeSpan deadline = clock.Now + link.Settings.ClientTimeout;
        for (int failures = 0; ;)
        {
            switch (await AskAsync<PendingCommandPage.Outcome>(
                then => new PendingCommandPage(after, waits: true, PageContent.Commands) { OnAnswer = then }).ConfigureAwait(false))
            {
                case PendingCommandPage.Found found:
                    return found.Page;
                case PendingCommandPage.Compacted:
                    throw new HeldLogException($"the entries after {after} were compacted meanwhile");
                case PendingCommandPage.Failed failed when !failed.MayPass || ++failures >= MaxFailedPages:
                    throw new HeldLogException(failed.Reason);
                case var _ when clock.Now >= deadline:
                    throw new HeldLogException($"the member does not deliver the entries after {after}");
            }

            await Task.Delay(RetryAfter, cancellation).ConfigureAwait(false);
        }
    }

    private Task<PendingReaders.Held?> AskForReadersAsync() =>
        AskAsync<PendingReaders.Held?>(then => new PendingReaders(lease) { OnAnswer = then });

    // Not through the request's own task, which always continues on the thread pool, even in virtual time.
    private async Task<T> AskAsync<T>(Func<Action<T>, PendingRequest<T>> create)
    {
        cancellation.ThrowIfCancellationRequested();
        TaskCompletionSource<T> answer = new();
        PendingRequest<T> request = create(answer.SetResult);
        request.Deadline = clock.Now + link.Settings.ClientTimeout;
        using CancellationTokenSource limit = new(link.Settings.ClientTimeout);
        _ = limit.Token.Register(request.TimeOut);
        link.Gate.SendUncounted(request);
        T result = await answer.Task.ConfigureAwait(false);
        await WorkScheduler.LeaveActorThread();
        return result;
    }

    private sealed record Chunk(LogIndex After, LogIndex Last, int Size, byte[]? Data);
}
