using System.IO.Pipelines;
using Akka.Actor;
using RaftActors.Features.Readers;
using RaftActors.Features.Tables;
using RaftActors.Features.Versions;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members;
using RaftActors.Internal.Members.Node.Readers;
using RaftActors.Internal.Members.Snapshots;
using RaftActors.Internal.Scheduling;
using RaftActors.Persistence;

namespace RaftActors.Internal.Operations.Backup;

/// <summary>
/// Produces the backup of streams that run on this node, one after the other. Each is a snapshot if the state machine gives one, and
/// the committed entries that the snapshot does not cover: none, some or the whole log. A state on disk is always a copy.
/// </summary>
[LogCategory("RaftActors.Backup")]
internal sealed class BackupSource(ActorSystem system, NodeEnvironment environment, SnapshotPins pins, RaftStream[] streams)
{
    /// <summary>
    /// How often a backup asks for a snapshot. Each request waits up to <c>snapshot-timeout</c>, and a large state may need several.
    /// </summary>
    private const int MaxSnapshotWaits = 60;

    /// <summary>The pause before a read barrier that has failed, or a probe of the member's status, is repeated.</summary>
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>The id that all streams of this backup carry. A restore derives their new identities from it.</summary>
    private readonly Guid _backupId = Guid.NewGuid();

    /// <summary>
    /// Gets texts about the progress of copying a state on disk, during which no byte of the backup is written, and null at its end.
    /// </summary>
    public Action<string?>? OnCopying { get; init; }

    /// <summary>The time on the node's monotonic clock, for deadlines.</summary>
    private TimeSpan Now => environment.Clock.Now;

    /// <summary>
    /// Writes a backup of all the streams to a pipe, one after the other. It fails at the first stream that fails or stops.
    /// </summary>
    /// <exception cref="BackupException">A stream cannot be backed up here.</exception>
    public async Task WriteAsync(PipeWriter to, CancellationToken cancellation)
    {
        BackupWriter writer = new(to, cancellation);
        foreach (RaftStream stream in streams)
        {
            using CancellationTokenSource either = CancellationTokenSource.CreateLinkedTokenSource(cancellation, stream.Link.Gate.Finished);
            try
            {
                StreamBackup backup = await WriteStreamAsync(stream, writer, either.Token).ConfigureAwait(false);
                BackupLogLines.BackedUp(StreamLog.Of(system, this, stream.Definition), stream.NodeId, backup);
            }
            catch (Exception e) when (!cancellation.IsCancellationRequested)
            {
                // Journal and snapshot store plugins may throw anything.
                string reason = stream.Link.Gate.WhyFinished is { } why ? $"the stream {why}" : e.FullMessage();
                BackupLogLines.Failed(StreamLog.Of(system, this, stream.Definition), stream.Id, stream.NodeId, reason);
                throw new BackupException(
                    $"Node {stream.NodeId} cannot back up stream {stream.Definition.Label}: {reason.TrimEnd('.')}.", e);
            }
        }

        await writer.EndAsync().ConfigureAwait(false);
    }

