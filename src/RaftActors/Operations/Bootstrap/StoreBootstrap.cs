using RaftActors.Disk;
using RaftActors.Features.Tables;
using RaftActors.Features.Versions;
using RaftActors.Internal.Members.FsmCaller;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Internal.Members.FsmCaller.Typed;
using RaftActors.Internal.Members.Snapshots;
using RaftActors.Internal.Scheduling;
using RaftActors.Threads;

namespace RaftActors.Internal.Operations.Bootstrap;

/// <summary>
/// The first snapshot of a state on disk. The state machine fills a temporary store in the raise from version 0, and the snapshot is a
/// copy of that store. The member imports it at its first start, as after a restore.
/// </summary>
internal static class StoreBootstrap
{
    /// <param name="machine">A typed state machine with a store.</param>
    /// <param name="folder">The temporary store's. It is deleted before and afterwards.</param>
    /// <param name="last">The entry that the snapshot stands for.</param>
    /// <param name="isAlone">False if other members make the same snapshot on their own, and so share no secret seed.</param>
    /// <param name="content">Gets the snapshot.</param>
    /// <param name="cancellation">Cancels the copy.</param>
    public static async Task SaveAsync(
        IStateMachine machine, string folder, EntryId last, bool isAlone, Stream content, CancellationToken cancellation)
    {
        ITypedMachine typed = (ITypedMachine)machine;

        // With the version in force, the stream does not create the schema a second time.
        LogRules rules = new(MachineDescription.Of(machine).Version, LogRules.CurrentFormat, []) { Schema = typed.Finalized.Schema.Bytes };
        MemberStore store = typed.Store!;
        try
        {
            cancellation.ThrowIfCancellationRequested();
            await OwnThread.Run(Fill).ConfigureAwait(false);
            SnapshotContent.WriteStorePrefix(content, rules);
            await store.ExportAsync(content, cancellation).ConfigureAwait(false);
        }
        finally
        {
            store.Dispose();
            await OwnThread.Run(() => StoreFolder.Delete(folder)).ConfigureAwait(false);
        }

        void Fill()
        {
            StoreFolder.Delete(folder);
            DiskSync.CreateFolder(folder);
            store.Open(folder);
            store.BeginBatch();

            // No clock, because every member must get the same state.
            VersionRaise raise = new(last, isAlone ? new SystemSecrets().Next() : 0) { Format = LogRules.CurrentFormat };
            store.BeginVersionRaise(raise, time: 0);
            machine.OnVersionRaised(0, rules.Version);
            store.EndCommand(keepChanges: true);
            if (!isAlone && store.Queries is IMigrationStore { HasRaiseCalledRandom: true })
            {
                throw new NotSupportedException(
                    "OnVersionRaised uses random() or randomblob(), perhaps in a default or trigger. Members that are bootstrapped "
                    + "separately share no secret, so anybody could compute those values. Bootstrap one member, and add the others");
            }

            store.Put([RecordKeys.Rules], rules.Encode());
            store.CommitBatch(new StorePosition(default, 0, last));
        }
    }
}
