using Akka.Actor;
using Akka.Persistence;
using RaftActors.Configuration;
using RaftActors.Internal.Databases;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Dispatch;
using RaftActors.Internal.MemberState;
using RaftActors.Internal.NodeServices;
using RaftActors.Persistence;

namespace RaftActors.Internal.Log;

/// <summary>
/// The member's journal: recovers it, and writes what the core asks for. One write is under way at a time, and everything that waits meanwhile becomes the next, so
/// nothing can be in the journal behind a write that was rejected. After a failure or rejection it takes nothing more.
/// </summary>
internal sealed partial class LogActor : UntypedPersistentActor
{
    private const string NoSnapshotStore = "akka.persistence.no-snapshot-store";

    private readonly int _maxWriteBytes;
    private readonly Queue<Effect.Persist> _waiting = new();
    private int _confirmationsDue;
    private JournalMark _newest;
    private bool _writing;
    private bool _flushQueued;
    private bool _failed;
    private readonly BatchJoiner _joiner;
    private readonly StreamSettings _settings;
    private readonly JournalIndex _index = new();
    private readonly Action<JournaledEvent> _onWritten;

    public LogActor(StreamId stream, NodeId node, string journalPlugin, string snapshotPlugin, StreamSettings settings, ReplayTurns turns)
    {
        _turns = turns;
        _settings = settings;
        _joiner = BatchJoiner.For(settings);
        _onWritten = OnWritten;
        PersistenceId = PersistenceIds.Of(stream, node);
        JournalPluginId = journalPlugin;

        // Without a plugin of its own this actor takes no snapshots, and the default store would make a folder for nothing.
        SnapshotPluginId = snapshotPlugin.Length > 0 ? snapshotPlugin : NoSnapshotStore;
        _maxWriteBytes = settings.MaxJournalWriteBytes;
    }

    public override string PersistenceId { get; }

    // Only the highest number: the events are read page by page, see LogActor.Recovery.cs.
    public override Recovery Recovery => new(SnapshotSelectionCriteria.None, 0);

    public static Props Props(StreamId stream, NodeId node, NodeEnvironment environment, StreamSettings settings) =>
        ActorProps.Of(() => new LogActor(stream, node, environment.JournalPlugin, environment.SnapshotPlugin, settings, environment.ReplayTurns))
            .WithDispatcher(NodeEnvironment.Consensus);

    protected override void OnCommand(object message)
    {
        switch (message)
        {
            case Effect.Persist when _failed:
                break;
            case Effect.Persist write:
                _waiting.Enqueue(write);
                if (!_writing && !_flushQueued)
                {
                    // Behind the writes that are in the mailbox already: they become one.
                    _flushQueued = true;
                    Self.Tell(FlushRequests.Instance);
                }

                break;
            case FlushRequests:
                _flushQueued = false;
                WriteNext();
                break;
            case ReadJournal read:
                Read(read);
                break;
            case ReplayTurn:
                _reader.Tell(_pages!.Next(), Self);
                break;
            case JournalPage page:
                OnPage(page);
                break;
            case DeleteMessagesSuccess:
                break;
            case DeleteMessagesFailure failure:
                // It only takes up room; the next compaction, or the next start, tries again.
                LogLines.DeleteFailed(Log, failure.Cause, PersistenceId, failure.ToSequenceNr);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) =>
        Fail($"the journal failed to write '{PersistenceId}' at sequence number {sequenceNr}: {StorageTrouble.Say(cause)}", cause);

    protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr)
    {
        Fail($"the journal rejected a write of '{PersistenceId}' at sequence number {sequenceNr}: {StorageTrouble.Say(cause)}", cause);
        Context.Stop(Self);
    }

    private void WriteNext()
    {
        if (_writing || _failed || !_waiting.TryDequeue(out Effect.Persist? first))
        {
            return;
        }

        _writing = true;
        _newest = first.Mark;
        JournaledEvent written = JournaledEvent.For(first.Event);
        if (_waiting.Count == 0)
        {
            _confirmationsDue = 1;
            PersistAsync(written, _onWritten);
            return;
        }

        List<JournaledEvent> events = [written];
        long bytes = SizeOf(first);
        while (_waiting.TryPeek(out Effect.Persist? next))
        {
            int size = SizeOf(next);
            if (bytes + size > _maxWriteBytes)
            {
                break;
            }

            _waiting.Dequeue();
            bytes += size;
            events.Add(JournaledEvent.For(next.Event));
            _newest = next.Mark;
        }

        _confirmationsDue = events.Count;
        PersistAllAsync(events, _onWritten);
    }

    private static int SizeOf(Effect.Persist write) => write.Event is EntriesAppended entries ? entries.Batch.Encoded.Length : 0;

    private void OnWritten(JournaledEvent written)
    {
        if (!_failed)
        {
            Follow(written);
        }

        if (--_confirmationsDue > 0 || _failed)
        {
            return;
        }

        _writing = false;
        Context.Parent.Tell(new RaftInput.Durable(_newest));
        WriteNext();
    }

    /// <summary>A reader of its own: this actor goes on to write meanwhile.</summary>
    private void Read(ReadJournal read)
    {
        IReadOnlyList<JournalPlace> places = _index.Find(read.First, read.Last, read.MaxBytes);
        if (places.Count == 0)
        {
            Context.Parent.Tell(read.Failed($"entry {read.First} is no longer in the journal"));
            return;
        }

        EntryRange range = new(PersistenceId, read, places, BatchJoiner.For(_settings), _lastRecovered);
        StartReader(EntryRange.Timeout).Tell(range.Request, Context.Parent);
    }

    private IActorRef StartReader(TimeSpan timeout) =>
        Context.ActorOf(JournalReader.Props(Extension.JournalFor(JournalPluginId), PersistenceId, timeout));

    private void Follow(JournaledEvent written)
    {
        switch (written)
        {
            case JournaledEntries entries:
                _index.Follow(entries.Entries, LastSequenceNr);
                break;
            case JournaledRecovery recovery:
                _index.Follow(recovery.Event, LastSequenceNr);
                break;
            case JournaledCompaction compaction:
                _index.Follow(compaction.Compaction, LastSequenceNr);
                Context.Parent.Tell(new CompactionOnDisk(compaction.Compaction));
                DeletePrefix();
                break;
        }
    }

    private void DeletePrefix()
    {
        if (_index.TakeDeletable() is { } last)
        {
            DeleteMessages(last);
        }
    }

    private void Fail(string reason, Exception cause)
    {
        if (!_failed)
        {
            _failed = true;
            _waiting.Clear();
            Context.Parent.Tell(new JournalFailed(reason, cause));
        }
    }
}
