using Dapper;
using RaftActors.EntityFrameworkCore.Writes;
using RaftActors.Sqlite.Ado;
using RaftActors.Sqlite.Sql;
using RaftActors.Sqlite.Tests.Engine;

namespace RaftActors.Sqlite.Tests.EntityFramework;

/// <summary>How a member runs the steps of a commit in parts.</summary>
[Trait("Tier", "Quick")]
public sealed class PartFormatSpec
{
    private const string Insert = "INSERT INTO t VALUES (?)";

    [Fact]
    public void A_member_must_not_read_far_ahead_of_the_step_that_it_runs()
    {
        List<byte[]> parts = PartFormat.Split([.. Enumerable.Repeat(new Step(Insert, [""], [new byte[100_000]]), 100)], 100_000);
        int read = 0;
        int run = 0;

        foreach (Step _ in PartFormat.Join(parts.Select(Count)))
        {
            Assert.InRange(read - ++run, 0, 12);
        }

        Assert.Equal(100, run);

        byte[] Count(byte[] part)
        {
            read++;
            return part;
        }
    }

    [Fact]
    public void Values_that_are_bound_in_place_must_keep_their_types_when_their_batch_is_redone()
    {
        using TestStore store = new("CREATE TABLE t (v)", TestStore.Options with { MaxCommandSteps = 100_000 });
        WriteSession session = (WriteSession)((StateConnection)store.Sql).Session!;
        Step[] steps = [new(Insert, [""], [new string('雪', 500_000)]), new(Insert, [""], [new byte[2 << 20]])];
        List<byte[]> parts = PartFormat.Split(steps, partBytes: 999);
        const string Endless = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) INSERT INTO t SELECT i FROM n";

        store.Batch(() =>
        {
            Assert.Null(store.Command(() =>
            {
                session.IsUnlimited = true;
                Assert.All(PartFormat.Join(parts), step => Assert.Equal(1, step.RunOn(session, earlier: []).Changes));
            }));
            Assert.Contains("interrupted", Assert.ThrowsAny<Exception>(() => store.Command(() => store.Sql.Execute(Endless))).Message);
        });

        Assert.Equal("text 500000,blob 2097152", store.Text("SELECT typeof(v) || ' ' || length(v) FROM t"));
    }
}
