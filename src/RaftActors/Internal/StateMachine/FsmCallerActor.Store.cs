using Akka.Actor;
using RaftActors.Features.Tables;
using RaftActors.Features.Versions;
using RaftActors.Internal.Codecs;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Snapshots;
using RaftActors.Internal.Stores;

namespace RaftActors.Internal.StateMachine;

// State on disk. Each batch is one transaction, which also holds the applied index, the rules, the sessions and the tables.
internal sealed partial class FsmCallerActor
{
    // Null for a state in memory.
    private MemberStore? _store;
    private StoreFolder? _folder;
    private SessionRecords? _sessionRecords;
    private StorePosition _position;
    private LogRules? _storedRules;
    private bool _isStoreForeign;

    private static ReadOnlySpan<byte> RulesKey => [RecordKeys.Rules];

    private bool LacksSchema => _store is not null && Rules.Version == 0;

    private void Open(OpenStore open)
    {
        _position = new StorePosition(open.Journal.Identity, open.Journal.Incarnation, EntryId.Zero);
        _folder = _store!.UseFolder(open.Folder);
        string? why;
        try
        {
            _folder.Lock();
            why = _folder.WhyUnusable ?? TryOpen(open.Journal);
        }
        catch (Exception e) when (e is InvalidDataException or StoreFailedException { IsDamage: true })
        {
            why = $"it is damaged: {(e as StoreFailedException)?.InnerException?.Message ?? e.Message}";
        }
        catch (Exception e)
        {
            Fail($"the state store in {_folder.Store} cannot be opened", e);
            return;
        }

        Context.Parent.Tell(why is null ? new StateRestored(_applied) : new StoreUnusable($"the state store in {_folder.Store}: {why}"));
    }

    /// <summary>Returns why the store cannot be used. It is then left as it is until there is a replacement.</summary>
    private string? TryOpen(RaftCore journal)
    {
        if (!Directory.Exists(_folder!.Store) || !Directory.EnumerateFileSystemEntries(_folder.Store).Any())
        {
            return "it is missing";
        }

        _store!.Open(_folder.Store);
        StorePosition? found = _store.Position;
        string? foreign = found is null && _store.Digest != 0 ? "it holds data, but no applied index" : found?.WhyForeign(journal);
        LogIndex snapshot = journal.Snapshot?.Last.Index ?? LogIndex.Zero;
        if (foreign is not null || found is not { } position || position.Applied.Index < snapshot)
        {
            _store.Dispose();
            _isStoreForeign = foreign is not null;
            return foreign ?? (found is null ? "it is empty" : $"it ends at entry {found.Value.Applied.Index}, before snapshot {snapshot}");
        }

        LoadRecords(position with { Identity = position.Identity.IsGiven ? position.Identity : journal.Identity });
        return null;
    }

    private void LoadRecords(StorePosition position)
    {
        _storedRules = _store!.Get(RulesKey) is not { } bytes
            ? LogRules.None
            : LogRules.Decode(bytes) ?? throw new InvalidDataException("its version record is damaged");
        _features.Rules.Restore(_storedRules, position.Applied.Index);
        _sessionRecords = new SessionRecords(_store);
        RestoreSessions(_sessionRecords.Load());
        _features.Tables!.Open(_store, position.Applied.Index);
        _features.Publish();
        Report();
        (_position, _applied) = (position, position.Applied.Index);
    }

    /// <summary>Replaces the store with the content of a snapshot, or with an empty one.</summary>
    private async Task ReplaceStoreAsync(SnapshotInfo? snapshot, Stream? content)
    {
        _store!.Dispose();
        if (_isStoreForeign)
        {
            StoreLogLines.ForeignStoreKept(_log, _definition.Id, _definition.NodeId, _folder!.SetAside());
            _isStoreForeign = false;
        }

        _folder!.Clear();
        _store.Open(_folder.Store);
        if (content is not null)
        {
            await _store.ImportAsync(content, _ending.Token).ConfigureAwait(true);
        }

        StreamIdentity identity = _position.Identity.IsGiven ? _position.Identity : snapshot?.Membership.Identity ?? default;
        StorePosition position = new(identity, _position.Incarnation, snapshot?.Last ?? EntryId.Zero);
        _store.BeginBatch();
        _store.CommitBatch(position);
        await _store.SyncAsync().ConfigureAwait(true);
        _folder.MarkUsable();
        LoadRecords(position);
    }

