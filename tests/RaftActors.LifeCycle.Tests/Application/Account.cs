using System.Runtime.Serialization;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;
using RaftActors.Journal;

namespace RaftActors.LifeCycle.Tests.Application;

/// <summary>An ordinary persistent actor with a list of numbers.</summary>
internal class Account : ReceivePersistentActor
{
    /// <summary>The persistence IDs. Each is also the tag of its events.</summary>
    public const string Main = "account", Wallet = "wallet";

    /// <summary>This one is not replicated. Each node keeps it in its write-ahead log and snapshot files, beside its streams.</summary>
    public const string Local = "local/Müller_1";

    /// <summary>With these notes, the serializer cannot write or read an event or a snapshot, or an event gets too long a tag.</summary>
    public const string Unwritable = "unwritable", Unreadable = "unreadable", LongTag = "long tag";

    private List<long> _numbers = [];
    private IActorRef _trimmer = ActorRefs.Nobody;
    private long _trimTo;

    public Account(string id)
    {
        PersistenceId = id;
        if (id == Local)
        {
            (JournalPluginId, SnapshotPluginId) = (RaftJournal.JournalPluginId, RaftJournal.SnapshotStorePluginId);
        }

        Recover<Deposit>(deposit => _numbers.Add(deposit.Number));
        Recover<SnapshotOffer>(offer => _numbers = [.. ((State)offer.Snapshot).Numbers]);
        Command<Deposit>(deposit => Store([deposit]));
        Command<Deposit[]>(Store);
        Command<Entries>(_ => Sender.Tell(_numbers.ToArray()));
        Command<Trim>(trim =>
        {
            (_trimmer, _trimTo) = (Sender, trim.To);
            SaveSnapshot(new State([.. _numbers], trim.Note.PadRight(40_000)));
        });
        Command<SaveSnapshotSuccess>(saved => DeleteSnapshot(saved.Metadata.SequenceNr - 1));
        Command<DeleteSnapshotSuccess>(deleted => DeleteSnapshots(new SnapshotSelectionCriteria(deleted.Metadata.SequenceNr)));
        Command<DeleteSnapshotsSuccess>(_ => DeleteMessages(_trimTo));
        Command<DeleteMessagesSuccess>(deleted => _trimmer.Tell(deleted.ToSequenceNr));
        CommandAny(_ => Context.Stop(Self));
    }

    public override string PersistenceId { get; }

    protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) =>
        Sender.Tell(new Status.Failure(PersistenceId == Local ? new RaftActorsException(cause.Message, cause) : cause));

    protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr) =>
        Sender.Tell(new Status.Failure(new RaftActorsException($"The event was refused: {cause.Message}")));

    private static void FailIf(string note, string word)
    {
        if (note.StartsWith(word, StringComparison.Ordinal))
        {
            throw new SerializationException($"It is {word}.");
        }
    }

    private object EventOf(Deposit deposit) => PersistenceId == Local && deposit.Number % 2 == 0
        ? deposit
        : new Tagged(deposit, [deposit.Note == LongTag ? LongTag.PadRight(10_000) : PersistenceId]);

    /// <summary>Answers with the place of the last one.</summary>
    private void Store(Deposit[] deposits) => PersistAll(deposits.Select(EventOf), stored =>
    {
        _numbers.Add(((Deposit)(stored is Tagged tagged ? tagged.Payload : stored)).Number);
        if (_numbers[^1] == deposits[^1].Number)
        {
            Sender.Tell(_numbers.Count);
        }
    });

    /// <summary>Command and event. An array of them is stored atomically.</summary>
    internal sealed record Deposit(long Number, string Note = "")
    {
        [OnSerializing]
        private void OnWrite(StreamingContext context) => FailIf(Note, Unwritable);

        [OnDeserialized]
        private void OnRead(StreamingContext context) => FailIf(Note, Unreadable);
    }

    /// <summary>Saves a snapshot, and deletes the older ones and the events up to this number.</summary>
    internal sealed record Trim(long To, string Note = "");

    /// <summary>Large enough to be stored in parts.</summary>
    internal sealed record State(long[] Numbers, string Note)
    {
        [OnSerializing]
        private void OnWrite(StreamingContext context) => FailIf(Note, Unwritable);

        [OnDeserialized]
        private void OnRead(StreamingContext context) => FailIf(Note, Unreadable);
    }
}
