using Akka.Actor;
using RaftActors.Features.Tables;
using RaftActors.Features.Versions;
using RaftActors.Internal.Diagnostics.Crashes;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members.FsmCaller.Deployments;
using RaftActors.Internal.Members.FsmCaller.Typed;
using RaftActors.Internal.Members.Log;
using RaftActors.Internal.Members.Snapshots;
using RaftActors.Internal.Values;
using RaftActors.Persistence;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>Saves and loads the state. A snapshot is captured between two batches, and written while further ones are applied.</summary>
internal sealed class MachineSnapshots(
    CallerContext context, GuardedMachine machine, MachineFeatures features, AppliedSessions sessions, StoredState stored)
{
    public ISnapshotReport Capture(CaptureSnapshot capture)
    {
        try
        {
            return machine.HasFailed ? new SnapshotNotTaken("the state machine has failed", machine.Mode.Failure, Never: true)
                : !machine.Instance.SupportsSnapshots
                    ? new SnapshotNotTaken("the state machine does not support snapshots", null, Never: true)
                : machine.Replays.IsPending ? new SnapshotNotTaken("the replay after a restart is not checked yet", null, Never: false)
                : machine.Store is null ? CaptureMemory(capture)
                : CaptureStore(capture);
        }
        catch (Exception e)
        {
            // Saving changes nothing, so the state machine is as good as before.
            return new SnapshotNotTaken($"the state machine could not save its state: {e.FullMessage()}", e, Never: false);
        }
    }

    /// <summary>Replaces the state with a snapshot, or at index zero with an empty store. It runs as a task of the mailbox.</summary>
    public async Task RestoreAsync(RestoreSnapshot restore)
    {
        if (machine.HasFailed)
        {
            return;
        }

        Invariant.That(restore.Index >= machine.Applied, $"The state would go back from {machine.Applied} to {restore.Index}.");
        machine.Enter(machine.Mode.BeginLoad());
        long bytes = 0;
        try
        {
            if (restore.Index == LogIndex.Zero)
            {
                await stored.ReplaceAsync(null, null).ConfigureAwait(true);
            }
            else
            {
                bytes = await LoadAsync(restore.Storage.Value, restore.Index).ConfigureAwait(true);
            }
        }
        catch (Exception e)
        {
            string what = restore.Index == LogIndex.Zero ? "creating the state store" : $"loading the snapshot of index {restore.Index}";
            machine.Fail($"{what} failed", e);
            return;
        }

        machine.Applied = restore.Index;
        machine.Enter(machine.Mode.EndLoad());
        machine.Replays.OnLoaded(restore.Index, bytes);
        context.Node.Tell(new StateRestored(restore.Index, bytes));
        machine.Call(Announce, "the application cannot continue after a snapshot");

        void Announce(IStateMachine instance)
        {
            (instance as ILogForwarder)?.OnBeginBehind(restore.Index);
            machine.Observer.OnBeginBehind(restore.Index);
        }
    }

    private ISnapshotReport CaptureMemory(CaptureSnapshot capture)
    {
        LogIndex index = machine.Applied;
        if (machine.Instance is ILogForwarder forwarder)
        {
            index = LogIndex.Min(forwarder.SnapshotUpTo(index), index);
            if (WhyNotUpTo(index, capture.Newest) is { } why)
            {
                return new SnapshotNotTaken(why, null, Never: false);
            }
        }

        FinalizedCodec? codec = machine.Typed?.Finalized;

        // Until a move, the class in memory writes the snapshots, and the previous build has the same one.
        bool isOpaque = machine.Instance is not (ILogForwarder or ITypedMachine { HasOpaqueState: false })
            && machine.Typed?.Movable?.LastVersionInMemory != features.Rules.Version;
        if (features.Deferral.Check(features.State, codec, isOpaque) is { } deferred)
        {
            return new SnapshotNotTaken(deferred.Message, deferred, Never: false);
        }

        machine.Replays.OnSaving();
        SnapshotWriteStream content = capture.Open(index);
        SnapshotContent.DeferPrefix(content, sessions.Table, features.Rules, features.State.Tables?.Capture());
        Task SaveAsync() => machine.Instance.SaveSnapshotAsync(content, machine.Ending);
        Task written = context.Self.Crashes?.WatchSave(SaveAsync) ?? SaveAsync();
        return new SnapshotCaptured(index, content, codec is null ? written : features.Deferral.WatchAsync(written, codec.Form));
    }

    /// <summary>Syncs a state on disk, which then counts as the snapshot. Its content is copied only for a peer or a backup.</summary>
    private ISnapshotReport CaptureStore(CaptureSnapshot capture)
    {
        if (stored.LacksSchema)
        {
            // A stream with a snapshot no longer counts as new, so its commands would not wait for the schema.
            return new SnapshotNotTaken("the stream is still being founded", null, Never: false);
        }

        if (!capture.IsExport)
        {
            return new SnapshotCaptured(machine.Applied, null, stored.SyncAsync()) { StoreBytes = machine.Store!.Measure() };
        }

        stored.WriteDeferred();
        if (machine.HasFailed)
        {
            return new SnapshotNotTaken("the state machine has failed", machine.Mode.Failure, Never: true);
        }

        SnapshotWriteStream content = capture.Open(machine.Applied);
        content.Sink.ExpectedBytes = machine.Store!.Measure();
        SnapshotContent.WriteStorePrefix(content, features.Rules);
        Task exported = machine.Store!.ExportAsync(content, machine.Ending);
        return new SnapshotCaptured(machine.Applied, content, Task.WhenAll(exported, stored.SyncAsync()));
    }

    /// <summary>Why no snapshot can be taken at an earlier index, or null. Sessions and rules are saved as they are now.</summary>
    private string? WhyNotUpTo(LogIndex index, LogIndex newest) =>
        index <= newest ? $"the application needs the log from entry {newest.Next} on"
        : sessions.UnchangedSince is var changed && index < changed
            ? $"client sessions have changed up to entry {changed}, and the application needs the log from entry {index.Next} on"
        : features.State.Rules.VersionSince is var rose && index < rose
            ? $"the version rose at entry {rose}, and the application needs the log from entry {index.Next} on"
        : null;

    private async Task<long> LoadAsync(SnapshotStorage storage, LogIndex index)
    {
        StoredSnapshotHeader header = await storage.LoadHeaderAsync(index).ConfigureAwait(true);
        RateLimitedLog progress = RateLimitedLog.ForProgress(context.Clock.Now);
        SnapshotReadStream source = new(storage, header, position =>
        {
            if (progress.MayWrite(context.Clock.Now, out _))
            {
                StoreLogLines.Loading(context.Log, context.Id, context.NodeId, index, position >> 20, header.TotalSize >> 20);
            }
        });
        LogRules rules = LogRules.None;
        List<SnapshotSection> tables = [];
        SessionTable saved = await SnapshotContent.ReadPrefixAsync(source, found => rules = found, tables).ConfigureAwait(true);
        bool isOfStore = SnapshotContent.IsOfStore(tables), isMove = isOfStore && stored.Move.IsPending;
        if (isMove)
        {
            stored.Move.UseDisk();
        }

        if (isOfStore != (machine.Store is not null))
        {
            throw stored.WrongKindOfState();
        }

        if (stored.Move.IsDue(rules.Version))
        {
            throw new NewerVersionNeededException($"It is of version {rules.Version} in memory; the class in memory has a lower one.");
        }

        features.State.Rules.Restore(rules, index);
        features.Report();
        if (machine.Store is not null)
        {
            await stored.ReplaceAsync(header.Info, source).ConfigureAwait(true);
            if (isMove)
            {
                stored.Move.Announce();
            }

            return header.TotalSize;
        }

        using IDisposable? mark = context.Self.Crashes?.Watch(WatchedCall.Load, index.Value);
        await machine.Instance.LoadSnapshotAsync(source, machine.Ending).ConfigureAwait(true);
        sessions.Restore(saved, index);
        features.State.Tables?.Load(tables, index);
        features.Publish();
        return header.TotalSize;
    }
}
