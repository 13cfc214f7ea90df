using System.Data.Common;
using RaftActors.Sqlite;

namespace RaftActors.Hosting.Tests.Repairs;

internal sealed record AddAuthor(string Name) : ICommand<long>;

internal sealed record CountAuthors : IQuery<long>;

/// <summary>Authors, each with two books.</summary>
internal sealed class Library : SqliteStateMachine, IStateMachine<AddAuthor>, IApply<AddAuthor, long>, IAnswer<CountAuthors, long>
{
    protected override long MaxCommandSteps => 5_000_000;

    public override void OnVersionRaised(int previous, int current) => Run("""
        CREATE TABLE authors (id INTEGER PRIMARY KEY, name TEXT UNIQUE);
        CREATE TABLE books (author REFERENCES authors ON DELETE CASCADE, copies INTEGER);
        """);

    public long Apply(AddAuthor command)
    {
        long id = Run($"INSERT INTO authors (name) VALUES ('{command.Name}') RETURNING id");
        Run($"INSERT INTO books VALUES ({id}, 1), ({id}, 1)");
        return id;
    }

    public long Answer(CountAuthors query) => Run("SELECT count(*) FROM authors");

    private long Run(string sql)
    {
        using DbCommand command = Connection.CreateCommand();
        command.CommandText = sql;
        return command.ExecuteScalar() as long? ?? 0;
    }
}
