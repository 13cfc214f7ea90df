using System.Buffers.Binary;
using System.Security.Cryptography;
using Akka.Actor;
using RaftActors.Configuration;
using RaftActors.Internal.Host;
using RaftActors.Internal.Members;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Internal.Members.Log;
using RaftActors.Internal.Members.Log.Databases;
using RaftActors.Internal.Members.Snapshots;
using RaftActors.Internal.Operations.Bootstrap;

namespace RaftActors.Internal.Operations.Backup;

/// <summary>
/// Writes one stream of a backup into the storage of a new member. Entries keep their terms and indexes. The member continues with a term
/// and indexes far above them (a new epoch), so that it reuses none of the history that was lost.
/// </summary>
/// <remarks>
/// Until the last write, the journal's founding record names <see cref="Unfinished"/> as its owner. A member refuses another node's
/// journal, so an interrupted restore cannot be taken for a stream with less data, and the next restore knows that it may erase it.
/// </remarks>
internal sealed class StreamRestore(
    ActorSystem system, StreamDatabases databases, StreamSettings settings, StreamBackup backup, NodeId node, StreamMembership membership)
    : IDisposable
{
    /// <summary>How many bytes of entries are collected before they are written to the journal.</summary>
    private const int WriteBytes = 1 << 20;

    /// <summary>
    /// The random incarnation ID of the new member, by which its peers tell this disk from any other with the same node id; never 0.
    /// </summary>
    private readonly ulong _incarnation = BinaryPrimitives.ReadUInt64LittleEndian(RandomNumberGenerator.GetBytes(sizeof(ulong))) | 1;

    /// <summary>Joins the backup's small batches into larger ones, so that the journal gets fewer events.</summary>
    private readonly BatchJoiner _joiner = BatchJoiner.For(settings);

    /// <summary>The events that the next <see cref="FlushAsync"/> writes to the journal.</summary>
    private List<RaftEvent> _pending = [];

    /// <summary>The bytes of entries that have been taken from the backup since the last write to the journal.</summary>
    private long _pendingBytes;

    /// <summary>The last entry that has been taken from the backup; at first, the last one that its snapshot covers.</summary>
    private EntryId _lastEntry = new(backup.SnapshotTerm, backup.SnapshotIndex);

    /// <summary>
    /// Writes the backup's snapshot to the snapshot store, from its first record until the stream is complete; otherwise null.
    /// </summary>
    private SnapshotWriteStream? _snapshot;

    /// <summary>The actor that reads and writes the member's journal while the member does not run; null until it is opened.</summary>
    private IActorRef? _journal;

    /// <summary>
    /// True if <see cref="IsFreeAsync"/> has found events in the journal, as from an interrupted restore, which are erased first.
    /// </summary>
    private bool _mustErase;

    /// <summary>The stream record of the copy that is restored.</summary>
    public StreamBackup Backup => backup;

    /// <summary>The founding membership of the stream in the new cluster, with its new identity.</summary>
    public StreamMembership Membership => membership;

    /// <inheritdoc cref="NodeEnvironment.StateDirectory"/>
    public string? StateDirectory { get; init; }

    /// <summary>
    /// True if the storage was already restored from the same backup, with the same members and label. Set by <see cref="IsFreeAsync"/>.
    /// </summary>
    public bool HasSameIdentity { get; private set; }

    /// <summary>
    /// A node id other than this node's, which the journal names as its owner until the restore is complete. A member refuses to start on
    /// another node's journal.
    /// </summary>
    private NodeId Unfinished => new(node.Value == uint.MaxValue ? uint.MaxValue - 1 : uint.MaxValue);

    /// <summary>The id under which the new member's events are stored in the node's journal.</summary>
    private string PersistenceId => PersistenceIds.Of(backup.Id, node);

    /// <summary>
    /// The term and stream identity with which the restored member starts. The term is derived from the backup's date, which puts it far
    /// above the backup's terms (a new epoch). It is the same on all nodes, so that none deposes a leader. The first candidate then jumps
    /// to the term of its own date.
    /// </summary>
    private TermState RestoredTermState =>
        new(Epochs.Begin(backup.TakenAt, backup.Term, backup.LastIndex), NodeId.None) { Identity = membership.Identity };

    /// <summary>True if the stream's backup has a snapshot; otherwise it has the log from its first entry.</summary>
    private bool HasSnapshot => backup.SnapshotIndex > LogIndex.Zero;

    /// <summary>Gives access to the new member's snapshots in the node's snapshot store.</summary>
    private SnapshotStorage Snapshots => new(
        Akka.Persistence.Persistence.Instance.Apply(system).SnapshotStoreFor(databases.SnapshotPlugin),
        SnapshotStorage.IdOf(PersistenceId),
        settings.SnapshotTimeout,
        compression: settings);

    /// <summary>
    /// True if the stream may be written: the storage has nothing of it but an interrupted restore or an unused journal. It writes nothing.
    /// </summary>
    public async Task<bool> IsFreeAsync(CancellationToken cancellation)
    {
        OfflineJournal.Contents contents = await OpenJournalAsync(cancellation).ConfigureAwait(false);
        bool isInterrupted = contents.Founding?.Node == Unfinished;
        _mustErase = !contents.IsEmpty;
        HasSameIdentity = contents.State.Identity == membership.Identity;
        return isInterrupted || (contents.IsUnused
            && (!HasSnapshot || await Snapshots.NewestBelowAsync(SnapshotStorage.Highest).ConfigureAwait(false) == LogIndex.Zero));
    }

    /// <summary>
    /// Erases what an earlier attempt has left, and marks the journal as unfinished. From then on, the member does not start until
    /// <see cref="FinishAsync"/>.
    /// </summary>
    public async Task BeginAsync(CancellationToken cancellation)
    {
        if (_mustErase)
        {
            Dispose();
            if (HasSnapshot)
            {
                await Snapshots.DeleteAllAsync().ConfigureAwait(false);
            }

            TaskCompletionSource erased = new(TaskCreationOptions.RunContinuationsAsynchronously);
            string id = PersistenceId;
            string plugin = databases.JournalPlugin;
            system.ActorOf(Props.Create(() => new StreamEraser(id, plugin, erased)));
            await erased.Task.ConfigureAwait(false);
            await OpenJournalAsync(CancellationToken.None).ConfigureAwait(false);
        }

        _pending.AddRange([new IncarnationTaken(_incarnation) { Founding = FoundingOf(Unfinished) }, RestoredTermState]);
        await FlushAsync(CancellationToken.None).ConfigureAwait(false);
        NoteSqliteVersion();
        cancellation.ThrowIfCancellationRequested();
    }

    /// <summary>
    /// Stores the reader's current record, which belongs to this stream: entries in the journal, or a part of the snapshot in the snapshot
    /// store. After the stream's last record, it completes the snapshot and records it in the journal.
    /// </summary>
    public async Task WriteAsync(BackupReader reader, CancellationToken cancellation)
    {
        if (reader.Entries is { } entries)
        {
            EntryBatch batch = WithoutOldCluster(entries);
            if (!_joiner.TryAdd(batch))
            {
                _pending.Add(new EntriesAppended(_joiner.Take()));
                _joiner.TryAdd(batch);
            }

            _lastEntry = batch.LastId;
            _pendingBytes += batch.Encoded.Length;
        }
        else if (!reader.SnapshotData.IsEmpty)
        {
            _snapshot ??= new SnapshotWriteStream(Snapshots, backup.SnapshotIndex, settings.SnapshotBlockBytes);
            await _snapshot.WriteAsync(reader.SnapshotData, cancellation).ConfigureAwait(false);
        }

        if (reader.IsStreamComplete || _pendingBytes >= WriteBytes)
        {
            await FlushAsync(cancellation).ConfigureAwait(false);
        }

        if (reader.IsStreamComplete && _snapshot is not null)
        {
            SnapshotInfo info = new(new EntryId(backup.SnapshotTerm, backup.SnapshotIndex), membership);
            await _snapshot.CompleteAsync(info).ConfigureAwait(false);
            await _snapshot.DisposeAsync().ConfigureAwait(false);
            _snapshot = null;
            _pending.Add(new LogCompacted(info, info.Last, _lastEntry, RestoredTermState)
            {
                Incarnation = _incarnation,
                Founding = FoundingOf(Unfinished),
            });
            await FlushAsync(cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Releases the stream: marks all its entries as committed, and names this node as the journal's owner, so the member can start.
    /// </summary>
    public Task FinishAsync()
    {
        _pending.Add(RestoredTermState with { Committed = backup.LastIndex });
        _pending.Add(new IncarnationTaken(_incarnation) { Founding = FoundingOf(node) });
        return FlushAsync(CancellationToken.None);
    }

    /// <summary>Closes an unfinished snapshot, and stops the journal's actor.</summary>
    public void Dispose()
    {
        _snapshot?.Dispose();
        if (_journal is not null)
        {
            system.Stop(_journal);
        }
    }

    /// <summary>The exception that reports a failed restore, with its reason.</summary>
    private static BackupException Failure(string reason, Exception? cause) => new($"The restore failed: {reason.TrimEnd('.')}.", cause);

    /// <summary>
    /// If the member will replay SQL, records in its state folder which SQLite version applied those entries originally, so that it can
    /// warn if it has another.
    /// </summary>
    private void NoteSqliteVersion()
    {
        if (!backup.ReplaysSql || StateDirectory is not { } root)
        {
            return;
        }

        try
        {
            new RestoredEntries(_incarnation, backup.LastIndex, backup.SqliteVersion!).WriteTo(StoreFolder.PathOf(root, backup.Id, node));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw Failure(e.Message, e);
        }
    }

    /// <summary>
    /// Creates the journal's founding record, which says which node owns the journal and with which members the stream began. The owner is
    /// the placeholder <see cref="Unfinished"/> until the restore is complete, which keeps the member from starting.
    /// </summary>
    private Founding FoundingOf(NodeId owner) =>
        new(owner, new(membership.Members, default, membership.Quorum), IsExact: true, Joins: false);

    /// <summary>
    /// Copies a batch out of the reader's buffer. An entry with the old cluster's membership or identity, which is always alone in its
    /// batch, becomes a no-op with the new identity. That keeps the restored member from adopting the old members when it replays its log.
    /// </summary>
    private EntryBatch WithoutOldCluster(EntryBatch batch)
    {
        if (batch.IsMembership || batch.Identity.IsGiven)
        {
            byte[] identity = new byte[sizeof(uint)];
            BinaryPrimitives.WriteUInt32LittleEndian(identity, membership.Identity.Value);
            return EntryBatch.AfterGap(batch.Term, batch.FirstIndex, batch.LastIndex, new ProposedEntry(EntryKind.NoOp, identity));
        }

        return EntryBatch.TryDecode(batch.Encoded.ToArray(), out EntryBatch? copy, out string? error)
            ? copy
            : throw new BackupException(error);
    }

    /// <summary>Starts the actor that accesses the member's journal, and returns what the journal holds.</summary>
    private Task<OfflineJournal.Contents> OpenJournalAsync(CancellationToken cancellation)
    {
        (string, string) plugins = (databases.JournalPlugin, databases.SnapshotPlugin);
        _journal = system.ActorOf(OfflineJournal.Props(backup.Id, node, plugins, settings, Failure));
        return AskAsync<OfflineJournal.Contents>(new OfflineJournal.Inspect(), cancellation);
    }

    /// <summary>Writes the pending events, and the entries that are still being joined, to the journal.</summary>
    private Task FlushAsync(CancellationToken cancellation)
    {
        if (_joiner.Count > 0)
        {
            _pending.Add(new EntriesAppended(_joiner.Take()));
        }

        List<RaftEvent> events = _pending;
        _pending = [];
        _pendingBytes = 0;
        return events.Count == 0 ? Task.CompletedTask : AskAsync<Akka.Done>(new OfflineJournal.Write(events), cancellation);
    }

    /// <summary>Sends a request to the journal's actor, and waits for its answer or for the actor system to terminate.</summary>
    private async Task<T> AskAsync<T>(object request, CancellationToken cancellation)
    {
        // No timeout: the journal plugin has its own, and reading a long journal takes any time.
        Task<T> answer = _journal.Ask<T>(request, Timeout.InfiniteTimeSpan, cancellation);
        return await Task.WhenAny(answer, system.WhenTerminated).ConfigureAwait(false) == answer
            ? await answer.ConfigureAwait(false)
            : throw Failure("the actor system has terminated", null);
    }
}
