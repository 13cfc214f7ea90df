namespace RaftActors.Hosting.Tests.Catalog;

public sealed record Deposit(long Amount) : ICommand<long>;

public sealed record Balance : IQuery<long>;

public sealed class Account : IStateMachine<Deposit>, IApply<Deposit, long>, IAnswer<Balance, long>, ISnapshotOf<long>
{
    private long _balance;

    // An overflow is the defect with which tests stop an account.
    public long Apply(Deposit command) => command.Amount > 0
        ? _balance = checked(_balance + command.Amount)
        : throw new CommandRejectedException("The amount must be positive.");

    public long Answer(Balance query) => _balance;

    public long Save() => _balance;

    public void Load(long state) => _balance = state;
}
