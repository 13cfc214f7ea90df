using Akka.Actor;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.Hosting.Tests.Sizes;

/// <summary>Commands, queries and results above a frame. A catalog's stream has replicas on nodes 1 to 3, and none on node 4.</summary>
[Collection(VirtualTime.Name)]
public sealed class LargePayloadSpec : IAsyncLifetime
{
    private const int Limit = 6 << 20;
    private const int MaxEntry = 4 << 20;
    private const int TenMegabits = 1_250_000;

    private readonly Proofs _proofs = new();
    private readonly VirtualHosts _cluster;
    private CatalogStream<Print> _far = null!;
    private RaftStream<Print> _leader = null!;
    private RaftStream<Print> _follower = null!;
    private int _followerNode;

    public LargePayloadSpec() =>
        _cluster = new(4, builder => builder.Services.AddSingleton(_proofs).AddRaftCatalog<Press, Print>("presses"))
        {
            Timeouts = HostCluster.ProductDefaults,
            Settings = $"raft-actors {{ remoting.max-message-bytes = {Limit}, stream-defaults.session-timeout = 1h }}",
        };

    private static TimeSpan Now => EventLoop.Current.Now;

    public async Task InitializeAsync()
    {
        await _cluster.StartAllAsync();
        await _cluster.ReadyAsync();
        await Catalog(4).CreateAsync("press", [new NodeId(1), new NodeId(2), new NodeId(3)]);
        _far = await OpenAsync(4);
        await _far.ProposeAsync(new Print(0));
        await _cluster.ReadyAsync();
        int leader = (int)(await (await OpenAsync(1)).Local!.Stream.GetStatusAsync()).Leader.Value;
        _followerNode = (leader % 3) + 1;
        (_leader, _follower) = ((await OpenAsync(leader)).Local!, (await OpenAsync(_followerNode)).Local!);
    }

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task Everything_within_the_limit_must_arrive_on_every_path()
    {
        int printed = 1;
        foreach (Way way in await WaysAsync())
        {
            foreach (int length in (int[])[30_990, 31_000, 127_480, 154_000, Limit - 100])
            {
                string text = Press.Text(length);
                Assert.True(text == await way.Propose(new Print(length, text[..Math.Min(length, MaxEntry - 200)])), way.Name);
                Assert.True(text == await way.Query(new Proof(length, text)), way.Name);
                printed++;
            }
        }

        Assert.Equal(printed, await _far.QueryAsync(new Printed()));
    }

    [Fact]
    public async Task Everything_past_the_limit_must_get_the_same_prompt_refusal_on_every_path()
    {
        (string command, string query) = (Press.Text(MaxEntry + 1), Press.Text(Limit + 1));
        Way[] ways = await WaysAsync();
        Machine.Of(_cluster.System(4)).BytesPerSecond = TenMegabits;
        await Assert.AllAsync(ways, async way =>
        {
            int before = await _far.QueryAsync(new Printed());
            TimeSpan start = Now;
            ProposalFailedException refused = await Assert.ThrowsAsync<ProposalFailedException>(() => way.Propose(new Print(0, command)));
            ProposalFailedException applied = await Assert.ThrowsAsync<ProposalFailedException>(() => way.Propose(new Print(Limit + 1)));
            QueryFailedException[] failed =
            [
                await Assert.ThrowsAsync<QueryFailedException>(() => way.Query(new Proof(0, query))),
                await Assert.ThrowsAsync<QueryFailedException>(() => way.Query(new Proof(Limit + 1))),
            ];

            // On this link, sending just the command would take more than 3 s.
            Assert.InRange(Now - start, TimeSpan.Zero, TimeSpan.FromSeconds(1));
            Assert.True(refused.IsCertainlyNotApplied);
            Assert.Contains("max-entry-size", refused.Message, StringComparison.Ordinal);
            Assert.False(applied.IsCertainlyNotApplied);
            Assert.Matches("^Applied.*max-message-bytes", applied.Message);
            Assert.All(failed, e => Assert.True(!e.Answer.CanRetry && e.Message.Contains("max-message-bytes", StringComparison.Ordinal)));
            Assert.Equal(before + 1, await _far.QueryAsync(new Printed()));
        });
    }

