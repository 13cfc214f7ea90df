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

/// <summary>Writes one stream of a backup into the storage of a new member. Entries keep their ids; a new epoch follows them.</summary>
/// <remarks>
/// Until the last write, the journal's founding record names <see cref="Unfinished"/> as its owner. A member refuses another node's
/// journal, so an interrupted restore cannot be taken for a stream with less data, and the next restore knows that it may erase it.
/// </remarks>
internal sealed class StreamRestore(
    ActorSystem system, StreamDatabases databases, StreamSettings settings, StreamBackup backup, NodeId node, StreamMembership membership)
    : IDisposable
{
    private const int WriteBytes = 1 << 20;

    private readonly ulong _incarnation = BinaryPrimitives.ReadUInt64LittleEndian(RandomNumberGenerator.GetBytes(sizeof(ulong))) | 1;
    private readonly BatchJoiner _joiner = BatchJoiner.For(settings);
    private List<RaftEvent> _pending = [];
    private long _pendingBytes;
    private EntryId _last = new(backup.SnapshotTerm, backup.SnapshotIndex);
    private SnapshotWriteStream? _snapshot;
    private IActorRef? _journal;
    private bool _mustErase;

    public StreamBackup Backup => backup;

    public StreamMembership Membership => membership;

    /// <inheritdoc cref="NodeEnvironment.StateDirectory"/>
    public string? StateDirectory { get; init; }

    /// <summary>The storage was restored from the same backup, with the same members and label. Set by <see cref="IsFreeAsync"/>.</summary>
    public bool HasSameIdentity { get; private set; }

    private NodeId Unfinished => new(node.Value == uint.MaxValue ? uint.MaxValue - 1 : uint.MaxValue);

    private string PersistenceId => PersistenceIds.Of(backup.Id, node);

    // The same on all nodes, so that none deposes a leader. The first candidate then leaps to the term of its own date.
    private TermState State =>
        new(Epochs.Begin(backup.TakenAt, backup.Term, backup.LastIndex), NodeId.None) { Identity = membership.Identity };

    private bool HasSnapshot => backup.SnapshotIndex > LogIndex.Zero;

    private SnapshotStorage Snapshots => new(
        Akka.Persistence.Persistence.Instance.Apply(system).SnapshotStoreFor(databases.SnapshotPlugin),
        SnapshotStorage.IdOf(PersistenceId),
        settings.SnapshotTimeout,
        compression: settings);

    /// <summary>False when the storage holds more of this stream than an interrupted restore or an unused journal. Only reads.</summary>
    public async Task<bool> IsFreeAsync(CancellationToken cancellation)
    {
        OfflineJournal.Contents contents = await OpenAsync(cancellation).ConfigureAwait(false);
        bool isInterrupted = contents.Founding?.Node == Unfinished;
        _mustErase = !contents.IsEmpty;
        HasSameIdentity = contents.State.Identity == membership.Identity;
        return isInterrupted || (contents.IsUnused
            && (!HasSnapshot || await Snapshots.NewestBelowAsync(SnapshotStorage.Highest).ConfigureAwait(false) == LogIndex.Zero));
    }

    /// <summary>From here on the stream does not start until <see cref="FinishAsync"/>.</summary>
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
            (string id, string plugin) = (PersistenceId, databases.JournalPlugin);
            system.ActorOf(Props.Create(() => new StreamEraser(id, plugin, erased)));
            await erased.Task.ConfigureAwait(false);
            await OpenAsync(CancellationToken.None).ConfigureAwait(false);
        }

        _pending.AddRange([new IncarnationTaken(_incarnation) { Founding = FoundingOf(Unfinished) }, State]);
        await FlushAsync(CancellationToken.None).ConfigureAwait(false);
        NoteSqliteVersion();
        cancellation.ThrowIfCancellationRequested();
    }

    /// <summary>Takes the reader's current record, which belongs to this stream.</summary>
    public async Task WriteAsync(BackupReader reader, CancellationToken cancellation)
    {
        if (reader.Entries is { } entries)
        {
            EntryBatch batch = Rewrite(entries);
            if (!_joiner.TryAdd(batch))
            {
                _pending.Add(new EntriesAppended(_joiner.Take()));
                _joiner.TryAdd(batch);
            }

            _last = batch.LastId;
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
            _pending.Add(new LogCompacted(info, info.Last, _last, State) { Incarnation = _incarnation, Founding = FoundingOf(Unfinished) });
            await FlushAsync(cancellation).ConfigureAwait(false);
        }
    }

    public Task FinishAsync()
    {
        _pending.Add(State with { Committed = backup.LastIndex });
        _pending.Add(new IncarnationTaken(_incarnation) { Founding = FoundingOf(node) });
        return FlushAsync(CancellationToken.None);
    }

    public void Dispose()
    {
        _snapshot?.Dispose();
        if (_journal is not null)
        {
            system.Stop(_journal);
        }
    }

    private static BackupException Failure(string reason, Exception? cause) => new($"The restore failed: {reason.TrimEnd('.')}.", cause);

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

    private Founding FoundingOf(NodeId owner) =>
        new(owner, new(membership.Members, default, membership.Quorum), IsExact: true, Joins: false);

    /// <summary>A copy of the batch without the old cluster's members and identity. Both kinds of entry are alone in their batch.</summary>
    private EntryBatch Rewrite(EntryBatch batch)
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

    private Task<OfflineJournal.Contents> OpenAsync(CancellationToken cancellation)
    {
        (string, string) plugins = (databases.JournalPlugin, databases.SnapshotPlugin);
        _journal = system.ActorOf(OfflineJournal.Props(backup.Id, node, plugins, settings, Failure));
        return AskAsync<OfflineJournal.Contents>(new OfflineJournal.Inspect(), cancellation);
    }

    private Task FlushAsync(CancellationToken cancellation)
    {
        if (_joiner.Count > 0)
        {
            _pending.Add(new EntriesAppended(_joiner.Take()));
        }

        List<RaftEvent> events = _pending;
        (_pending, _pendingBytes) = ([], 0);
        return events.Count == 0 ? Task.CompletedTask : AskAsync<Akka.Done>(new OfflineJournal.Write(events), cancellation);
    }

    private async Task<T> AskAsync<T>(object request, CancellationToken cancellation)
    {
        // No timeout: the journal plugin has its own, and reading a long journal takes any time.
        Task<T> answer = _journal.Ask<T>(request, Timeout.InfiniteTimeSpan, cancellation);
        return await Task.WhenAny(answer, system.WhenTerminated).ConfigureAwait(false) == answer
            ? await answer.ConfigureAwait(false)
            : throw Failure("the actor system has terminated", null);
    }
}
