namespace RaftActors.Hosting.Tests.Contract;

/// <summary>What holds for every way to propose and query, in a healthy cluster.</summary>
public sealed class CallContractSpec(ContractCluster cluster) : IClassFixture<ContractCluster>
{
    private static long _last;

    [Fact]
    public Task Result_must_be_returned_and_seen_by_the_next_query() => ForEachAsync(async caller =>
    {
        List<long> values = [Next(), Next()];
        Assert.Equal(2, await caller.Propose(new Write(values), default));
        Assert.Equal(values, (await caller.ReadAsync()).Where(values.Contains));
    });

    [Fact]
    public Task Rejection_and_broken_query_must_reach_their_caller() => ForEachAsync(async caller =>
    {
        Assert.Equal("Empty.", (await Assert.ThrowsAsync<CommandRejectedException>(() => caller.Propose(new Write([]), default))).Message);
        QueryFailedException failed = await Assert.ThrowsAsync<QueryFailedException>(() => caller.Query(new Throw()));
        Assert.False(failed.Answer.CanRetry);
        Assert.Contains("This query is broken.", failed.Message, StringComparison.Ordinal);
    });

    [Fact]
    public Task Command_must_be_encoded_before_the_call_returns() => ForEachAsync(
        async caller =>
        {
            long[] values = [.. Enumerable.Range(0, 100).Select(_ => Next())];
            List<long> reused = [];
            List<Task<int>> calls = [];
            foreach (long value in values)
            {
                reused.Clear();
                reused.Add(value);
                calls.Add(caller.Propose(new Write(reused), default));
            }

            await Task.WhenAll(calls);
            Assert.Equal(values, (await caller.ReadAsync()).Where(values.Contains).Order());
        },
        actorsToo: false);

    [Fact]
    public Task Cancelled_command_must_say_whether_it_may_be_applied() => ForEachAsync(
        async caller =>
        {
            List<long> withdrawn = [];
            for (int i = 0; i < 50; i++)
            {
                using CancellationTokenSource source = new();
                long value = Next();
                Task<int> call = caller.Propose(new Write([value]), i == 0 ? new CancellationToken(canceled: true) : source.Token);
                await source.CancelAsync();
                Exception? error = await Record.ExceptionAsync(() => call);
                bool isCertain = error is not null && Assert.IsType<ProposalCanceledException>(error).IsCertainlyNotProposed;
                Assert.True(isCertain || i > 0);
                withdrawn.AddRange(isCertain ? [value] : []);
            }

            await caller.Propose(new Write([Next()]), default);
            Assert.Empty((await caller.ReadAsync()).Intersect(withdrawn));
        },
        actorsToo: false);

    [Fact]
    public Task Message_larger_than_a_frame_must_arrive() => ForEachAsync(async caller =>
    {
        foreach (int length in (int[])[127_000, 200_000, 1_000_000])
        {
            Assert.Equal(1, await caller.Propose(new Write([Next()], new string('x', length)), default));
            Assert.Equal(length, ((string)await caller.Query(new Text(length))).Length);
        }

        Assert.Equal(10_000_000, ((string)await caller.Query(new Text(10_000_000))).Length);
    });

    private static long Next() => Interlocked.Increment(ref _last);

    private async Task ForEachAsync(Func<Caller, Task> check, bool actorsToo = true) =>
        await Assert.AllAsync(cluster.Callers.Where(caller => actorsToo || !caller.Value.IsActor), caller => check(caller.Value));
}
