using Akka.Actor;
using RaftActors.Configuration;
using RaftActors.Internal.Databases;
using RaftActors.Internal.Log;
using RaftActors.Internal.MemberState;
using RaftActors.Internal.Node;
using RaftActors.Internal.NodeServices;
using RaftActors.Internal.Snapshots;
using RaftActors.Internal.Stores;
using RaftActors.Internal.TypedMachines;

namespace RaftActors.Internal.Bootstrap;

/// <summary>
/// Prepares a member's storage through the same journal actor and the same snapshot format that a running stream uses. The snapshot first, the journal last: a storage without the event in the
/// journal is not prepared.
/// </summary>
internal sealed class BootstrapActor(
    BootstrapOptions options,
    StreamMembership membership,
    StreamSettings stream,
    StreamDatabases databases,
    TaskCompletionSource done,
    CancellationToken cancellation) : UntypedActor
{
    private static readonly Term First = new(1);
    private static readonly JournalMark LastWrite = JournalMark.Zero.Next;

    private IActorRef _journal = ActorRefs.Nobody;
    private bool _isEmpty = true;

    private EntryId Last => new(First, options.LastLogIndex);

    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(cause =>
    {
        Fail($"the journal's actor ended: {cause.Message}", cause);
        return Directive.Stop;
    });

    protected override void PreStart() => _journal = Context.Watch(Context.ActorOf(
        Props.Create(() => new LogActor(
                options.Id, options.NodeId, databases.JournalPlugin, databases.SnapshotPlugin, stream, new ReplayTurns()))
            .WithDispatcher(NodeEnvironment.Consensus),
        NodeSupervision.Journal));

    protected override void PostStop() => Fail("it was abandoned", null);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case RecoveredEvents:
                _isEmpty = false;
                break;
            case RecoveryFinished when !_isEmpty:
                Fail("its journal is not empty", null);
                break;
            case RecoveryFinished when options.LastLogIndex == LogIndex.Zero:
                Write();
                break;
            case RecoveryFinished:
                _ = SaveAsync().PipeTo(Self, success: () => new SnapshotSaved(), failure: e => new Status.Failure(e));
                break;
            case SnapshotSaved:
                Write();
                break;
            case Status.Failure failure:
                Fail(failure.Cause.Message, failure.Cause);
                break;
            case RaftInput.Durable durable when durable.Mark >= LastWrite:
                done.TrySetResult();
                break;
            case JournalFailed failed:
                Fail(failed.Reason, failed.Cause);
                break;
            case Terminated:
                Fail("the journal's actor ended", null);
                break;
        }
    }

    private void Write()
    {
        if (options.LastLogIndex > LogIndex.Zero)
        {
            LogCompacted compacted = new(new SnapshotInfo(Last, membership), Last, Last, new TermState(First, NodeId.None));
            _journal.Tell(new Effect.Persist(LastWrite, compacted));
            return;
        }

        // The membership as the first entry: the log says who belongs to the stream, whatever the member is started with. Every member that is prepared gets the same bytes.
        ProposedEntry entry = new(EntryKind.Membership, MembershipCodec.Encode(membership));
        _journal.Tell(new Effect.Persist(JournalMark.Zero, new TermState(First, NodeId.None)));
        _journal.Tell(new Effect.Persist(LastWrite, new EntriesAppended(EntryBatch.Create(First, LogIndex.Zero.Next, [entry]))));
    }

    private async Task SaveAsync()
    {
        string? states = StoreFolder.RootOf(Context.System, new RaftSettings(Context.System.Settings.Config), databases.SnapshotPlugin);
        IActorRef store = Akka.Persistence.Persistence.Instance.Apply(Context.System).SnapshotStoreFor(databases.SnapshotPlugin);
        SnapshotStorage storage = new(store, SnapshotStorage.IdOf(PersistenceIds.Of(options.Id, options.NodeId)), stream.SnapshotTimeout);
        if (await storage.NewestBelowAsync(SnapshotStorage.Highest).ConfigureAwait(false) is var present && present > LogIndex.Zero)
        {
            throw new SnapshotUnusableException($"its snapshot store is not empty: it holds part of a snapshot of index {present}");
        }

        SnapshotWriteStream content = new(storage, options.LastLogIndex, stream.SnapshotBlockBytes);
        IStateMachine machine = options.StateMachine!()
            ?? throw new InvalidOperationException("BootstrapOptions.StateMachine returned null.");
        try
        {
            if (!machine.SupportsSnapshots)
            {
                throw new NotSupportedException("the state machine does not support snapshots");
            }

            if (machine is ITypedMachine { Store: not null })
            {
                string folder = states is null
                    ? throw new NotSupportedException("the state machine keeps its state on disk. Set raft-actors.state-directory")
                    : Path.Combine(StoreFolder.PathOf(states, options.Id, options.NodeId), "bootstrap");
                await StoreBootstrap.SaveAsync(machine, folder, Last, content, cancellation).ConfigureAwait(false);
            }
            else
            {
                SnapshotContent.WritePrefix(content, new SessionTable());
                await machine.SaveSnapshotAsync(content, cancellation).ConfigureAwait(false);
            }

            await content.CompleteAsync(new SnapshotInfo(Last, membership)).ConfigureAwait(false);
        }
        catch (Exception)
        {
            // Without its journal it would only be in the way of the next attempt.
            await content.Sink.DiscardAsync().ConfigureAwait(false);
            throw;
        }
        finally
        {
            machine.OnShutdown();
        }
    }

    private void Fail(string reason, Exception? cause) =>
        done.TrySetException(new BootstrapException(options.Id, options.NodeId, reason, cause));

    private sealed record SnapshotSaved;
}
