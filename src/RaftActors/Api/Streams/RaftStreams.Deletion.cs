using Akka.Actor;
using RaftActors.Internal.Host;
using RaftActors.Internal.Members;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Internal.Members.Snapshots;
using RaftActors.Threads;

namespace RaftActors;

// What a member leaves behind.
public sealed partial class RaftStreams
{
    /// <summary>
    /// Deletes the log, snapshots and state on disk of a member that was removed from its stream and does not run here. Use it only then: a
    /// member loses its votes with its log, and one that still belongs to the stream takes no part until it is removed and added again.
    /// </summary>
    /// <param name="id">The stream.</param>
    /// <param name="node">The member.</param>
    /// <param name="cancellationToken">Stops waiting, not the deletion.</param>
    /// <exception cref="InvalidOperationException">The member is still running.</exception>
    /// <exception cref="RaftActorsException">The journal or the snapshot store failed; what is left can be deleted by another
    /// call.</exception>
    public async Task DeleteDataAsync(StreamId id, NodeId node, CancellationToken cancellationToken = default)
    {
        if (_members.ContainsKey((id, node)))
        {
            throw new InvalidOperationException($"Stream {id} runs on this node; stop it first.");
        }

        await _databases.PrepareAsync(cancellationToken).ConfigureAwait(false);
        string persistenceId = PersistenceIds.Of(id, node);
        TaskCompletionSource done = new(TaskCreationOptions.RunContinuationsAsynchronously);
        _system.ActorOf(Props.Create(() => new StreamEraser(persistenceId, Environment.JournalPlugin, done)));
        await done.Task.WaitAsync(cancellationToken).ConfigureAwait(false);
        IActorRef store = Akka.Persistence.Persistence.Instance.Apply(_system).SnapshotStoreFor(Environment.SnapshotPlugin);
        SnapshotStorage storage = new(
            store, SnapshotStorage.IdOf(persistenceId), Settings.StreamDefaults.SnapshotTimeout, Environment.AskSnapshotStore);
        await storage.DeleteAllAsync().WaitAsync(cancellationToken).ConfigureAwait(false);
        if (Environment.Crashes?.FileOf(node) is { } crashes)
        {
            await Task.Run(() => crashes.Delete(id), cancellationToken).WaitAsync(cancellationToken).ConfigureAwait(false);
        }

        if (Environment.StateDirectory is { } root && StoreFolder.PathOf(root, id, node) is var state && Directory.Exists(state))
        {
            await OwnThread.Run(() => StoreFolder.Delete(state)).WaitAsync(cancellationToken).ConfigureAwait(false);
        }

        await _admission.OnDeletedAsync(node).WaitAsync(cancellationToken).ConfigureAwait(false);
    }
}
