using Akka.Actor;
using Akka.Persistence;
using RaftActors.Configuration;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Members.Log;

/// <summary>
/// The actor of one member's journal, a child of its node actor. It recovers the journal at the start, reads entries back, and persists the
/// events of its <see cref="JournalTail"/>, unless the write-ahead log takes them from there itself.
/// </summary>
[LogCategory("RaftActors.Log")]
internal sealed partial class LogActor : UntypedPersistentActor
{
    /// <summary>The id of Akka.Persistence's placeholder snapshot store, which is used when the member has no snapshot plugin.</summary>
    private const string NoSnapshotStore = "akka.persistence.no-snapshot-store";

    /// <summary>
    /// Joins small consecutive batches during recovery, which makes the start faster and the recovered log smaller in memory.
    /// </summary>
    private readonly BatchJoiner _joiner;

    private readonly StreamSettings _settings;

    /// <summary>Tracks which journal event holds which log entries, for reading entries back and for deleting compacted ones.</summary>
    private readonly JournalIndex _index = new();

    /// <summary>The delegate of <see cref="OnWritten"/>, created once, so that a write does not allocate one.</summary>
    private readonly Action<object> _onWritten;

    /// <summary>
    /// The queue of events that are still to be written. Null until the highest sequence number is recovered; no command is handled before
    /// that.
    /// </summary>
    private JournalTail _tail = null!;

    /// <summary>
    /// The number of events of the write in progress that Akka.Persistence has not confirmed yet. The write is durable at 0.
    /// </summary>
    private int _confirmationsDue;

    /// <summary>Creates the journal actor of one stream's member on this node. The two ids form its persistence id.</summary>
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
    }

    /// <summary>The id under which this member's events are stored, made of the stream's id and the node's.</summary>
    public override string PersistenceId { get; }

    /// <summary>
    /// Makes Akka.Persistence recover only the highest sequence number, without a snapshot or events. This actor then reads the events
    /// itself, page by page, to bound their memory.
    /// </summary>
    public override Recovery Recovery => new(SnapshotSelectionCriteria.None, 0);

    /// <summary>
    /// How the node's members use their journal, including the shared <see cref="WriteGroup"/>. If null, this actor uses only the messages
    /// of Akka.Persistence.
    /// </summary>
    private Lazy<JournalAccess>? Access { get; init; }

    /// <summary>Returns the props of a member's journal actor, with the node's plugins, on the consensus dispatcher.</summary>
    public static Props Props(StreamId stream, NodeId node, NodeEnvironment environment, StreamSettings settings)
    {
        return ActorProps.Of(Make).WithDispatcher(HoconNames.Consensus);

        LogActor Make() => new(stream, node, environment.JournalPlugin, environment.SnapshotPlugin, settings, environment.ReplayTurns)
        {
            Access = environment.Journal,
        };
    }

    /// <summary>
    /// Handles the events to persist, the requests to read entries back, the pages of the recovery, and the outcomes of deletions.
    /// </summary>
    protected override void OnCommand(object message)
    {
        switch (message)
        {
            case Effect.Persist write:
                bool wasIdle = _tail.Add(write);
                if (wasIdle && _tail.Group is null)
                {
                    // The flush comes after the events that are already in the mailbox, so they all become one write.
                    Self.Tell(FlushRequests.Instance);
                }

                break;
            case FlushRequests:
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
                // The events only take up disk space. The next compaction, or the next start, tries again.
                LogLines.DeleteFailed(Log, failure.Cause, PersistenceId, failure.ToSequenceNr);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <summary>Tells the node that a write has failed, and closes the queue. Akka.Persistence then stops this actor.</summary>
    protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) =>
        _tail.Failed(cause, isRejected: false);

    /// <summary>
    /// Tells the node that the journal has rejected a write, and stops this actor. Akka.Persistence would let it continue, but no later
    /// event may be stored after a missing one.
    /// </summary>
    protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr)
    {
        _tail.Failed(cause, isRejected: true);
        Context.Stop(Self);
    }

    /// <summary>Persists the waiting events as one atomic write through Akka.Persistence; does nothing if none wait.</summary>
    private void WriteNext()
    {
        if (_tail.Take() is not { Events: var events })
        {
            return;
        }

        _confirmationsDue = events.Count;
        if (events.Count == 1)
        {
            PersistAsync(events[0], _onWritten);
        }
        else
        {
            PersistAllAsync(events, _onWritten);
        }
    }

    /// <summary>
    /// Counts Akka.Persistence's confirmation of one event. After the write's last one, it reports the write as durable and starts the
    /// next.
    /// </summary>
    private void OnWritten(object written)
    {
        _confirmationsDue--;
        if (_confirmationsDue == 0)
        {
            _tail.Written();
            WriteNext();
        }
    }

    /// <summary>
    /// Reads log entries back from the journal for the node. A child actor does the reading and answers the node directly, so that this
    /// actor can continue to write. The read fails at once if the first entry is no longer in the journal.
    /// </summary>
    private void Read(ReadJournal read)
    {
        IReadOnlyList<BatchLocation> locations = _index.Find(read.First, read.Last, read.MaxBytes);
        if (locations.Count == 0)
        {
            Context.Parent.Tell(read.Failed($"entry {read.First} is no longer in the journal"));
            return;
        }

        EntryRange range = new(PersistenceId, read, locations, BatchJoiner.For(_settings), _lastRecovered);
        StartReader(EntryRange.Timeout).Tell(range.Request, Context.Parent);
    }

    /// <summary>
    /// Starts a child actor that reads this member's events from the journal, and gives up on a journal that is silent for
    /// <paramref name="timeout"/>.
    /// </summary>
    private IActorRef StartReader(TimeSpan timeout) =>
        Context.ActorOf(JournalReader.Props(Extension.JournalFor(JournalPluginId), PersistenceId, timeout));
}
