using System.Text.Json;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Operations.Nodes;
using RaftActors.Internal.Operations.State;
using RaftActors.Sqlite.Operators;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.Services;

/// <summary>Operators' requests in real time, where queries have threads and connections of their own.</summary>
public sealed class OperatorSpec
{
    private const string Numbers = "WITH RECURSIVE n (x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM n)";

    [Fact]
    public async Task Endless_query_must_not_hold_up_writes_and_only_an_operator_must_change_the_state_and_only_once()
    {
        await using ShopCluster cluster = await ShopCluster.StartedAsync<Shop>(2);
        int leader = await cluster.LeaderAsync();
        await cluster.SellAsync(leader, 1);
        using CancellationTokenSource interrupt = new();
        byte[] endless = Sql($"{Numbers} SELECT count(*) FROM n");

        Task running = State(leader, Poll.Limit).ReadAsync(endless, interrupt.Token);
        Task<StateRequestException> timedOut =
            Assert.ThrowsAsync<StateRequestException>(() => State(leader, TimeSpan.FromMilliseconds(300)).ReadAsync(endless, default));
        while (!timedOut.IsCompleted)
        {
            await cluster.SellAsync(leader, 1);
        }

        await cluster.SellAsync(leader, 1);
        Assert.Matches("timed out|in time", (await timedOut).Message);
        Assert.False(running.IsCompleted);
        await interrupt.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);

        Task tooLarge = State(leader, Poll.Limit).ReadAsync(Sql($"{Numbers} SELECT zeroblob(4000000) FROM n"), default);
        Assert.Contains("exceeds 64 MiB", (await Assert.ThrowsAsync<StateRequestException>(() => tooLarge)).Message);
        tooLarge = State(leader, Poll.Limit).ReadAsync(Sql("SELECT zeroblob(900000000)"), default);
        Assert.Contains("too big", (await Assert.ThrowsAsync<StateRequestException>(() => tooLarge)).Message);
        SqlAnswer plan = new(await State(leader, Poll.Limit).ReadAsync(Sql("EXPLAIN QUERY PLAN DELETE FROM sales WHERE id = 1"), default));
        Assert.Contains("SEARCH sales", (string)plan.Results().Single().Rows.Single()[^1]!);

        long sold = await cluster.SoldAsync(leader);
        string key = StateRequest.NewKey(DateTimeOffset.UtcNow);
        byte[] change = Sql("UPDATE sales SET amount = amount + 100 WHERE id = 1; ANALYZE");
        foreach (int node in cluster.Running)
        {
            Assert.IsType<ProposalRefused>(await cluster.Member(node).ProposeAsync(OperatorChange.Encode(key, isSql: true, change)));
            Assert.IsType<ReadFailed>(await cluster.Member(node).QueryAsync((byte[])[OperatorChange.Kind, .. Sql("SELECT 1")]));
        }

        StateChange first = await State(3 - leader, Poll.Limit).ChangeAsync(change, key, default);
        Assert.Equal(first, await State(leader, Poll.Limit).ChangeAsync(change, key, default));
        Assert.Equal(("1 row (sales: 1 updated)", sold + 100), (first.Summary, await cluster.SoldAsync(3 - leader)));
        SqlAnswer statistics = new(await State(3 - leader, Poll.Limit).ReadAsync(Sql("SELECT stat FROM sqlite_stat1"), default));
        Assert.Equal($"{sold}", statistics.Results().Single().Rows.Single()[0]);

        RemoteState State(int node, TimeSpan timeout) =>
            new(new AdminChannel(cluster.System(3 - node)), cluster.Address(node), cluster.Name, "shop", timeout) { IsSql = true };
    }

    [Fact]
    public void Stored_change_and_its_reply_must_keep_their_format()
    {
        byte[] request = new SqlRequest("@a", [("a", "b")], MinRows: 1, MaxRows: 2).Encode();

        Assert.Equal(
            "1200000000000000000D00726166742D6163746F72732F6B" + "0A01" + "024061010000000000000002000000000000000100000001610162",
            Convert.ToHexString(OperatorChange.Encode("k", isSql: true, request)));
        Assert.Equal("0A07000000000000003120726F77", Convert.ToHexString(OperatorChange.EncodeReply(new LogIndex(7), "1 row")));
        Assert.Equal(
            """{"Stream":"s","Action":2,"IsSql":true,"Milliseconds":5,"Key":"","IsRepeated":false,"Who":"","IsRelayed":false}""",
            JsonSerializer.Serialize(new StateRequest("s", StateAction.Change, IsSql: true, 5)));
        Assert.Equal("""{"Kind":1,"Text":"t","Index":7}""", JsonSerializer.Serialize(new StateOutcome(StateOutcomeKind.Done, "t", 7)));
        Assert.Equal(
            [null, 7L, 2.0, "t", new byte[] { 9 }],
            new SqlAnswer(Convert.FromHexString("000500000000000100010702000000000000004003017404010900")).Results().First().Rows.Single());
    }

    private static byte[] Sql(string text) => new SqlRequest(text, []).Encode();
}
