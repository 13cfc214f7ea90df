using System.Diagnostics;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;

namespace Accounts;

/// <summary>Answered with the balance when that many events are stored. Each adds one.</summary>
internal sealed record Deposit(string Tag, int Count = 1);

internal sealed record GetBalance;

/// <summary>An event. It was created at a reading of the monotonic clock, which all processes of a machine share.</summary>
internal sealed record Deposited(string Account, long Cents, string Reference, long CreatedAt);

/// <summary>An ordinary persistent actor, with Akka's default serializer.</summary>
internal sealed class Account : ReceivePersistentActor
{
    private long _balance;

    public Account(string id)
    {
        PersistenceId = id;
        Recover<Deposited>(deposited => _balance += deposited.Cents);
        Command<GetBalance>(_ => Sender.Tell(_balance));
        Command<Deposit>(deposit => deposit.Count == 1, deposit => Persist(EventOf(deposit), _ => Sender.Tell(++_balance)));
        Command<Deposit>(deposit =>
        {
            PersistAll(Enumerable.Range(0, deposit.Count).Select(_ => EventOf(deposit)), _ => _balance++);
            DeferAsync(deposit, _ => Sender.Tell(_balance));
        });
    }

    public override string PersistenceId { get; }

    private Tagged EventOf(Deposit deposit) =>
        new(new Deposited(PersistenceId, 1, $"Invoice {Random.Shared.Next()}", Stopwatch.GetTimestamp()), [deposit.Tag]);
}
