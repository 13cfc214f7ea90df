using RaftActors.Protocol;
using RaftActors.TestKit.Tests.Replicas;
using static RaftActors.TestKit.Tests.Replicas.Clusters;
using static RaftActors.TestKit.Tests.Tables.Diaries;

namespace RaftActors.TestKit.Tests.Tables;

/// <summary>Events, commands without a result, and waiting for a condition.</summary>
[Trait("Tier", "Quick")]
public sealed class EventSpec
{
    private interface IBellCommand;

    [Fact]
    public async Task Every_member_must_deliver_the_events_of_the_commands_that_took_effect()
    {
        using LocalCluster cluster = Start(1, _ => new Bell());
        NodeId follower = cluster.Follower();
        cluster.Propose(follower, new Ring(2));
        Assert.Throws<CommandRejectedException>(() => cluster.Propose(follower, new Ring(3, ThenReject: true)));
        cluster.Propose(follower, new IdempotentCommand("k", new Ring(1)));
        cluster.Propose(follower, new IdempotentCommand("k", new Ring(1)));
        cluster.Propose(follower, new Mute());
        cluster.Propose(follower, new RingLater(Seconds(1)));
        cluster.Pass(3);

        foreach (NodeId member in cluster.Running)
        {
            List<AppliedCommand<IBellCommand>> applied = await TakeAsync(cluster, member, LogIndex.Zero, 5);
            Assert.Equal(["1 2", "3", "", "", "4"], applied.Select(a => string.Join(' ', a.Events.Cast<Rang>().Select(e => e.Count))));
            Assert.Equal(applied.SelectMany(a => a.Events), cluster.Events(member));
            Assert.Equal(applied, await TakeAsync(cluster, follower, LogIndex.Zero, 5));
            Assert.NotEqual(applied[0], applied[0] with { Events = [] });
        }
    }

    [Fact]
    public async Task Held_events_must_survive_compaction_restarts_a_new_member_and_a_rebuild()
    {
        using LocalCluster cluster = Start(2, _ => new Bell(), NoReserve);
        cluster.Propose(cluster.Serving(), new Ring(1));
        LogIndex held = cluster.Status(cluster.Serving()).AppliedIndex;
        await cluster.FinishAsync(cluster.Typed<IBellCommand>(cluster.Serving()).HoldLogAsync("outbox", held));
        for (int round = 0; round < 3; round++)
        {
            cluster.Propose(cluster.Serving(), new Ring(1));
            cluster.SnapshotAll();
            cluster.RestartAll();
        }

        Assert.IsType<MembershipCommitted>(cluster.AddMember(cluster.StartNode()));
        cluster.Rebuild(cluster.Follower());
        cluster.UntilAll(s => s.IsReady);
        cluster.Propose(cluster.Serving(), new Ring(1));
        cluster.SnapshotAll();

        foreach (NodeId member in cluster.Running)
        {
            IEnumerable<IRaftEvent> events = (await TakeAsync(cluster, member, held, 4)).SelectMany(applied => applied.Events);
            Assert.Equal([2, 3, 4, 5], events.Cast<Rang>().Select(rang => rang.Count));
        }
    }

    [Fact]
    public async Task Member_that_cannot_load_its_state_must_deliver_no_command_without_its_events()
    {
        HashSet<NodeId> rolledBack = [];
        using LocalCluster cluster = Start(4, member => new Bell { StateMachineVersion = rolledBack.Contains(member) ? 0 : 1 });
        cluster.Propose(cluster.Serving(), new Ring(1));
        cluster.SnapshotAll();
        NodeId member = cluster.Follower();
        rolledBack.Add(member);
        cluster.Crash(member);
        cluster.Restart(member);
        cluster.Pass(1);
        Assert.Equal(StreamHealth.NeedsUpgrade, cluster.Status(member).Health);

        Task<List<AppliedCommand<IBellCommand>>> delivered =
            cluster.Typed<IBellCommand>(member).SubscribeAsync(LogIndex.Zero).Take(1).ToListAsync().AsTask();
        for (int step = 0; step < 50; step++)
        {
            cluster.Pass(0.02);
            await Task.WhenAny(delivered, Task.Delay(5));
        }

        cluster.Stop(member);
        Assert.Empty(await cluster.FinishAsync(delivered));
        rolledBack.Clear();
        cluster.Restart(member);
        Assert.Equal([new Tolled(1)], Assert.Single(await TakeAsync(cluster, member, LogIndex.Zero, 1)).Events);
    }

