using Akka.Actor;
using RaftActors.Configuration;
using RaftActors.Internal.Databases;
using RaftActors.Internal.MemberState;
using RaftActors.Internal.Snapshots;
using RaftActors.Internal.Stores;
using RaftActors.Internal.TypedMachines;

namespace RaftActors.Internal.Bootstrap;

/// <summary>
/// Prepares a member's storage through the same journal actor and the same snapshot format that a running stream uses. The snapshot first,
/// the journal last: a storage without the event in the journal is not prepared.
/// </summary>
internal sealed class MemberBootstrap(
    ActorSystem system, BootstrapOptions options, StreamMembership membership, StreamSettings stream, StreamDatabases databases)
{
    private static readonly Term First = new(1);

    private EntryId Last => new(First, options.LastLogIndex);

    public async Task RunAsync(CancellationToken cancellation)
    {
        IActorRef journal = system.ActorOf(OfflineJournal.Props(options.Id, options.NodeId, databases, stream, Failure));
        try
        {
            Task written = WriteAsync(journal, cancellation);
            Task first = await Task.WhenAny(written, system.WhenTerminated).WaitAsync(cancellation).ConfigureAwait(false);
            await (first == written ? written : throw Failure("the actor system has terminated")).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not BootstrapException && !cancellation.IsCancellationRequested)
        {
            throw Failure(e.Message, e);
        }
        finally
        {
            system.Stop(journal);
        }
    }

    private async Task WriteAsync(IActorRef journal, CancellationToken cancellation)
    {
        OfflineJournal.Contents contents = await journal
            .Ask<OfflineJournal.Contents>(new OfflineJournal.Inspect(), Timeout.InfiniteTimeSpan, cancellation).ConfigureAwait(false);
        if (!contents.IsEmpty)
        {
            throw Failure("its journal is not empty");
        }

        TermState term = new(First, NodeId.None);
        RaftEvent[] events;
        if (options.LastLogIndex > LogIndex.Zero)
        {
            await SaveAsync(cancellation).ConfigureAwait(false);
            events = [new LogCompacted(new SnapshotInfo(Last, membership), Last, Last, term)];
        }
        else
        {
            // The log says who belongs to the stream, whatever the member is started with. Every prepared member gets the same bytes.
            ProposedEntry entry = new(EntryKind.Membership, MembershipCodec.Encode(membership));
            events = [term, new EntriesAppended(EntryBatch.Create(First, LogIndex.Zero.Next, [entry]))];
        }

        cancellation.ThrowIfCancellationRequested();
        await journal.Ask<Akka.Done>(new OfflineJournal.Write(events), Timeout.InfiniteTimeSpan, cancellation).ConfigureAwait(false);
    }

    private async Task SaveAsync(CancellationToken cancellation)
    {
        string? states = StoreFolder.RootOf(system, new RaftSettings(system.Settings.Config), databases.SnapshotPlugin);
        IActorRef store = Akka.Persistence.Persistence.Instance.Apply(system).SnapshotStoreFor(databases.SnapshotPlugin);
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

    private BootstrapException Failure(string reason, Exception? cause = null) => new(options.Id, options.NodeId, reason, cause);
}