    /// <summary>
    /// Writes one stream with every write that was acknowledged before the call: confirms a read index, gets a snapshot or a copy of the
    /// state on disk, and writes the entries after it and then the snapshot.
    /// </summary>
    /// <returns>The stream record that was written.</returns>
    private async Task<StreamBackup> WriteStreamAsync(RaftStream stream, BackupWriter writer, CancellationToken cancellation)
    {
        DateTimeOffset takenAt = environment.Clock.Date;
        Lazy<SnapshotStorage> storage = SnapshotStorage.Of(stream.Link, environment, system);
        using ReaderLease lease = new() { IsForNewSnapshot = true }, fallbackLease = new();
        HeldLogExport heldLog = new(stream.Link, environment.Clock, storage, lease, cancellation);
        HeldLogExport fallback = new(stream.Link, environment.Clock, storage, fallbackLease, cancellation);
        LogIndex needed = await ReadIndexAsync(stream, [heldLog, fallback], cancellation).ConfigureAwait(false);
        using IDisposable hold = stream.Link.Status.IsOnDisk
            ? await CopyStoreAsync(stream, needed, cancellation).ConfigureAwait(false)
            : pins.Hold(SnapshotStorage.IdOf(PersistenceIds.Of(stream.Id, stream.NodeId)));
        using Contents? contents = hold is StoreCopy copy
            ? await OpenCopyAsync(stream, storage.Value, copy.Index, cancellation).ConfigureAwait(false)
            : await TryOpenMemoryAsync(stream, storage, needed, cancellation).ConfigureAwait(false);
        if (contents is null)
        {
            // The state has moved to disk meanwhile, so it has to be copied from there.
            return await WriteStreamAsync(stream, writer, cancellation).ConfigureAwait(false);
        }

        (StreamStatus status, StoredSnapshotHeader? snapshot, CommittedLog log) = contents;
        if (status.SnapshotIndex >= needed)
        {
            // It would bring along commands that the readers have passed since the older snapshot, and those may hold deleted data.
            fallbackLease.Dispose();
        }

        if (snapshot is not null)
        {
            snapshot = await (fallbackLease.IsOver ? heldLog : fallback).ExtendAsync(snapshot).ConfigureAwait(false);
        }

        StreamBackup backup = new()
        {
            BackupId = _backupId,
            Id = stream.Id,
            Name = stream.Definition.Name,
            Catalog = environment.Catalogs.Named(stream.Definition.Catalog)?.Key,
            Identity = status.Identity,
            TakenAt = takenAt,
            Term = status.Term,
            LastIndex = log.Last,
            SnapshotIndex = status.SnapshotIndex,
            SnapshotTerm = snapshot?.Info.Last.Term ?? Term.Zero,
            SnapshotBytes = snapshot?.TotalSize ?? 0,
            Bytes = log.Bytes + (snapshot?.TotalSize ?? 0),
            EffectiveVersion = status.EffectiveVersion,
            SqliteVersion = status.SqliteVersion,
        };
        await writer.BeginStreamAsync(backup).ConfigureAwait(false);

        // The entries first: unlike the snapshot, they are not pinned.
        await log.CopyAsync(writer, cancellation).ConfigureAwait(false);
        if (snapshot is not null)
        {
            Throttle throttle = new(hold is StoreCopy ? stream.Link.Settings.SnapshotBytesPerSecond : 0);
            await new SnapshotSource(storage.Value, snapshot).CopyAsync(WriteBlockAsync, cancellation).ConfigureAwait(false);

            async Task WriteBlockAsync(ReadOnlyMemory<byte> block)
            {
                // The linked token learns of a stop only later, on the thread pool.
                stream.Link.Gate.Finished.ThrowIfCancellationRequested();
                await throttle.WaitAsync(environment.Clock, block.Length, cancellation).ConfigureAwait(false);
                await writer.WriteSnapshotAsync(block).ConfigureAwait(false);
            }
        }

        return backup;
    }

    /// <summary>
    /// Has the member copy its state on disk into a snapshot that covers at least this index. Pending deletions are completed first, so
    /// that the backup does not hold deleted data.
    /// </summary>
    private async Task<StoreCopy> CopyStoreAsync(RaftStream stream, LogIndex needed, CancellationToken cancellation)
    {
        // A stream that was founded a moment ago has no schema yet, and nothing to copy.
        await WaitForStatusAsync(stream, static s => s.EffectiveVersion > 0, cancellation).ConfigureAwait(false);
        try
        {
            OnCopying?.Invoke($"node {stream.NodeId} is removing deleted data from stream {stream.Definition.Label}");
            if (await Deletions.AwaitAsync(stream, cancellation).ConfigureAwait(false) is { IsDeleting: true })
            {
                PurgeLogLines.BackupHasDeletedData(StreamLog.Of(system, this, stream.Definition), stream.Id, stream.NodeId);
            }

            // Batches remove expired results, old events and the words of deleted rows only as they add others.
            PendingStatePurge records = new(LogIndex.Zero) { IsOfRecordsOnly = true };
            await stream.AskAsync(records, stream.Link.Settings.ClientTimeout, cancellation).ConfigureAwait(false);

            // A copy from before the last deletion is not shared.
            needed = LogIndex.Max(needed, (await stream.ProbeAsync(cancellation).ConfigureAwait(false)).AppliedIndex);
            return await StoreCopy.TakeAsync(stream, needed, OnCopying, cancellation).ConfigureAwait(false);
        }
        finally
        {
            OnCopying?.Invoke(null);
        }
    }