    [Fact]
    public async Task Command_whose_events_are_gone_must_not_be_delivered_without_them()
    {
        using LocalCluster cluster = Start(3, _ => new Bell(), "snapshot-reserved-for-readers = 1MiB", members: 1);
        for (int i = 0; i < 20; i++)
        {
            cluster.Propose(cluster.Serving(), new Ring(1, Padding: 1 << 20));
        }

        LogCompactedException gone = await Assert.ThrowsAsync<LogCompactedException>(() => TakeAsync(cluster, One, LogIndex.Zero, 1));
        await Assert.ThrowsAsync<LogCompactedException>(
            () => cluster.FinishAsync(cluster.Typed<IBellCommand>(One).HoldLogAsync("outbox", LogIndex.Zero)));

        List<AppliedCommand<IBellCommand>> rest = await TakeAsync(cluster, One, gone.Earliest, 15);
        Assert.Equal(Enumerable.Range(6, 15), rest.Select(applied => ((Rang)applied.Events.Single()).Count));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task New_event_must_be_delivered_for_every_command_while_a_node_is_down_and_for_none_from_before(bool isGeneric)
    {
        HashSet<NodeId> deployed = [];
        using LocalCluster cluster = Start(
            4, member => deployed.Contains(member) ? new Bell { IsGeneric = isGeneric } : new SilentBell(), NoReserve);
        cluster.Propose(cluster.Serving(), new Ring(1));
        await cluster.FinishAsync(cluster.Typed<IBellCommand>(cluster.Serving()).HoldLogAsync("outbox", LogIndex.Zero));
        cluster.Crash(Three);
        deployed.UnionWith(cluster.Members);
        cluster.Redeploy(One, Two);

        for (int i = 0; i < 30; i++)
        {
            cluster.Propose(i % 2 == 0 ? One : Two, new Ring(1));
        }

        cluster.Propose(One, new RingLater(Seconds(1)));
        cluster.Pass(3);
        await AssertEventsAsync(31);
        cluster.SnapshotAll();
        cluster.Redeploy(One, Two);
        await AssertEventsAsync(31);

        cluster.Restart(Three);
        cluster.Pass(10);
        cluster.Propose(Three, new Ring(1));
        await AssertEventsAsync(32);

        async Task AssertEventsAsync(int count)
        {
            IRaftEvent[] expected = [.. Enumerable.Range(2, count).Select(IRaftEvent (n) => isGeneric ? new Changed<int>(n) : new Rang(n))];
            foreach (NodeId member in cluster.Running)
            {
                Assert.Equal(expected, (await TakeAsync(cluster, member, LogIndex.Zero, count + 2)).SelectMany(applied => applied.Events));
            }
        }
    }

    [Theory]
    [InlineData(false, new[] { 2, 3 })]
    [InlineData(true, new[] { 3 })]
    public void New_event_must_start_with_a_leader_of_its_build_or_with_its_version(bool isVersioned, int[] expected)
    {
        HashSet<NodeId> deployed = [];
        using LocalCluster cluster = Start(
            9, member => deployed.Contains(member) ? new Bell { StateMachineVersion = isVersioned ? 1 : 0 } : new SilentBell());
        cluster.Serving();
        deployed.UnionWith([One, Two]);
        cluster.Redeploy(One, Two);
        foreach (NodeId leader in (NodeId[])[Three, One])
        {
            cluster.TransferLeadership(leader);
            cluster.Propose(Two, new Ring(1));
        }

        deployed.Add(Three);
        cluster.Redeploy(Three);
        cluster.Pass(10);
        cluster.Propose(cluster.Serving(), new Ring(1));
        cluster.Redeploy(Two);

        Assert.All(cluster.Running, m => Assert.Equal(expected, cluster.Events(m).Select(e => (e as Rang)?.Count ?? ((Tolled)e).Count)));
    }

    // Founders that disagree leave a log like that of release 0.3.0: its first commands precede any record of types.
    [Theory]
    [InlineData(false, new[] { 2 })]
    [InlineData(true, new[] { 1, 2 })]
    public void Commands_before_the_first_record_of_types_must_have_only_the_events_of_that_record(bool hasEvents, int[] expected)
    {
        Func<NodeId, object> build = member => member == One ? new Bell() : new SilentBell();
        using LocalCluster cluster = Start(8, member => build(member));
        cluster.Propose(cluster.Serving(), new Ring(1));
        Deploy(_ => hasEvents ? new Bell() : new SilentBell());
        Deploy(_ => hasEvents ? new NextBell() : new Bell());
        cluster.Propose(cluster.Serving(), new Ring(1));
        cluster.Pass(1);

        Assert.All(cluster.Running, member => Assert.Equal(expected, cluster.Events(member).Select(e => ((Rang)e).Count)));

        void Deploy(Func<NodeId, object> next)
        {
            build = next;
            Array.ForEach([.. cluster.Members], member => cluster.Redeploy(member));
            cluster.Pass(10);
        }
    }

    [Fact]
    public async Task Check_must_find_an_event_that_differs_between_members()
    {
        await StateMachineCheck.RunStrictAsync(() => new Bell(), commands: [new Ring(2), new Mute()]);
        int instances = 0;

        StateMachineCheckException found = await Assert.ThrowsAsync<StateMachineCheckException>(
            () => StateMachineCheck.RunStrictAsync(() => new Bell { Offset = instances++ }, commands: [new Ring(2)]));

        Assert.Contains("An event is", found.Message);
    }

    [Fact]
    public async Task Check_must_find_an_event_whose_version_is_never_reached()
    {
        StateMachineCheckException found = await Assert.ThrowsAsync<StateMachineCheckException>(
            () => StateMachineCheck.RunStrictAsync(() => new UnraisedBell(), commands: [new Mute()]));

        Assert.Contains("Tolled requires version 1, but StateMachineVersion is 0", found.Message);
    }

    [Fact]
    public void Each_node_must_warn_once_of_an_event_whose_version_is_never_reached()
    {
        using LocalCluster cluster = Start(10, _ => new UnraisedBell());
        cluster.Propose(cluster.Serving(), new Mute());
        cluster.Propose(cluster.Serving(), new Mute());
        cluster.Pass(1);

        const string Warning = "Tolled requires version 1, but StateMachineVersion is 0";
        Assert.Equal(3, cluster.Trace.Lines.Count(line => line.Contains(Warning, StringComparison.Ordinal)));
    }

    [Fact]
    public void Handler_without_a_result_must_not_count_for_a_command_that_declares_one()
    {
        Exception refusal = Assert.ThrowsAny<Exception>(() =>
        {
            using LocalCluster cluster = Start(5, _ => new Forgetful(), members: 1);
            cluster.Serving();
        });

        Assert.Contains("has no handler for", refusal.ToString());
    }

    [Fact]
    public async Task Waiter_must_query_only_after_changes_and_get_through_an_election()
    {
        using LocalCluster cluster = Start(6, _ => new Bell());
        (NodeId leader, NodeId follower) = (cluster.Serving(), cluster.Follower());
        int queries = 0;
        Task<int> waiting = cluster.Typed<IBellCommand>(follower)
            .WaitForAsync(new Rings(), count => Interlocked.Increment(ref queries) > 0 && count >= 2);
        await cluster.FinishAsync(Task.Run(() => SpinWait.SpinUntil(() => Volatile.Read(ref queries) > 0, Seconds(30))));
        for (int i = 0; i < 10; i++)
        {
            cluster.Pass(6);
            await Task.Delay(1);
        }

        Assert.InRange(queries, 1, 3);
        cluster.Propose(leader, new Ring(1));
        cluster.Crash(leader);
        cluster.Propose(cluster.Serving(), new Ring(1));

        Assert.Equal(2, await cluster.FinishAsync(waiting));
    }

    [Fact]
    public async Task Waiter_must_end_when_it_is_cancelled_and_when_the_state_machine_fails()
    {
        using LocalCluster cluster = Start(7, _ => new Bell(), StopOnException, members: 1);
        RaftStream<IBellCommand> bell = cluster.Typed<IBellCommand>(cluster.Serving());
        using CancellationTokenSource cancellation = new();
        Task cancelled = bell.WaitForAsync(new Rings(), _ => false, cancellation.Token);
        Task failed = bell.WaitForAsync(new Rings(), _ => false);
        cluster.Pass(1);
        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cluster.FinishAsync(cancelled));

        cluster.BeginPropose(One, new Ring(1, Padding: -1));

        await Assert.ThrowsAsync<QueryFailedException>(() => cluster.FinishAsync(failed));
    }