    [Fact]
    public async Task Waits_and_subscriptions_must_carry_large_values_to_a_node_without_a_replica()
    {
        string text = Press.Text(3_000_000);
        LogIndex before = (await _far.QueryWithIndexAsync(new Printed())).Index;
        await _far.ProposeAsync(new Print(0, text));

        await using IAsyncEnumerator<AppliedCommand<Print>> commands = _far.SubscribeAsync(before).GetAsyncEnumerator();
        Assert.True(await commands.MoveNextAsync() && text == commands.Current.Command.Text);
        Assert.True(text == await _far.WaitForAsync(new Proof(text.Length), _ => true));
    }

    [Theory]
    [InlineData(TenMegabits)]
    [InlineData(TenMegabits / 5)]
    public async Task Slow_link_must_repeat_nothing_and_let_small_calls_and_heartbeats_pass(int rate)
    {
        int size = 2 * rate;
        await _far.ProposeAsync(new Print(0));
        RaftStream catalog = _cluster.System(4).GetRaftStream("presses");
        Term term = (await catalog.GetStatusAsync()).Term;
        Machine.Of(_cluster.System(4)).BytesPerSecond = rate;
        TimeSpan start = Now;

        // The second of each direction waits for more than a second before its first byte is sent.
        Task<string[]> large = Task.WhenAll(
            _far.QueryAsync(new Proof(size + 1)),
            _far.ProposeAsync(new Print(size + 2)),
            _far.ProposeAsync(new Print(3, Press.Text(size))),
            _far.QueryAsync(new Proof(4, Press.Text(size))));
        int small = await SmallCallsAsync(large, () => _far.ProposeAsync(new Print(1)), TimeSpan.FromSeconds(1));

        Assert.Equal([size + 1, size + 2, 3, 4], (await large).Select(text => text.Length));
        Assert.InRange(Now - start, TimeSpan.FromSeconds(4), TimeSpan.FromSeconds(7));
        Assert.Equal([4, size + 1], _proofs.Order());
        Assert.Equal(4 + small, await _far.QueryAsync(new Printed()));
        Assert.Equal(term, (await catalog.GetStatusAsync()).Term);
    }

    [Fact]
    public async Task Smaller_results_must_not_wait_for_a_much_larger_one_on_a_follower()
    {
        Machine.Of(_cluster.System(_followerNode)).BytesPerSecond = TenMegabits;

        Task large = _follower.ProposeAsync(new Print(4_000_000), TimeSpan.FromSeconds(10));
        await EventLoop.DelayAsync(0.1);
        await SmallCallsAsync(large, () => _follower.ProposeAsync(new Print(154_000)), TimeSpan.FromSeconds(2));
        await large;
    }

    [Fact]
    public async Task Smaller_payloads_must_not_wait_for_a_much_larger_one_on_a_node_without_a_replica()
    {
        await Task.WhenAll(_far.ProposeAsync(new Print(0)), _far.ProposeAsync(new Print(0)));
        await EventLoop.DelayAsync(1);
        Machine.Of(_cluster.System(4)).BytesPerSecond = TenMegabits;

        // The small command has to follow the one of ordinary size.
        Task large = Task.WhenAll(_far.QueryAsync(new Proof(4_000_000)), _far.ProposeAsync(new Print(1, Press.Text(4_000_000))));
        await EventLoop.DelayAsync(0.1);
        await SmallCallsAsync(
            large,
            () => Task.WhenAll(
                _far.ProposeAsync(new Print(1, Press.Text(40_000))), _far.ProposeAsync(new Print(1)), _far.QueryAsync(new Proof(154_000))),
            TimeSpan.FromSeconds(1.5));
        await large;
    }

    [Fact]
    public async Task Waits_and_subscriptions_must_get_a_value_whose_transfer_outlasts_the_timeout_of_a_call()
    {
        string text = Press.Text(2_500_000);
        LogIndex before = (await _far.QueryWithIndexAsync(new Printed())).Index;
        await _far.ProposeAsync(new Print(0, text));

        // Each takes 25 s.
        Machine.Of(_cluster.System(4)).BytesPerSecond = 100_000;
        using CancellationTokenSource limit = new(TimeSpan.FromSeconds(90));
        Assert.True(text == (await _far.SubscribeAsync(before, limit.Token).FirstAsync()).Command.Text);
        Assert.True(text == await _far.WaitForAsync(new Proof(text.Length), _ => true, limit.Token));
        Assert.Equal([text.Length], _proofs);
    }

