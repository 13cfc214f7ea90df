namespace Bank;

public interface IAccountCommand
{
    string Account { get; }
}

/// <summary>It is booked only if it has the account's next number, so a client that got no answer can send it again.</summary>
public sealed record Deposit(string Account, long Number, int Amount) : IAccountCommand;

public sealed record GetStatement(string Account) : IAccountCommand;

/// <summary>The ledger no longer needs the account's events up to this one.</summary>
public sealed record Archive(string Account, long SequenceNr) : IAccountCommand;

public sealed record GetLedger;

public sealed record Deposited(string Account, int Amount);

public sealed record Statement(long Deposits = 0, long Balance = 0)
{
    public Statement Add(int amount) => new(Deposits + 1, Balance + amount);
}

public sealed record WrongNumber(Statement Statement);

/// <param name="Members">How many members of the cluster are up.</param>
/// <param name="Accounts">The accounts that run on this node.</param>
/// <param name="LeadsJournal">Whether it is the leader of the journal's stream.</param>
public sealed record NodeReport(int Members, string[] Accounts, bool LeadsJournal);