    private static Task<List<AppliedCommand<IBellCommand>>> TakeAsync(LocalCluster cluster, NodeId member, LogIndex after, int count) =>
        cluster.FinishAsync(cluster.Typed<IBellCommand>(member).SubscribeAsync(after).Take(count).ToListAsync().AsTask());

    private sealed record Ring(int Times, bool ThenReject = false, int Padding = 0) : IBellCommand;

    private sealed record RingLater(TimeSpan After) : IBellCommand;

    private sealed record Mute : IBellCommand;

    private sealed record Rings : IQuery<int>;

    private sealed record Rang(int Count, string Padding = "") : IRaftEvent;

    [RequiresVersion(1)]
    private sealed record Tolled(int Count) : IRaftEvent;

    private sealed record Changed<T>(T Value) : IRaftEvent;

    private sealed record Volume : IQuery<int>;

    private sealed record Counted : ICommand<int>;

    private class Bell : IStateMachine<IBellCommand>, ISnapshotOf<int>,
        ITimedApply<Ring>, ITimedApply<RingLater>, IApply<Mute>, IAnswer<Rings, int>
    {
        private int _count;

        public int Offset { get; init; }

        public bool IsGeneric { get; init; }

        public int StateMachineVersion { get; init; }

        public void Apply(Ring command, IApplyContext context)
        {
            for (int i = 1; i <= command.Times; i++)
            {
                context.Emit(IsGeneric ? new Changed<int>(_count + i)
                    : StateMachineVersion > 0 ? new Tolled(_count + i)
                    : new Rang(Offset + _count + i, new string('x', command.Padding)));
            }

            _count += command.ThenReject ? throw new CommandRejectedException("On second thought.") : command.Times;
        }

        public void Apply(RingLater command, IApplyContext context) => context.Schedule("ring", new Ring(1), command.After);

        public void Apply(Mute command)
        {
        }

        public int Answer(Rings query) => _count;

        public int Save() => _count;

        public void Load(int state) => _count = state;
    }

    private sealed class NextBell : Bell, IAnswer<Volume, int>
    {
        public int Answer(Volume query) => 0;
    }

    private sealed class SilentBell : IStateMachine<IBellCommand>, ISnapshotOf<int>, IApply<IBellCommand>, IAnswer<Rings, int>
    {
        private int _count;

        public void Apply(IBellCommand command) => _count += (command as Ring)?.Times ?? 0;

        public int Answer(Rings query) => _count;

        public int Save() => _count;

        public void Load(int state) => _count = state;
    }

    private sealed class UnraisedBell : IStateMachine<Mute>, ITimedApply<Mute>
    {
        public void Apply(Mute command, IApplyContext context) => context.Emit(new Tolled(1));
    }

    private sealed class Forgetful : IStateMachine<Counted>, IApply<Counted>
    {
        public void Apply(Counted command)
        {
        }
    }
}