    [Fact]
    public async Task Failure_with_a_long_message_must_arrive_on_every_path() => await Assert.AllAsync(await WaysAsync(), async way =>
    {
        TimeSpan start = Now;
        QueryFailedException e = await Assert.ThrowsAsync<QueryFailedException>(() => way.Query(new Misprint(200_000)));

        Assert.True(!e.Answer.CanRetry && e.Message.Contains(Press.Text(100), StringComparison.Ordinal), way.Name);
        Assert.InRange(Now - start, TimeSpan.Zero, TimeSpan.FromSeconds(1));
    });

    [Fact]
    public async Task Result_must_not_be_transferred_after_its_command_is_cancelled()
    {
        Machine.Of(_cluster.System(4)).BytesPerSecond = TenMegabits;
        using CancellationTokenSource cancellation = new(TimeSpan.FromSeconds(0.5));

        await Assert.ThrowsAsync<ProposalCanceledException>(() => _far.ProposeAsync(new Print(6_000_000), cancellation.Token));
        TimeSpan start = Now;
        await _far.ProposeAsync(new Print(1_250_000));

        Assert.InRange(Now - start, TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(2));
        Assert.Equal(3, await _far.QueryAsync(new Printed()));
    }

    [Fact]
    public async Task Result_must_reach_a_follower_on_a_slow_link_and_let_small_ones_pass()
    {
        Machine.Of(_cluster.System(_followerNode)).BytesPerSecond = TenMegabits;

        Task<string> large = _follower.ProposeAsync(new Print(6_000_000), TimeSpan.FromSeconds(10));
        await SmallCallsAsync(large, () => _follower.ProposeAsync(new Print(1)), TimeSpan.FromSeconds(1));

        Assert.Equal(6_000_000, (await large).Length);
    }

    [Fact]
    public async Task Commands_must_not_be_repeated_while_members_transfer_them_or_their_results()
    {
        Way[] ways = await WaysAsync();

        // A catalog opens its session at the second command.
        await Task.WhenAll(ways.Concat(ways).Select(way => way.Propose(new Print(0))));
        await EventLoop.DelayAsync(1);
        foreach (int node in (int[])[1, 2, 3])
        {
            Machine.Of(_cluster.System(node)).BytesPerSecond = 2 * TenMegabits;
        }

        await Assert.AllAsync(ways, async way =>
        {
            // Each transfer takes 1.6 s, which is more than an attempt has. A repetition would be another entry.
            LogIndex before = (await _leader.Stream.GetStatusAsync()).CommitIndex;
            Assert.Equal(4_000_000, (await way.Propose(new Print(4_000_000))).Length);
            Assert.Equal(1, (await way.Propose(new Print(1, Press.Text(4_000_000)))).Length);
            await EventLoop.DelayAsync(2);
            LogIndex after = (await _leader.Stream.GetStatusAsync()).CommitIndex;
            Assert.True(after.Value == before.Value + 2, $"{way.Name}: from {before} to {after}");
        });
    }

    [Fact]
    public async Task Commands_of_ordinary_size_must_keep_their_order()
    {
        IActorRef client = NewClient();
        await client.ProposeAsync(new Print(0));
        LogIndex before = (await _far.QueryWithIndexAsync(new Printed())).Index;

        await Task.WhenAll(Enumerable.Range(0, 20).Select(i => client.ProposeAsync(new Print(i, Press.Text(i % 2 * 120_000)))));

        Assert.Equal(Enumerable.Range(0, 20), await _far.SubscribeAsync(before).Take(20).Select(c => c.Command.Length).ToArrayAsync());
    }

