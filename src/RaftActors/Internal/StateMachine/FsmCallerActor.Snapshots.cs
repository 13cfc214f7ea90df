using Akka.Actor;
using RaftActors.Features.Tables;
using RaftActors.Features.Versions;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Snapshots;
using RaftActors.Internal.TypedMachines;
using RaftActors.Internal.Versions;
using RaftActors.Persistence;

namespace RaftActors.Internal.StateMachine;

// Snapshots: captured in turn with what is applied, written beside it.
internal sealed partial class FsmCallerActor
{
    private readonly CancellationTokenSource _ending = new();

    // Also set where a snapshot is checked, beside the actor.
    private volatile bool _isSnapshotDeferred;

    private void Capture(CaptureSnapshot capture)
    {
        if (_failure is not null || _machine is null)
        {
            Context.Parent.Tell(new SnapshotNotTaken("the state machine has failed", _failure, Never: true));
            return;
        }

        try
        {
            if (!_machine.SupportsSnapshots)
            {
                Context.Parent.Tell(new SnapshotNotTaken("the state machine does not support snapshots", null, Never: true));
                return;
            }

            if (_store is not null)
            {
                // A stream with a snapshot no longer counts as new, so its commands would not wait for the schema.
                Context.Parent.Tell(Rules.Version > 0
                    ? CaptureStore(capture)
                    : new SnapshotNotTaken("the stream is still being founded", null, Never: false));
                return;
            }

            LogIndex index = _applied;
            if (_machine is ILogForwarder forwarder)
            {
                index = LogIndex.Min(forwarder.SnapshotUpTo(_applied), _applied);
                if (WhyNotUpTo(index, capture.Newest) is { } why)
                {
                    Context.Parent.Tell(new SnapshotNotTaken(why, null, Never: false));
                    return;
                }
            }

            CheckRollback(_machine);
            SnapshotWriteStream content = capture.Open(index);
            SnapshotContent.DeferPrefix(content, _sessions, Rules, _features.Tables?.Capture());
            Task written = _machine.SaveSnapshotAsync(content, _ending.Token);
            Context.Parent.Tell(new SnapshotCaptured(index, content, _machine is ITypedMachine ? WatchAsync(written) : written));
        }
        catch (NotFinalizedException e)
        {
            Defer(e);
            Context.Parent.Tell(new SnapshotNotTaken(e.Message, e, Never: false));
        }
        catch (Exception e)
        {
            // Saving changes nothing, so the state machine is as good as before.
            Context.Parent.Tell(new SnapshotNotTaken($"the state machine could not save its state: {e.Message}", e, Never: false));
        }
    }

    /// <summary>A snapshot replaces the log, so the previous build must be able to load it while that build may come back.</summary>
    private void CheckRollback(IStateMachine machine)
    {
        (machine as ITypedMachine)?.CheckSnapshot();

        // Where the application writes the bytes, only its version can tell that their format may have changed.
        int version = _features.Traits.Version;
        if (version > Rules.Version && machine is not (ILogForwarder or ITypedMachine { HasOpaqueState: false }))
        {
            throw NotFinalizedException.OfSnapshot($"has version {Rules.Version}, and may not read a snapshot of version {version}");
        }
    }

    private async Task WatchAsync(Task written)
    {
        try
        {
            await written.ConfigureAwait(false);
        }
        catch (NotFinalizedException e)
        {
            Defer(e);
            throw;
        }
    }

    private void Defer(NotFinalizedException why)
    {
        if (!_isSnapshotDeferred)
        {
            _isSnapshotDeferred = true;
            DeferralLogLines.SnapshotDeferred(_log, _definition.Id, _definition.NodeId, why.Message);
        }
    }

    /// <summary>What is saved are the client sessions as they are now: they are those of an earlier index only when none has changed since.</summary>
    private string? WhyNotUpTo(LogIndex index, LogIndex newest) =>
        index <= newest ? $"the application needs the log from entry {newest.Next} on"
        : index < _sessionsSince ? $"client sessions have changed up to entry {_sessionsSince}, and the application needs the log from entry {index.Next} on"
        : _features.Rules.VersionSince is var rose && index < rose
            ? $"the version rose at entry {rose}, and the application needs the log from entry {index.Next} on"
        : null;

    private async Task<long> LoadAsync(SnapshotStorage storage, LogIndex index)
    {
        StoredSnapshotHeader header = await storage.LoadHeaderAsync(index).ConfigureAwait(true);
        RateLimitedLog progress = RateLimitedLog.ForProgress(_clock.Now);
        SnapshotReadStream source = new(storage, header, position =>
        {
            if (progress.MayWrite(_clock.Now, out _))
            {
                StoreLogLines.Loading(_log, _definition.Id, _definition.NodeId, index, position >> 20, header.TotalSize >> 20);
            }
        });
        LogRules rules = LogRules.None;
        List<SnapshotSection> tables = [];
        SessionTable sessions = await SnapshotContent.ReadPrefixAsync(source, found => rules = found, tables).ConfigureAwait(true);
        _features.Rules.Restore(rules, index);
        Report();
        if (SnapshotContent.IsOfStore(tables) != (_store is not null))
        {
            throw WrongKindOfState();
        }

        if (_store is not null)
        {
            await ReplaceStoreAsync(header.Info, source).ConfigureAwait(true);
            return header.TotalSize;
        }

        await _machine!.LoadSnapshotAsync(source, _ending.Token).ConfigureAwait(true);
        RestoreSessions(sessions);
        _features.Tables?.Load(tables, index);
        _features.Publish();
        Report();
        return header.TotalSize;
    }

    /// <summary>Nothing else is taken from the mailbox before this has ended. It goes on in the actor after each wait.</summary>
    private async Task RestoreAsync(RestoreSnapshot restore)
    {
        if (_failure is not null || _machine is null)
        {
            return;
        }

        long bytes = 0;
        try
        {
            if (restore.Index == LogIndex.Zero)
            {
                await ReplaceStoreAsync(null, null).ConfigureAwait(true);
            }
            else
            {
                bytes = await LoadAsync(restore.Storage.Value, restore.Index).ConfigureAwait(true);
            }
        }
        catch (Exception e)
        {
            string what = restore.Index == LogIndex.Zero ? "creating the state store" : $"loading the snapshot of index {restore.Index}";
            Fail($"{what} failed", e);
            return;
        }

        _applied = restore.Index;
        _sessionsSince = restore.Index;
        Context.Parent.Tell(new StateRestored(restore.Index, bytes));
        if (_machine is ILogForwarder forwarder)
        {
            try
            {
                forwarder.OnBeginBehind(restore.Index);
            }
            catch (Exception e)
            {
                Fail("the application cannot continue after a snapshot", e);
                return;
            }
        }

        RunHeld();
    }
}