    private void BeginBatch()
    {
        try
        {
            (_failure is null ? _store : null)?.BeginBatch();
        }
        catch (StoreFailedException e)
        {
            Fail("nothing more can be applied", e);
        }
    }

    /// <summary>A state on disk starts with version 1, so a command before that was not written for it. False if it has stopped.</summary>
    private bool RequireSchema()
    {
        if (LacksSchema)
        {
            Fail("the log cannot be applied", WrongKindOfState());
        }

        return _failure is null;
    }

    /// <summary>A new stream has a leader before it has a schema, and the application's queries would find no tables.</summary>
    private bool AwaitsSchema(RunReads reads) => LacksSchema
        && Array.Exists(reads.Reads, static read => !read.IsBarrier && !read.Request.Span.SequenceEqual(ObjectCodec.SchemaQuery.Span));

    /// <summary>A member that nobody has added yet may wait for the schema for ever.</summary>
    private void ForgetExpiredReads()
    {
        if (LacksSchema)
        {
            _held.RemoveAll(static held => Array.TrueForAll(held.Reads, static read => read.IsAnswered));
        }
    }

    private NotSupportedException WrongKindOfState() => new(
        $"it is of a state {(_store is null ? "on disk" : "in memory")}, and this state machine keeps its state "
        + $"{(_store is null ? "in memory" : "on disk")}. A stream cannot change that: roll back, and copy its data into a new stream");

    private void NoteApplied(EntryBatch batch)
    {
        if (_store is not null)
        {
            StreamIdentity identity = _position.Identity.IsGiven ? _position.Identity : batch.Identity;
            _position = new StorePosition(identity, _position.Incarnation, new EntryId(batch.Term, _applied));
        }
    }

    /// <summary>
    /// Clients need not wait for this: if the transaction is lost, the log is applied again. After a failure it stays open and is never
    /// committed, so that further entries can be tried on the same state.
    /// </summary>
    private void CommitBatch()
    {
        if (_store is null || _failure is not null)
        {
            return;
        }

        try
        {
            if (!ReferenceEquals(Rules, _storedRules))
            {
                _store.Put(RulesKey, (_storedRules = Rules).Encode());
            }

            _sessionRecords!.Flush(_sessions);
            _features.Tables!.Flush();
            _store.CommitBatch(_position);
        }
        catch (StoreFailedException e)
        {
            Fail($"committing the entries up to {_applied} failed", e);
        }
    }

    /// <summary>The synced store stands for the snapshot. Its content is copied only if somebody else needs it.</summary>
    private SnapshotCaptured CaptureStore(CaptureSnapshot capture)
    {
        if (!capture.IsExport)
        {
            return new SnapshotCaptured(_applied, null, SyncStoreAsync()) { StoreBytes = _folder!.MeasureStore() };
        }

        SnapshotWriteStream content = capture.Open(_applied);
        SnapshotContent.WriteStorePrefix(content, Rules);
        return new SnapshotCaptured(_applied, content, Task.WhenAll(_store!.ExportAsync(content, _ending.Token), SyncStoreAsync()));
    }

    /// <summary>A failure is recorded at once: an idle member might otherwise restart first, and trust the store again.</summary>
    private async Task SyncStoreAsync()
    {
        IActorRef self = Self;
        try
        {
            await _store!.SyncAsync().ConfigureAwait(false);
        }
        catch (StoreFailedException)
        {
            self.Tell(new StoreSyncFailed());
            throw;
        }
    }

    /// <summary>For failures outside of a batch: in a query, or in the engine's background work.</summary>
    private void CheckStore()
    {
        if (_failure is null && _store?.Failure is { } failure)
        {
            Fail("nothing more can be applied", failure);
        }
    }

    /// <summary>True if the next start will not use the store.</summary>
    private bool TryMarkDamaged(Exception cause)
    {
        try
        {
            _folder!.MarkUnusable($"it is damaged: {cause.Message}");
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    private void CloseStore()
    {
        try
        {
            if (_store?.Failure is { IsDamage: true, InnerException: { } damage })
            {
                TryMarkDamaged(damage);
            }

            _store?.Close();
        }
        catch (Exception e)
        {
            LogLines.ShutdownFailed(_log, e, _definition.Id, _definition.NodeId);
        }
    }

    private sealed record StoreSyncFailed;
}
