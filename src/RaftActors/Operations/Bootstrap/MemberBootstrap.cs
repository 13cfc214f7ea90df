using System.Security.Cryptography;
using Akka.Actor;
using Akka.Event;
using RaftActors.Configuration;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Internal.Members.FsmCaller.Typed;
using RaftActors.Internal.Members.Snapshots;

namespace RaftActors.Internal.Operations.Bootstrap;

/// <summary>
/// Prepares a member's storage through the same journal actor and the same snapshot format that a running stream uses. The snapshot first,
/// the journal last: a storage without the event in the journal is not prepared.
/// </summary>
internal sealed class MemberBootstrap(
    ActorSystem system, BootstrapOptions options, StreamMembership membership, StreamSettings stream,
    (string Journal, string Snapshots) plugins)
{
    private static readonly Term First = new(1);

    private FileBootstrap? _file;
    private IStateMachine? _machine;

    private bool IsOnDisk => _file is not null || _machine is ITypedMachine { Store: not null };

    // A state on disk is only given to import it, and its index has no meaning.
    private EntryId Last => new(First, IsOnDisk ? LogIndex.Max(options.LastLogIndex, LogIndex.Zero.Next) : options.LastLogIndex);

    private ILoggingAdapter Log => Logging.GetLogger(system, typeof(RaftBootstrap));

    /// <summary>Founds a stream with a file that is loaded. After a crash it can be run again.</summary>
    public static Task ImportAsync(
        ActorSystem system,
        StreamId id,
        NodeId node,
        StreamMembership founders,
        StreamSettings stream,
        (string Journal, string Snapshots) plugins,
        FileBootstrap file,
        CancellationToken cancellation)
    {
        BootstrapOptions options = new() { Id = id, NodeId = node, Members = founders.Members };
        StreamMembership membership = new(founders.Members, default, founders.Quorum) { Identity = file.IdentityOf(id) };
        return new MemberBootstrap(system, options, membership, stream, plugins) { _file = file }.RunAsync(cancellation);
    }

    public async Task RunAsync(CancellationToken cancellation)
    {
        IActorRef journal = system.ActorOf(OfflineJournal.Props(options.Id, options.NodeId, plugins, stream, Failure));
        try
        {
            Task written = WriteAsync(journal, cancellation);

            // A cancelled import is awaited, because its caller deletes the store that it reads.
            Task first = await Task.WhenAny(written, system.WhenTerminated).WaitAsync(_file is null ? cancellation : default)
                .ConfigureAwait(false);
            await (first == written ? written : throw Failure("the actor system has terminated")).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not BootstrapException && !cancellation.IsCancellationRequested)
        {
            throw Failure(e.FullMessage(), e);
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
        RaftEvent[] events;
        _machine = CreateMachine();
        try
        {
            // So that the call can stay in a program.
            if (_machine is not null && IsOnDisk && !contents.IsUnused)
            {
                ImportLogLines.NotImported(Log, options.Id, options.NodeId, "the state of BootstrapOptions.StateMachine");
                return;
            }

            events = (IsOnDisk ? contents.IsUnused : contents.IsEmpty)
                ? await PrepareAsync(contents.Incarnation, cancellation).ConfigureAwait(false)
                : throw Failure(_file is null ? "its journal is not empty"
                    : "it holds the stream already, and an import founds a new one");
        }
        finally
        {
            _machine?.OnShutdown();
        }

        cancellation.ThrowIfCancellationRequested();
        await journal.Ask<Akka.Done>(new OfflineJournal.Write(events), Timeout.InfiniteTimeSpan, cancellation).ConfigureAwait(false);
    }

    private IStateMachine? CreateMachine() => options.StateMachine is null
        ? null
        : options.StateMachine() ?? throw new InvalidOperationException("BootstrapOptions.StateMachine returned null.");

    private async Task<RaftEvent[]> PrepareAsync(ulong incarnation, CancellationToken cancellation)
    {
        TermState term = new(First, NodeId.None) { Identity = membership.Identity };
        if (Last.Index > LogIndex.Zero)
        {
            await SaveAsync(cancellation).ConfigureAwait(false);
            LogCompacted start = new(new SnapshotInfo(Last, membership), Last, Last, term) { Incarnation = incarnation };
            return _file is null ? [start] : [start with
            {
                // The founding record is stored only beside an incarnation.
                Incarnation = incarnation != 0 ? incarnation : BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong))) | 1,
                Founding = new(options.NodeId, new(membership.Members, default, membership.Quorum), IsExact: true, Joins: false),
            }];
        }

        if (options.StateMachine is not null)
        {
            ImportLogLines.StateIgnored(Log, options.Id, options.NodeId);
        }

        // The log says who belongs to the stream, whatever the member is started with. Every prepared member gets the same bytes.
        ProposedEntry entry = new(EntryKind.Membership, MembershipCodec.Encode(membership));
        return [term, new EntriesAppended(EntryBatch.Create(First, LogIndex.Zero.Next, [entry]))];
    }

    private async Task SaveAsync(CancellationToken cancellation)
    {
        string? states = StoreFolder.RootOf(system.Settings.Config, new RaftSettings(system.Settings.Config), plugins.Snapshots);
        IActorRef store = Akka.Persistence.Persistence.Instance.Apply(system).SnapshotStoreFor(plugins.Snapshots);
        SnapshotStorage storage = new(store, SnapshotStorage.IdOf(PersistenceIds.Of(options.Id, options.NodeId)), stream.SnapshotTimeout);
        LogIndex present = await storage.NewestBelowAsync(SnapshotStorage.Highest).ConfigureAwait(false);
        if (IsOnDisk && present == Last.Index)
        {
            // An import was interrupted before it wrote the journal.
            await storage.DeleteAllAsync().ConfigureAwait(false);
        }
        else if (present > LogIndex.Zero)
        {
            throw new SnapshotUnusableException($"its snapshot store is not empty: it holds part of a snapshot of index {present}");
        }

        SnapshotWriteStream content = new(storage, Last.Index, stream.SnapshotBlockBytes);
        try
        {
            if (_machine is not { } machine)
            {
                await _file!.SaveAsync(content, cancellation).ConfigureAwait(false);
            }
            else if (!machine.SupportsSnapshots)
            {
                throw new NotSupportedException("the state machine does not support snapshots");
            }
            else if (IsOnDisk)
            {
                string folder = states is null
                    ? throw new NotSupportedException("the state machine keeps its state on disk. Set raft-actors.state-directory")
                    : Path.Combine(StoreFolder.PathOf(states, options.Id, options.NodeId), "bootstrap");
                bool isAlone = membership.Members.Length == 1;
                await StoreBootstrap.SaveAsync(machine, folder, Last, isAlone, content, cancellation).ConfigureAwait(false);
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
    }

    private BootstrapException Failure(string reason, Exception? cause = null) => new(options.Id, options.NodeId, reason, cause);
}