    /// <summary>
    /// For a stream whose state is on disk: returns the contents of its backup, which are the snapshot with the copy of that state at an
    /// index, and no entries. The member may have taken snapshots or moved to a newer state machine version since the copy began, so those
    /// fields of its status are set back to the copy's.
    /// </summary>
    private async Task<Contents> OpenCopyAsync(RaftStream stream, SnapshotStorage storage, LogIndex index, CancellationToken cancellation)
    {
        StreamStatus status = await WaitForStatusAsync(stream, s => s.CommitIndex >= index, cancellation).ConfigureAwait(false);
        StoredSnapshotHeader header = await storage.LoadHeaderAsync(index).WaitAsync(cancellation).ConfigureAwait(false);
        LogRules rules = LogRules.None;
        List<SnapshotSection> sections = [];
        await SnapshotContent.ReadPrefixAsync(new SnapshotReadStream(storage, header), found => rules = found, sections)
            .WaitAsync(cancellation).ConfigureAwait(false);
        return SnapshotContent.IsOfStore(sections)
            ? new Contents(status with { SnapshotIndex = index, EffectiveVersion = rules.Version }, header, LogOf(stream, index, index))
            : throw new BackupException($"snapshot {index} holds no copy of its state on disk");
    }

    /// <summary>Creates the reader for a member's journal entries after one index, up to and including another.</summary>
    private CommittedLog LogOf(RaftStream stream, LogIndex after, LogIndex last) =>
        new(system, environment.JournalPlugin, PersistenceIds.Of(stream.Id, stream.NodeId), after.Next, last);

