using Akka.Actor;
using Akka.Persistence;

namespace Bank;

public sealed class Account : ReceivePersistentActor
{
    /// <summary>Unlike a <see cref="PoisonPill"/>, it waits for a write that is in flight.</summary>
    public const string HandOff = "hand off";

    private Statement _statement = new();
    private long _archivedTo;

    public Account(string name, ILogger<Account> log)
    {
        PersistenceId = $"account-{name}";
        Recover<SnapshotOffer>(offer => _statement = (Statement)offer.Snapshot);
        Recover<Deposited>(deposited => _statement = _statement.Add(deposited.Amount));
        Recover<RecoveryCompleted>(_ => log.LogInformation("Account {Name} has recovered: {Statement}", name, _statement));

        Command<GetStatement>(_ => Sender.Tell(_statement));
        Command<Deposit>(deposit => deposit.Number != _statement.Deposits + 1, _ => Sender.Tell(new WrongNumber(_statement)));
        Command<Deposit>(deposit => Persist(new Deposited(name, deposit.Amount), deposited =>
        {
            _statement = _statement.Add(deposited.Amount);
            Sender.Tell(_statement);
        }));

        Command<Archive>(archive =>
        {
            _archivedTo = archive.SequenceNr;
            SaveSnapshot(_statement);
        });
        Command<SaveSnapshotSuccess>(saved =>
        {
            DeleteMessages(Math.Min(_archivedTo, saved.Metadata.SequenceNr));
            DeleteSnapshots(new SnapshotSelectionCriteria(saved.Metadata.SequenceNr - 1));
        });
        Command<DeleteMessagesSuccess>(deleted =>
            log.LogInformation("Account {Name} has deleted its events up to {Number}", name, deleted.ToSequenceNr));
        Command<DeleteSnapshotsSuccess>(_ => { });
        Command<string>(message => message == HandOff, _ => Context.Stop(Self));
    }

    public override string PersistenceId { get; }
}
