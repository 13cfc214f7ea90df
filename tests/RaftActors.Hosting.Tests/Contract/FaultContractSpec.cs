using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Contract;

/// <summary>What holds for every way to propose and query, when a node stops or a replica has diverged.</summary>
[Collection(VirtualTime.Name)]
public sealed class FaultContractSpec : IAsyncLifetime
{
    // Well below the time for which calls are retried.
    private static readonly TimeSpan Promptly = TimeSpan.FromSeconds(5);

    private readonly ContractCluster _cluster = new();
    private readonly ConcurrentQueue<(string Way, long Value, Exception? Error)> _calls = new();
    private long _last;

    public Task InitializeAsync() => _cluster.InitializeAsync();

    public Task DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task Callers_on_a_node_that_stops_must_be_told_the_truth_promptly()
    {
        using CancellationTokenSource stopped = new();
        Task load = WriteAsync(_ => true, stopped.Token);
        await AllHaveWrittenAsync();

        await _cluster.Hosts.StopAsync(1);
        await stopped.CancelAsync();
        await load.WaitAsync(Promptly);

        Assert.Contains(_calls, call => call.Error is ProposalFailedException);
        await CheckAnswersAsync();
        await Assert.AllAsync(_cluster.Callers.Where(way => !way.Value.IsActor), async way =>
        {
            Task late = way.Value.Propose(new Write([0]), default).WaitAsync(Promptly);
            Assert.True((await Assert.ThrowsAsync<ProposalFailedException>(() => late)).IsCertainlyNotApplied);
            await Assert.ThrowsAsync<QueryFailedException>(() => way.Value.ReadAsync().WaitAsync(Promptly));
        });
    }

    [Fact]
    public async Task Routed_calls_must_succeed_when_another_node_stops()
    {
        using CancellationTokenSource done = new();
        Task load = WriteAsync(caller => caller.IsRouted, done.Token);
        await AllHaveWrittenAsync(caller => caller.IsRouted);

        await _cluster.Hosts.StopAsync(2);
        long before = Interlocked.Read(ref _last);
        await AllHaveWrittenAsync(caller => caller.IsRouted, before);
        await done.CancelAsync();
        await load;

        Assert.DoesNotContain(_calls, call => call.Error is not (null or Unanswered));
        await CheckAnswersAsync();
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Routed_queries_must_avoid_a_replica_that_has_diverged(int node)
    {
        _cluster.Hosts[node].GetRequiredService<Skew>().By = 100;
        foreach (Caller caller in _cluster.Callers.Values.Where(caller => caller.IsRouted).DistinctBy(caller => caller.Stream))
        {
            await caller.Propose(new Write([1]), default);
        }

        foreach (string stream in _cluster.Callers.Values.Select(caller => caller.Stream).Distinct())
        {
            if (await _cluster.ReplicaAsync(node, stream) is { } replica)
            {
                await replica.Stream.UntilAsync(s => s.Health == StreamHealth.Diverged);
            }
        }

        await Assert.AllAsync(_cluster.Callers.Where(way => way.Value.IsRouted), async way => Assert.All(
            await Task.WhenAll(Enumerable.Range(0, 30).Select(_ => way.Value.ReadAsync())), values => Assert.Equal([1], values)));
    }

    /// <summary>Sixteen callers for each way, each until its first failure.</summary>
    private Task WriteAsync(Func<Caller, bool> which, CancellationToken until) => Task.WhenAll(
        from way in _cluster.Callers
        where which(way.Value)
        from _ in Enumerable.Range(0, 16)
        select Task.Run(async () =>
        {
            for (Exception? error = null; error is null && !until.IsCancellationRequested;)
            {
                long value = Interlocked.Increment(ref _last);

                // What is sent to an actor that has stopped is a dead letter, so only the caller can end that wait.
                error = await Record.ExceptionAsync(() => way.Value.Propose(new Write([value]), way.Value.IsActor ? until : default));
                _calls.Enqueue((way.Key, value, error is OperationCanceledException ? new Unanswered() : error));
            }
        }));

    private Task AllHaveWrittenAsync(Func<Caller, bool>? which = null, long after = 0) => Poll.UntilAsync(
        () => _cluster.Callers.Where(way => which?.Invoke(way.Value) ?? true)
            .All(way => _calls.Any(call => call.Way == way.Key && call.Value > after && call.Error is null)));

    private async Task CheckAnswersAsync()
    {
        foreach (IGrouping<string, (string Way, long Value, Exception? Error)> calls in _calls.GroupBy(c => _cluster.Callers[c.Way].Stream))
        {
            RaftStream<Write> replica = (await _cluster.ReplicaAsync(3, calls.Key))!;
            await Poll.UntilAsync(async () => await replica.Stream.ReadBarrierAsync() is ReadCompleted);
            ILookup<long, long> applied = (await replica.QueryAsync(new ReadAll())).ToLookup(value => value);
            Assert.All(calls, call => Assert.InRange(
                applied[call.Value].Count(),
                call.Error is null ? 1 : 0,
                call.Error is null or Unanswered || !Assert.IsType<ProposalFailedException>(call.Error).IsCertainlyNotApplied ? 1 : 0));
        }
    }

    private sealed class Unanswered : Exception;
}
