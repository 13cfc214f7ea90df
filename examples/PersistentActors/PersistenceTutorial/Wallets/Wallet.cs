using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;

namespace Wallets;

public interface IWalletMessage
{
    string Owner { get; }
}

public sealed record Deposit(string Owner, string Id, int Amount) : IWalletMessage;

public sealed record GetBalance(string Owner) : IWalletMessage;

public sealed record Deposited(string Owner, string Id, int Amount);

public sealed class Wallet : ReceivePersistentActor
{
    public const string HandOff = "hand off";

    private readonly HashSet<string> _deposits = [];
    private long _balance;

    public Wallet(string owner)
    {
        PersistenceId = $"wallet-{owner}";
        Recover<Deposited>(Add);

        Command<GetBalance>(_ => Sender.Tell(_balance));
        Command<Deposit>(deposit => _deposits.Contains(deposit.Id), _ => Sender.Tell(_balance));
        Command<Deposit>(deposit => Persist(new Deposited(owner, deposit.Id, deposit.Amount), deposited =>
        {
            Add(deposited);
            Sender.Tell(_balance);
        }));
        Command<string>(message => message == HandOff, _ => Context.Stop(Self));
    }

    public override string PersistenceId { get; }

    private void Add(Deposited deposited)
    {
        _deposits.Add(deposited.Id);
        _balance += deposited.Amount;
    }
}

public sealed class DepositTagger : IWriteEventAdapter
{
    public string Manifest(object evt) => "";

    public object ToJournal(object evt) => new Tagged(evt, ["deposit"]);
}
