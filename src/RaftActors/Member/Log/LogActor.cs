using Akka.Actor;
using Akka.Persistence;
using RaftActors.Configuration;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Members.Log;

/// <summary>
/// The member's journal: recovers it, reads entries back, and persists the events of its <see cref="JournalTail"/>, unless the write-ahead
/// log takes them from there itself.
/// </summary>
[LogCategory("RaftActors.Log")]
internal sealed partial class LogActor : UntypedPersistentActor
{
    private const string NoSnapshotStore = "akka.persistence.no-snapshot-store";

    private readonly BatchJoiner _joiner;
    private readonly StreamSettings _settings;
    private readonly JournalIndex _index = new();
    private readonly Action<object> _onWritten;

    // Null until the highest sequence number is known; no command is handled before that.
    private JournalTail _tail = null!;
    private int _confirmationsDue;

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

    public override string PersistenceId { get; }

    // Only the highest number: the events are read page by page, see LogActor.Recovery.cs.
    public override Recovery Recovery => new(SnapshotSelectionCriteria.None, 0);

    private Lazy<JournalAccess>? Access { get; init; }

    public static Props Props(StreamId stream, NodeId node, NodeEnvironment environment, StreamSettings settings)
    {
        return ActorProps.Of(Make).WithDispatcher(HoconNames.Consensus);

        LogActor Make() => new(stream, node, environment.JournalPlugin, environment.SnapshotPlugin, settings, environment.ReplayTurns)
        {
            Access = environment.Journal,
        };
    }

    protected override void OnCommand(object message)
    {
        switch (message)
        {
            case Effect.Persist write:
                if (_tail.Add(write) && _tail.Group is null)
                {
                    // Behind the writes that are in the mailbox already: they become one.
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
                // It only takes up room; the next compaction, or the next start, tries again.
                LogLines.DeleteFailed(Log, failure.Cause, PersistenceId, failure.ToSequenceNr);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) => _tail.Failed(cause, isRejected: false);

    protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr)
    {
        _tail.Failed(cause, isRejected: true);
        Context.Stop(Self);
    }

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

    private void OnWritten(object written)
    {
        if (--_confirmationsDue == 0)
        {
            _tail.Written();
            WriteNext();
        }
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
}
