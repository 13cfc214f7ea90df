using Dapper;

namespace RaftActors.Sqlite.Tests.Moves;

internal interface IBankCommand;

/// <summary>Is answered with the balance. A negative amount is rejected.</summary>
internal sealed record Deposit(string Account, long Amount) : IBankCommand, ICommand<long>;

internal sealed record DepositLater(string Account, long Amount, TimeSpan Delay) : IBankCommand, ICommand<bool>;

/// <summary>Opens the accounts with these numbers, each with 1.</summary>
internal sealed record OpenAccounts(int First, int Count) : IBankCommand, ICommand<bool>;

/// <summary>The classes in memory have no handler for it.</summary>
[RequiresVersion(2)]
internal sealed record CloseAccount(string Account) : IBankCommand, ICommand<int>;

internal sealed record Holdings : IQuery<long>;

internal sealed record IsInSqlite : IQuery<bool>;

internal sealed record Deposited(long Amount) : IRaftEvent;

/// <summary>A state in memory, without snapshots.</summary>
internal class PlainBank : IStateMachine<IBankCommand>, ITimedApply<Deposit, long>, ITimedApply<DepositLater, bool>,
    IApply<OpenAccounts, bool>, IAnswer<Holdings, long>, IAnswer<IsInSqlite, bool>
{
    public int StateMachineVersion => 1;

    public Dictionary<string, long> Accounts { get; protected set; } = [];

    /// <summary>Stands for an edit without a version, which changes what large deposits do.</summary>
    protected virtual long Bonus => 0;

    public long Apply(Deposit command, IApplyContext context)
    {
        context.Emit(new Deposited(command.Amount >= 0 ? command.Amount : throw new CommandRejectedException("negative")));
        long amount = command.Amount + (command.Amount < 100 ? 0 : Bonus);
        return Accounts[command.Account] = Accounts.GetValueOrDefault(command.Account) + amount;
    }

    public bool Apply(DepositLater command, IApplyContext context)
    {
        context.Schedule(command.Account, new Deposit(command.Account, command.Amount), command.Delay);
        return true;
    }

    public bool Apply(OpenAccounts command) => Enumerable.Range(command.First, command.Count).All(n => Accounts.TryAdd($"account-{n}", 1));

    public long Answer(Holdings query) => Accounts.Values.Sum();

    public bool Answer(IsInSqlite query) => false;
}

internal class BankInMemory : PlainBank, ISnapshotOf<Dictionary<string, long>>
{
    public Dictionary<string, long> Save() => Accounts;

    public void Load(Dictionary<string, long> state) => Accounts = state;
}

/// <summary>The build before the move. It needs a handler only because it shares the later builds' commands.</summary>
internal sealed class OldBank : BankInMemory, IApply<CloseAccount, int>
{
    public int Apply(CloseAccount command) => throw new NotSupportedException();
}

/// <summary>The same without snapshots.</summary>
internal sealed class OldPlainBank : PlainBank, IApply<CloseAccount, int>
{
    public int Apply(CloseAccount command) => throw new NotSupportedException();
}

/// <summary>The class on disk, without an import. Names that differ only in case are one account here.</summary>
internal class Bank : SqliteStateMachine, IStateMachine<IBankCommand>, ITimedApply<Deposit, long>, ITimedApply<DepositLater, bool>,
    IApply<OpenAccounts, bool>, IApply<CloseAccount, int>, IAnswer<Holdings, long>, IAnswer<IsInSqlite, bool>
{
    public override int StateMachineVersion => 2;

    public override void OnVersionRaised(int previous, int current)
    {
        if (previous == 0)
        {
            Connection.Execute("CREATE TABLE accounts (name TEXT PRIMARY KEY COLLATE NOCASE, balance INTEGER NOT NULL)");
        }

        if (previous < 3 && current >= 3)
        {
            Connection.Execute("ALTER TABLE accounts ADD COLUMN note TEXT");
        }
    }

    public long Apply(Deposit command, IApplyContext context)
    {
        context.Emit(new Deposited(command.Amount >= 0 ? command.Amount : throw new CommandRejectedException("negative")));
        return Connection.ExecuteScalar<long>(
            "INSERT INTO accounts (name, balance) VALUES (@Account, @Amount) ON CONFLICT DO UPDATE SET balance = balance + @Amount "
            + "RETURNING balance",
            command);
    }

    public bool Apply(DepositLater command, IApplyContext context)
    {
        context.Schedule(command.Account, new Deposit(command.Account, command.Amount), command.Delay);
        return true;
    }

    public bool Apply(OpenAccounts command) => throw new CommandRejectedException("no longer offered");

    public int Apply(CloseAccount command) => Connection.Execute("DELETE FROM accounts WHERE name = @Account", command);

    public long Answer(Holdings query) => Connection.ExecuteScalar<long>("SELECT total(balance) FROM accounts");

    public bool Answer(IsInSqlite query) => true;

    /// <summary>Without column names, so it fits only the first schema.</summary>
    protected void Insert(PlainBank machine) => Connection.Execute("INSERT INTO accounts VALUES (@Key, @Value)", machine.Accounts);
}

internal class MovedBank : Bank, IMovedFrom<BankInMemory>
{
    public void Import(BankInMemory machine) => Insert(machine);
}

internal sealed class LaterBank : MovedBank
{
    public override int StateMachineVersion => 3;
}

internal sealed class MovedPlainBank : Bank, IMovedFrom<PlainBank>
{
    public void Import(PlainBank machine) => Insert(machine);
}
