using Dapper;
using RaftActors.Sqlite;

namespace RaftActors.TestKit.Tests.Faults;

/// <summary>Numbers invoices in SQLite. A negative amount throws after its insert, and a large one is followed by a timer's fee.</summary>
/// <param name="cachesNumber">The mistake: the last number is cached in a field, which a rollback does not reset.</param>
internal class Invoices(bool cachesNumber = false) : SqliteStateMachine, ITimedStateMachine<int, long>
{
    private long? _last;

    public override void OnVersionRaised(int previous, int current) => Connection.Execute(
        "CREATE TABLE invoices (number INTEGER PRIMARY KEY, amount, code, day); INSERT INTO invoices VALUES (0, 0, random(), date('now'))");

    public long Apply(int command, IApplyContext context)
    {
        long number = ((cachesNumber ? _last : null) ?? Connection.ExecuteScalar<long>("SELECT max(number) FROM invoices")) + 1;
        Connection.Execute("INSERT INTO invoices VALUES (@number, @command, random(), date('now'))", new { number, command }, Transaction);
        _last = number;
        ArgumentOutOfRangeException.ThrowIfNegative(command);
        if (command >= 100)
        {
            context.Schedule($"fee/{number}", 1, TimeSpan.FromHours(1));
        }

        return number;
    }

    public object? Query(object query) => Connection.ExecuteScalar<long>((string)query);
}
