using RaftActors.Protocol;

namespace RaftActors.TestKit.Tests.Replicas;

public abstract record LedgerCommand;

public sealed record Deposit(long Amount) : LedgerCommand;

public sealed record Divide(long By) : LedgerCommand;

[RequiresVersion(2)]
public sealed record Bonus(long Amount) : LedgerCommand;

public sealed record LedgerState(long Balance, string Raises, string Padding);

/// <summary>A balance. Version 2 charges a fee of 1 for a deposit. Dividing by zero damages the state and then throws.</summary>
public class Ledger(int supported = 0) : IStateMachine<LedgerCommand, long>
{
    public long Balance { get; set; }

    public string Raises { get; set; } = "";

    public bool IgnoresZero { get; init; }

    public int Hashes { get; private set; }

    public int StateMachineVersion => supported;

    public long Apply(LedgerCommand command) => Apply(command, default, supported);

    public long Apply(LedgerCommand command, EntryId id, int version) => command switch
    {
        Deposit deposit => Balance += deposit.Amount - (version >= 2 ? 1 : 0),
        Bonus bonus => Balance += bonus.Amount,
        Divide { By: 0 } when IgnoresZero => Balance += 1000,
        Divide divide => Balance = ++Balance / divide.By,
        _ => throw new CommandRejectedException("unknown command"),
    };

    public void OnVersionRaised(int previous, int current) => Raises += $"{previous}>{current} at {Balance};";

    public object? Query(object query) => Balance;

    public virtual ulong StateHash()
    {
        Hashes++;
        return (ulong)Balance;
    }
}

public class SavedLedger(int supported = 0) : Ledger(supported), ISnapshotOf<LedgerState>
{
    public LedgerState Save() => new(Balance, Raises, new string('x', 20_000));

    public void Load(LedgerState state) => (Balance, Raises) = (state.Balance, state.Raises);
}
