namespace RaftActors.Tests.Api.Streams;

public interface IAccountCommand;

public sealed record Deposit(string Account, long Amount) : IAccountCommand;

public sealed record Transfer(string From, string To, long Amount) : IAccountCommand;

public sealed record BalanceOf(string Account);

public sealed record Balances(Dictionary<string, long> ByAccount);

/// <summary>A small bank: commands of two types, refusals, queries, and a state that is one object.</summary>
public sealed class Accounts : IStateMachine<IAccountCommand, long>, ISnapshotOf<Balances>
{
    private Dictionary<string, long> _balances = [];

    public long Apply(IAccountCommand command)
    {
        switch (command)
        {
            case Deposit deposit:
                return _balances[deposit.Account] = _balances.GetValueOrDefault(deposit.Account) + deposit.Amount;
            case Transfer transfer when _balances.GetValueOrDefault(transfer.From) < transfer.Amount:
                throw new CommandRejectedException($"{transfer.From} has only {_balances.GetValueOrDefault(transfer.From)}");
            case Transfer transfer:
                Apply(new Deposit(transfer.To, transfer.Amount));
                return _balances[transfer.From] -= transfer.Amount;
            default:
                throw new NotSupportedException(command.GetType().Name);
        }
    }

    public object? Query(object query) => query is BalanceOf of ? _balances.GetValueOrDefault(of.Account) : null;

    public Balances Save() => new(_balances);

    public void Load(Balances state) => _balances = state.ByAccount;
}
