namespace RaftActors.Bench.Catalog;

public sealed record Deposit(long Amount) : ICommand<long>;

public sealed record Balance : IQuery<long>;

public sealed class Account : IStateMachine<Deposit>, IApply<Deposit, long>, IAnswer<Balance, long>, ISnapshotOf<long>
{
    private long _balance;

    public long Apply(Deposit command) => _balance += command.Amount;

    public long Answer(Balance query) => _balance;

    public long Save() => _balance;

    public void Load(long state) => _balance = state;
}
