using Dapper;

namespace RaftActors.Sqlite.Tests.Members;

internal interface ILedgerCommand;

/// <summary>Writes its row before it checks the amount, so a rejection has something to undo.</summary>
internal sealed record Book(string Account, long Amount) : ILedgerCommand, ICommand<long>;

internal sealed record BookLater(string Account, long Amount, TimeSpan Delay) : ILedgerCommand, ICommand<bool>;

internal sealed record Total : IQuery<long>;

/// <summary>A state on disk in which every command that is lost or applied twice changes the total.</summary>
internal sealed class Ledger
    : SqliteStateMachine, IStateMachine<ILedgerCommand>, IApply<Book, long>, ITimedApply<BookLater, bool>, IAnswer<Total, long>
{
    public override void OnVersionRaised(int previous, int current) =>
        Connection.Execute("CREATE TABLE bookings (id INTEGER PRIMARY KEY, account TEXT NOT NULL, amount INTEGER NOT NULL)");

    public long Apply(Book command)
    {
        long id = Connection.ExecuteScalar<long>("INSERT INTO bookings (account, amount) VALUES (@Account, @Amount) RETURNING id", command);
        return command.Amount > 0 ? id : throw new CommandRejectedException("The amount must be positive.");
    }

    public bool Apply(BookLater command, IApplyContext context)
    {
        context.Schedule(command.Account, new Book(command.Account, command.Amount), command.Delay);
        return true;
    }

    public long Answer(Total query) => Connection.ExecuteScalar<long>("SELECT total(amount) FROM bookings");
}
