using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;

namespace RaftActors.LifeCycle.Tests.Application;

/// <summary>An ordinary persistent actor with a list of numbers.</summary>
internal sealed class Account : ReceivePersistentActor
{
    /// <summary>The persistence IDs. Each is also the tag of its events.</summary>
    public const string Main = "account", Wallet = "wallet";

    private List<long> _numbers = [];
    private IActorRef _trimmer = ActorRefs.Nobody;
    private long _trimTo;

    public Account(string id)
    {
        PersistenceId = id;
        Recover<Deposit>(deposit => _numbers.Add(deposit.Number));
        Recover<SnapshotOffer>(offer => _numbers = [.. ((State)offer.Snapshot).Numbers]);
        Command<Deposit>(deposit => Persist(new Tagged(deposit, [id]), _ =>
        {
            _numbers.Add(deposit.Number);
            Sender.Tell(_numbers.Count);
        }));
        Command<Entries>(_ => Sender.Tell(_numbers.ToArray()));
        Command<Trim>(trim =>
        {
            (_trimmer, _trimTo) = (Sender, trim.To);
            SaveSnapshot(new State([.. _numbers], new string('x', 40_000)));
        });
        Command<SaveSnapshotSuccess>(saved => DeleteSnapshots(new SnapshotSelectionCriteria(saved.Metadata.SequenceNr - 1)));
        Command<DeleteSnapshotsSuccess>(_ => DeleteMessages(_trimTo));
        Command<DeleteMessagesSuccess>(deleted => _trimmer.Tell(deleted.ToSequenceNr));
        CommandAny(_ => Context.Stop(Self));
    }

    public override string PersistenceId { get; }

    protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) => Sender.Tell(new Status.Failure(cause));

    /// <summary>Command and event. Answered with its place in the list.</summary>
    internal sealed record Deposit(long Number, string Note = "");

    /// <summary>Saves a snapshot, and deletes the older ones and the events up to this number.</summary>
    internal sealed record Trim(long To);

    /// <summary>Large enough to be stored in parts.</summary>
    internal sealed record State(long[] Numbers, string Padding);
}