    /// <summary>
    /// Gets the snapshot and the entries for the backup of a state in memory. Returns null if the state has moved to disk meanwhile, so
    /// that its newest snapshot has no content.
    /// </summary>
    private async Task<Contents?> TryOpenMemoryAsync(
        RaftStream stream, Lazy<SnapshotStorage> storage, LogIndex needed, CancellationToken cancellation)
    {
        try
        {
            return await OpenMemoryAsync(stream, storage, needed, cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (e is SnapshotUnusableException or BackupException && stream.Link.Status.IsOnDisk)
        {
            return null;
        }
    }

    /// <summary>
    /// Takes a new snapshot, and returns the newest one with the entries after it, which have been scanned for their size. An older
    /// snapshot would do too, but it and its entries would hold data that has been deleted since.
    /// </summary>
    private async Task<Contents> OpenMemoryAsync(
        RaftStream stream, Lazy<SnapshotStorage> storage, LogIndex needed, CancellationToken cancellation)
    {
        await TakeSnapshotAsync(stream, needed, cancellation).ConfigureAwait(false);
        Contents found = await NewestContentsAsync(stream, storage, needed, cancellation).ConfigureAwait(false);
        try
        {
            await found.Log.ScanAsync(cancellation).ConfigureAwait(false);
            return found;
        }
        catch
        {
            found.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Returns the member's newest snapshot, if any, and the entries after it that the backup needs to cover an index. It waits until those
    /// entries are durable and decided, which means that it is settled whether each is applied or skipped.
    /// </summary>
    private async Task<Contents> NewestContentsAsync(
        RaftStream stream, Lazy<SnapshotStorage> storage, LogIndex needed, CancellationToken cancellation)
    {
        StreamStatus status = await WaitForStatusAsync(stream, s => s.DecidedIndex >= needed, cancellation).ConfigureAwait(false);
        LogIndex snapshot = status.SnapshotIndex;

        // Not just up to the read index: the decision to skip an entry comes after that entry.
        LogIndex last = snapshot >= needed ? snapshot : status.DecidedIndex;
        await WaitForStatusAsync(stream, s => s.DurableIndex >= last, cancellation).ConfigureAwait(false);
        return new Contents(
            status,
            snapshot == LogIndex.Zero ? null : await storage.Value.LoadHeaderAsync(snapshot).WaitAsync(cancellation).ConfigureAwait(false),
            LogOf(stream, snapshot, last));
    }

    /// <summary>
    /// Returns an index that covers every acknowledged write, confirmed by a quorum. First it leases the commands that durable readers have
    /// not processed yet, so that the member keeps them for the backup. It retries for twice the client timeout, to outlast an election,
    /// and then throws. On a log-only member, it throws at once.
    /// </summary>
    private async Task<LogIndex> ReadIndexAsync(RaftStream stream, HeldLogExport[] heldLogs, CancellationToken cancellation)
    {
        TimeSpan deadline = Now + (2 * stream.Link.Settings.ClientTimeout);
        while (true)
        {
            // The lease comes first, so that it sees the readers' positions at every index where the backup may end.
            bool isLeased = !(await Task.WhenAll(heldLogs.Select(held => held.TryLeaseAsync())).ConfigureAwait(false)).Contains(false);
            ReadAnswer answer = await stream.ReadBarrierAsync(ReadConsistency.Linearizable, cancellation).ConfigureAwait(false);
            StreamStatus status = await stream.ProbeAsync(cancellation).ConfigureAwait(false);
            if (status.Membership.Find(stream.NodeId) is { Kind: MemberKind.LogOnly })
            {
                throw new BackupException("it is a log-only member, which has no state. Ask another node");
            }

            if (answer is ReadCompleted completed && isLeased)
            {
                return completed.AppliedIndex;
            }

            ReadFailed failed = answer as ReadFailed ?? new("it cannot tell which commands its readers hold", NodeId.None, CanRetry: true);
            if (!failed.CanRetry || Now >= deadline)
            {
                throw new BackupException($"it cannot confirm that it has every acknowledged write ({failed.Reason})");
            }

            await Task.Delay(RetryInterval, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Asks the member for a snapshot that covers an index, and asks again after a timeout. A failed snapshot is no error here, because the
    /// log holds what the newest snapshot lacks.
    /// </summary>
    private async Task TakeSnapshotAsync(RaftStream stream, LogIndex needed, CancellationToken cancellation)
    {
        bool mayHaveJoinedEarlier = true;
        for (int waits = 0; waits < MaxSnapshotWaits; waits++)
        {
            TimeSpan asked = Now;
            SnapshotAnswer answer = await stream.TakeSnapshotAsync(cancellation).ConfigureAwait(false);
            if (answer is SnapshotCompleted completed && completed.Index < needed && mayHaveJoinedEarlier)
            {
                // The request has joined a snapshot that began before the backup.
                mayHaveJoinedEarlier = false;
            }
            else if (answer is SnapshotCompleted || Now - asked < stream.Link.Settings.SnapshotTimeout)
            {
                return;
            }
        }
    }

    /// <summary>Polls the member's status until a condition holds, and returns that status. It throws after the client timeout.</summary>
    private async Task<StreamStatus> WaitForStatusAsync(RaftStream stream, Func<StreamStatus, bool> holds, CancellationToken cancellation)
    {
        TimeSpan deadline = Now + stream.Link.Settings.ClientTimeout;
        while (true)
        {
            StreamStatus status = await stream.ProbeAsync(cancellation).ConfigureAwait(false);
            if (holds(status))
            {
                return status;
            }

            if (Now >= deadline)
            {
                throw new BackupException(status.HealthReason ?? "its journal does not keep up");
            }

            await Task.Delay(RetryInterval, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// What goes into the backup of one stream: the member's status, its snapshot if it has one, and the entries after that.
    /// </summary>
    private sealed record Contents(StreamStatus Status, StoredSnapshotHeader? Snapshot, CommittedLog Log) : IDisposable
    {
        public void Dispose() => Log.Dispose();
    }
}
