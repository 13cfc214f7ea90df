using System.Data.Common;
using Dapper;
using Microsoft.Data.Sqlite;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.StandIn;

/// <summary>Microsoft.Data.Sqlite is the specification of a context's connection, except for the refusals that the manual lists.</summary>
public sealed class DifferentialSpec(DatabaseNode node) : IClassFixture<DatabaseNode>
{
    private const int Calls = 150;

    [Fact]
    public Task Drawn_calls_must_have_the_same_answer_or_a_listed_refusal() => RunAsync(TestSeed.Range(1, 20));

    [Fact]
    [Trait("Tier", "Extended")]
    public Task Many_more_drawn_calls_must_too() => RunAsync(TestSeed.Range(21, 280));

    [Fact]
    public void Each_example_of_the_manual_must_be_refused_as_it_says()
    {
        using DbConnection db = node.OpenEmpty();
        db.Execute("CREATE TABLE t (a UNIQUE)");
        Assert.NotEmpty(ListedRefusal.All);

        Assert.All(ListedRefusal.All, row => Assert.Contains(row.Message, Refusal(row.Example)));
        using DbTransaction transaction = db.BeginTransaction();
        Assert.All(ListedRefusal.All, row => Assert.Contains(row.Message, Refusal(row.Example)));
        transaction.Commit();

        Assert.Empty(db.Query("SELECT * FROM t"));

        string Refusal(string sql) => Assert.Throws<SqliteException>(() => db.Execute(sql)).Message;
    }

    private async Task RunAsync(IEnumerable<int> seeds)
    {
        List<int> successes = [];
        foreach (int seed in seeds)
        {
            using SideBySide run = new(node, seed);
            await run.RunAsync(Calls);
            successes.Add(run.Successes);
        }

        // Two sides that fail or refuse everything would agree too.
        Assert.InRange(successes.Average(), Calls / 2, Calls);
    }
}
