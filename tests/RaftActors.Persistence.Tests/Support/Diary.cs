using Akka.Actor;
using Akka.Persistence;

namespace RaftActors.Persistence.Tests.Support;

/// <summary>An ordinary persistent actor. It persists each string, or list of them, and answers with its sequence number.</summary>
internal sealed class Diary : ReceivePersistentActor
{
    private readonly List<string> _entries = [];
    private IActorRef _asker = ActorRefs.Nobody;

    public Diary(string id)
        : this(id, journal: "")
    {
    }

    public Diary(string id, string journal)
    {
        (PersistenceId, JournalPluginId) = (id, journal);
        Recover<string>(_entries.Add);
        Recover<SnapshotOffer>(offer => _entries.AddRange((string[])offer.Snapshot));
        Command<string>(entry => Write([entry]));
        Command<string[]>(Write);
        Command<Read>(_ => Sender.Tell(_entries.ToArray()));
        Command<Compact>(_ =>
        {
            _asker = Sender;
            SaveSnapshot(_entries.ToArray());
        });
        Command<SaveSnapshotSuccess>(saved => DeleteMessages(saved.Metadata.SequenceNr));
        Command<DeleteMessagesSuccess>(deleted => _asker.Tell(deleted.ToSequenceNr));
        Command<SaveSnapshotFailure>(failure => _asker.Tell(new Status.Failure(failure.Cause)));
        Command<DeleteMessagesFailure>(failure => _asker.Tell(new Status.Failure(failure.Cause)));
    }

    public override string PersistenceId { get; }

    public static IActorRef Start(IActorRefFactory parent, string id) => parent.ActorOf(Props.Create(() => new Diary(id)));

    protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) => Sender.Tell(new Status.Failure(cause));

    protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr) => Sender.Tell(new Status.Failure(cause));

    private void Write(string[] entries)
    {
        PersistAll(entries, _entries.Add);
        DeferAsync(0, _ => Sender.Tell(LastSequenceNr));
    }

    /// <summary>Answered with all entries.</summary>
    internal sealed record Read;

    /// <summary>Saves a snapshot and deletes the events. Answered with their last number.</summary>
    internal sealed record Compact;
}