    [Fact]
    public async Task Transfers_must_be_repeated_when_their_connection_is_lost()
    {
        Machine client = Machine.Of(_cluster.System(4));
        client.BytesPerSecond = TenMegabits;
        string text = Press.Text(2_000_000);
        Task<string>[] calls = [_far.QueryAsync(new Proof(text.Length)), _far.ProposeAsync(new Print(5, text))];
        await EventLoop.DelayAsync(1);

        Assert.DoesNotContain(calls, call => call.IsCompleted);
        client.Network.Listeners[_cluster.Address(4)].Connections.Keys.ToList().ForEach(connection => connection.Close());

        Assert.True((await Task.WhenAll(calls)).SequenceEqual([text, Press.Text(5)]));
        Assert.Equal(2, await _far.QueryAsync(new Printed()));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Commands_in_transfer_must_be_applied_once_when_the_leader_fails(bool isKilled)
    {
        Way[] ways = (await WaysAsync())[1..];
        Machine leader = _cluster.MachineOf((int)(await _leader.Stream.GetStatusAsync()).Leader.Value);
        leader.BytesPerSecond = TenMegabits;
        Print[] commands = [new(300_000), new(1, Press.Text(200_000))];
        Task<string>[] calls = [.. ways.SelectMany(way => commands.Select(way.Propose))];
        await EventLoop.DelayAsync(0.7);

        Assert.Contains(calls, call => !call.IsCompleted);
        leader.IsFrozen = true;
        if (isKilled)
        {
            leader.Kill();
        }

        string[] results = await Task.WhenAll(calls);
        leader.IsFrozen = false;

        Assert.Equal(ways.SelectMany(_ => commands.Select(command => command.Length)), results.Select(result => result.Length));
        Assert.Equal(1 + calls.Length, await _far.QueryAsync(new Printed()));
    }

    [Fact]
    public async Task Transfer_must_end_when_its_caller_has_gone()
    {
        Machine.Of(_cluster.System(4)).BytesPerSecond = TenMegabits;

        QueryFailedException late =
            await Assert.ThrowsAsync<QueryFailedException>(() => _far.QueryAsync(new Proof(6_000_000), TimeSpan.FromSeconds(1.5)));
        TimeSpan start = Now;
        await _far.QueryAsync(new Proof(200_000));

        Assert.Contains("while it was being transferred", late.Message, StringComparison.Ordinal);
        Assert.InRange(Now - start, TimeSpan.Zero, TimeSpan.FromSeconds(1));
    }

    [Fact]
    public async Task Answers_beyond_the_memory_of_a_node_must_be_asked_for_again()
    {
        IActorRef client = NewClient(members: 1);
        Machine.Of(_cluster.System(4)).BytesPerSecond = 10 * TenMegabits;

        string[] answers = await Task.WhenAll(Enumerable.Range(0, 5).Select(_ => client.QueryAsync(new Proof(6_000_000), Poll.Limit)));

        Assert.All(answers, answer => Assert.Equal(6_000_000, answer.Length));
        Assert.True(_proofs.Count > 5, "All five were held at once.");
    }

    /// <summary>One after the other until the task has ended. Returns their number.</summary>
    private static async Task<int> SmallCallsAsync(Task until, Func<Task> call, TimeSpan longest)
    {
        int count = 0;
        for (; !until.IsCompleted; count++)
        {
            TimeSpan start = Now;
            await call();
            Assert.InRange(Now - start, TimeSpan.Zero, longest);
            await EventLoop.DelayAsync(0.05);
        }

        return count;
    }

    private RaftCatalog<Print> Catalog(int node) => _cluster[node].GetRequiredService<RaftCatalog<Print>>();

    private Task<CatalogStream<Print>> OpenAsync(int node) => Poll.UntilAsync(() => Catalog(node).FindAsync("press"), s => s is not null)!;

    private IActorRef NewClient(int members = 3) => _cluster.System(4).ActorOf(StreamClient.Props<Print>(
        _cluster.System(4), new() { Stream = _far.Id, Members = [.. Enumerable.Range(1, members).Select(_cluster.Address)] }));

    private async Task<Way[]> WaysAsync()
    {
        RaftSession<Print, object?> session = await _follower.OpenSessionAsync();
        CatalogStream<Print> near = await OpenAsync(_followerNode);
        IActorRef client = NewClient();
        return
        [
            new("leader", c => _leader.ProposeAsync(c), q => _leader.QueryAsync(q)),
            new("follower", c => _follower.ProposeAsync(c), q => _follower.QueryAsync(q)),
            new("session", c => session.ProposeAsync(c), q => _follower.QueryAsync(q, ReadConsistency.Stale)),
            new("catalog with a replica", c => near.ProposeAsync(c), q => near.QueryAsync(q)),
            new("catalog without", c => _far.ProposeAsync(c), q => _far.QueryAsync(q)),
            new("key", c => _far.ProposeOnceAsync($"{Guid.NewGuid():N}", c), async q => (await _far.QueryWithIndexAsync(q)).Answer),
            new("client", c => client.ProposeAsync(c), q => client.QueryAsync(q, Poll.Limit)),
            new("client by Ask", c => client.Ask<string>(c), q => client.Ask<string>(new StreamQuery(q))),
        ];
    }

    private sealed record Way(string Name, Func<Print, Task<string>> Propose, Func<IQuery<string>, Task<string>> Query);
}
