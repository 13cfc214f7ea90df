using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;

namespace Shop;

public sealed record Earned(int Points);
public sealed record Balance(int Points, long Sequence, long Snapshot, int Replayed);

/// <summary>A customer's loyalty points. It lives for one request, so every answer comes from a recovery.</summary>
public sealed class Wallet : ReceivePersistentActor
{
    private Balance _balance = new(0, 0, 0, 0);
    private IActorRef _caller = ActorRefs.Nobody;

    public Wallet(string customer)
    {
        PersistenceId = "wallet-" + customer;
        Recover<SnapshotOffer>(offer => _balance = new(((Balance)offer.Snapshot).Points, 0, offer.Metadata.SequenceNr, 0));
        Recover<Earned>(e => _balance = _balance with { Points = _balance.Points + e.Points, Replayed = _balance.Replayed + 1 });
        Command<Earned>(e => Persist(e, _ => Finish(Sender, e.Points)));
        Command<string>(c => c == "read", _ => Finish(Sender, 0));
        Command<string>(c => c == "archive", _ => { _caller = Sender; SaveSnapshot(_balance); });
        Command<SaveSnapshotSuccess>(saved => DeleteMessages(saved.Metadata.SequenceNr));
        Command<DeleteMessagesSuccess>(_ => Finish(_caller, 0));
    }

    public override string PersistenceId { get; }

    private void Finish(IActorRef caller, int earned)
    {
        caller.Tell(_balance with { Points = _balance.Points + earned, Sequence = LastSequenceNr });
        Context.Stop(Self);
    }
}

public sealed class Tagger : IWriteEventAdapter
{
    public string Manifest(object evt) => "";

    public object ToJournal(object evt) => new Tagged(evt, ((Earned)evt).Points >= 100 ? new[] { "points", "groß" } : ["points"]);
}
