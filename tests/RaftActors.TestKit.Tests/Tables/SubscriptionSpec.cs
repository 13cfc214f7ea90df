using RaftActors.Protocol;
using RaftActors.TestKit.Tests.Replicas;
using static RaftActors.TestKit.Tests.Replicas.Clusters;
using static RaftActors.TestKit.Tests.Tables.Diaries;

namespace RaftActors.TestKit.Tests.Tables;

/// <summary>A subscription delivers the commands that took effect: all of them, in order, and no others.</summary>
[Trait("Tier", "Quick")]
public sealed class SubscriptionSpec
{
    [Theory]
    [InlineData("live")]
    [InlineData("replayed")]
    [InlineData("covered by a snapshot")]
    public async Task Only_commands_that_took_effect_must_be_delivered(string history)
    {
        using LocalCluster cluster = Open(1);
        NodeId leader = cluster.Serving();
        Task<List<AppliedCommand<IDiaryCommand>>>? live = history == "live" ? TakeAsync(cluster, cluster.Follower(), default, 7) : null;
        cluster.Do(new Write("plain"));
        Assert.Throws<CommandRejectedException>(() => cluster.Do(new Write("no")));
        cluster.Propose<int>(leader, new IdempotentCommand("k", new Write("keyed")));
        cluster.Propose<int>(leader, new IdempotentCommand("k", new Write("keyed")));
        Assert.Throws<ProposalFailedException>(() => cluster.Propose<int>(leader, new IdempotentCommand("k", new Write("other"))));
        await RepeatInSessionAsync(cluster, leader);
        await cluster.FinishAsync(cluster.Typed<IDiaryCommand>(leader).HoldLogAsync("reader", default));
        cluster.Do(new Remind("fires", new Write("fired"), Seconds(0.5)));
        cluster.Pass(1);
        cluster.Do(new Write("last"));
        if (history == "covered by a snapshot")
        {
            cluster.SnapshotAll();
        }

        if (live is null)
        {
            cluster.RestartAll();
        }

        List<AppliedCommand<IDiaryCommand>> all = await cluster.FinishAsync(live ?? TakeAsync(cluster, Two, default, 7));

        IDiaryCommand[] expected =
        [
            new Write("plain"), new Write("keyed"), new Count(), new Write("session"),
            new Remind("fires", new Write("fired"), Seconds(0.5)), new Write("fired"), new Write("last"),
        ];
        Assert.Equal(expected, all.Select(c => c.Command));
        cluster.AssertLines("plain", "keyed", "session", "fired", "last");
        Assert.Equal(cluster.Diary(One).Written.Select(l => l.Time), all.Where(c => c.Command is Write).Select(c => c.Time!.Value));
        Assert.Equal(all[3..], await cluster.FinishAsync(TakeAsync(cluster, Three, all[2].Index, 4)));
    }

    [Fact]
    public async Task Subscription_must_continue_over_failovers_and_a_skipped_entry()
    {
        using LocalCluster cluster = Open(2, StopOnException);
        NodeId reader = cluster.Follower();
        Task<List<AppliedCommand<IDiaryCommand>>> taken = TakeAsync(cluster, reader, default, 3);
        cluster.Do(new Write("a"));
        NodeId leader = cluster.Serving();
        cluster.Isolate(leader);
        cluster.BeginPropose(leader, new Write("never committed"));
        cluster.Pass(8);
        cluster.HealNetwork();
        cluster.Do(new Write("b"));
        LogIndex entry = cluster.Status(cluster.Serving()).LastEntry.Index.Next;
        cluster.BeginPropose(cluster.Serving(), new Write("poison"));
        cluster.UntilAll(s => s.Health == StreamHealth.Failed);
        Assert.Equal(RepairOutcome.Done, cluster.Skip(entry).Outcome);
        cluster.UntilAll(s => s.IsReady);
        cluster.Do(new Write("c"));

        Assert.Equal(cluster.Diary(cluster.Serving()).Texts[..3], Texts(await cluster.FinishAsync(taken)));
        Assert.DoesNotContain("poison", Texts(await taken));
    }

    [Fact]
    public async Task Stalled_reader_must_delay_no_write_and_catch_up_from_the_journal()
    {
        using LocalCluster cluster = Open(3, "in-memory-tail-entries = 8, in-memory-tail-spare = 0", members: 1);
        cluster.Do(new Write("first"));
        await using IAsyncEnumerator<AppliedCommand<IDiaryCommand>> reader =
            cluster.Typed<IDiaryCommand>(One).SubscribeAsync().GetAsyncEnumerator();
        Assert.True(await cluster.FinishAsync(reader.MoveNextAsync().AsTask()));

        string[] texts = [.. Enumerable.Range(0, 300).Select(i => $"{i} {new string('x', 3000)}")];
        foreach (string text in texts)
        {
            cluster.Propose(One, new Write(text));
            cluster.BeginPropose(One, new Write("no"));
        }

        cluster.Pass(1);
        Assert.Equal(0, cluster.Status(One).Queues.OpenRequests);
        List<string> read = [];
        int pages = 0;
        while (read.Count < texts.Length)
        {
            Task<bool> next = reader.MoveNextAsync().AsTask();
            pages += next.IsCompleted ? 0 : 1;
            Assert.True(await cluster.FinishAsync(next));
            read.Add(((Write)reader.Current.Command).Text);
        }

        Assert.Equal(texts, read);
        Assert.InRange(pages, 4, 20);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Compacted_position_must_be_an_error_after_which_the_reader_continues_from_the_state(bool byInstallation)
    {
        using LocalCluster cluster = Open(4, NoReserve);
        NodeId reader = cluster.Follower();
        Task<List<AppliedCommand<IDiaryCommand>>>? waiting = null;
        if (byInstallation)
        {
            cluster.Isolate(reader);
            waiting = TakeAsync(cluster, reader, default, 1);
        }

        WriteMany(cluster, 20);
        cluster.Pass(3);
        cluster.Members.Where(m => !byInstallation || m != reader).ToList().ForEach(m => cluster.TakeSnapshot(m));
        cluster.HealNetwork();

        LogCompactedException e =
            await Assert.ThrowsAsync<LogCompactedException>(() => cluster.FinishAsync(waiting ?? TakeAsync(cluster, reader, default, 1)));
        Assert.True(e.Earliest > e.Position);
        cluster.UntilAll(s => s.IsReady);
        (List<string> lines, LogIndex index) =
            await cluster.FinishAsync(cluster.Typed<IDiaryCommand>(reader).QueryWithIndexAsync(new Lines()));
        Assert.Throws<CommandRejectedException>(() => cluster.Do(new Write("no")));
        cluster.Do(new Write("after"));

        cluster.AssertLines([.. lines, .. Texts(await cluster.FinishAsync(TakeAsync(cluster, reader, index, 1)))]);
    }

    [Fact]
    public async Task Named_reader_must_hold_the_log_on_all_members_over_restarts_until_it_moves_or_is_released()
    {
        using LocalCluster cluster = Open(5, NoReserve);
        cluster.Serving();
        await cluster.FinishAsync(cluster.Typed<IDiaryCommand>(One).HoldLogAsync("projection", default));
        for (int round = 0; round < 2; round++)
        {
            WriteMany(cluster, 20);
            cluster.SnapshotAll();
            cluster.RestartAll();
        }

        List<AppliedCommand<IDiaryCommand>> all = [];
        foreach (NodeId member in cluster.Members)
        {
            all = await cluster.FinishAsync(TakeAsync(cluster, member, default, 40));
            cluster.AssertLines(Texts(all));
        }

        await cluster.FinishAsync(cluster.Typed<IDiaryCommand>(Two).HoldLogAsync("projection", all[9].Index));
        cluster.SnapshotAll();
        Assert.Equal(all[10..], await cluster.FinishAsync(TakeAsync(cluster, Three, all[9].Index, 30)));
        await Assert.ThrowsAsync<LogCompactedException>(() => cluster.FinishAsync(TakeAsync(cluster, Three, default, 1)));

        await cluster.FinishAsync(cluster.Typed<IDiaryCommand>(Two).ReleaseLogAsync("projection"));
        cluster.SnapshotAll();
        await Assert.ThrowsAsync<LogCompactedException>(() => cluster.FinishAsync(TakeAsync(cluster, Three, all[9].Index, 1)));
    }

    [Fact]
    public async Task Named_reader_must_be_left_behind_at_the_limit_with_a_warning()
    {
        using LocalCluster cluster = Open(6, $"snapshot-reserved-for-readers = 8KiB, {NoReserve}", members: 1);
        cluster.Serving();
        await cluster.FinishAsync(cluster.Typed<IDiaryCommand>(One).HoldLogAsync("forgotten", default));
        WriteMany(cluster, 10);
        cluster.SnapshotAll();
        await cluster.FinishAsync(TakeAsync(cluster, One, default, 10));

        WriteMany(cluster, 100);
        cluster.SnapshotAll();

        Assert.Contains("'forgotten'", cluster.Trace.Tail(100));
        await Assert.ThrowsAsync<LogCompactedException>(() => cluster.FinishAsync(TakeAsync(cluster, One, default, 1)));
    }

    [Fact]
    public async Task Reader_beyond_the_256th_must_be_refused()
    {
        using LocalCluster cluster = Open(7, members: 1);
        cluster.Serving();
        RaftStream<IDiaryCommand> stream = cluster.Typed<IDiaryCommand>(One);
        await cluster.FinishAsync(Task.WhenAll(Enumerable.Range(0, 256).Select(i => stream.HoldLogAsync($"r{i}", new LogIndex(i)))));

        ProposalFailedException e =
            await Assert.ThrowsAsync<ProposalFailedException>(() => cluster.FinishAsync(stream.HoldLogAsync("one more", default)));
        Assert.Contains("'r0'", e.Message);
        await Assert.ThrowsAsync<ArgumentException>(() => stream.HoldLogAsync(string.Empty, default));
        await cluster.FinishAsync(stream.HoldLogAsync("r1", new LogIndex(9)));
        await cluster.FinishAsync(stream.ReleaseLogAsync("r0"));
        await cluster.FinishAsync(stream.HoldLogAsync("one more", default));
    }

    [Fact]
    public async Task Position_ahead_of_a_lagging_member_must_wait_and_one_ahead_of_the_stream_must_be_refused()
    {
        using LocalCluster cluster = Open(8);
        NodeId lagging = cluster.Follower();
        cluster.Isolate(lagging);
        WriteMany(cluster, 3);
        LogIndex end = cluster.Status(cluster.Serving()).AppliedIndex;
        Task<List<AppliedCommand<IDiaryCommand>>> next = TakeAsync(cluster, lagging, end, 1);
        cluster.Do(new Write("next"));
        cluster.HealNetwork();

        Assert.Equal(["next"], Texts(await cluster.FinishAsync(next)));
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(() => cluster.FinishAsync(TakeAsync(cluster, One, new LogIndex(1000), 1)));
    }

    [Fact]
    public async Task Waiting_subscription_must_end_when_it_is_cancelled_or_its_stream_stops()
    {
        using LocalCluster cluster = Open(9, members: 1);
        cluster.Do(new Write("only"));
        using CancellationTokenSource cancellation = new();
        RaftStream<IDiaryCommand> stream = cluster.Typed<IDiaryCommand>(One);
        Task<int> cancelled = stream.SubscribeAsync(default, cancellation.Token).CountAsync().AsTask();
        await using IAsyncEnumerator<AppliedCommand<IDiaryCommand>> stopped = stream.SubscribeAsync().GetAsyncEnumerator();
        Assert.True(await cluster.FinishAsync(stopped.MoveNextAsync().AsTask()));
        Task<bool> more = stopped.MoveNextAsync().AsTask();

        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);
        TimeSpan before = cluster.Now;
        cluster.Stop(One);

        Assert.InRange(cluster.Now - before, TimeSpan.Zero, Seconds(1));
        Assert.False(await more.WaitAsync(Seconds(30)));
    }

    [Theory]
    [InlineData("has failed on this node")]
    [InlineData("was removed")]
    public async Task Waiting_subscription_must_fail_with_the_reason_when_its_member_gets_no_more_entries(string reason)
    {
        using LocalCluster cluster = Open(11);
        cluster.Do(new Write("first"));
        NodeId member = cluster.Follower();
        Task more = TakeAsync(cluster, member, default, int.MaxValue);

        if (reason == "was removed")
        {
            Assert.IsType<MembershipCommitted>(cluster.RemoveMember(member));
        }
        else
        {
            cluster.FailJournal(member);
            cluster.Do(new Write("second"));
        }

        Assert.Contains(reason, (await Assert.ThrowsAsync<RaftActorsException>(() => cluster.FinishAsync(more))).Message);
    }

    [Fact]
    public async Task Member_without_typed_state_must_refuse_a_subscription()
    {
        using LocalCluster bytes = new(1, () => new Local.SumStateMachine(), 10);
        using LocalCluster witness = new(new LocalClusterOptions
        {
            TypedStateMachine = _ => new Diary(),
            Kind = id => id == Three ? MemberKind.LogOnly : MemberKind.Voter,
            Seed = 10,
        });
        bytes.Serving();
        witness.Do(new Write("time needs no state machine on a log-only member"));

        Assert.Contains("takes bytes", (await FailureAsync(bytes, One)).Message);
        Assert.Contains("log-only", (await FailureAsync(witness, Three)).Message);

        static Task<RaftActorsException> FailureAsync(LocalCluster cluster, NodeId member) =>
            Assert.ThrowsAsync<RaftActorsException>(() => cluster.FinishAsync(TakeAsync(cluster, member, default, 1)));
    }

    private static Task<List<AppliedCommand<IDiaryCommand>>> TakeAsync(LocalCluster cluster, NodeId member, LogIndex after, int count) =>
        cluster.Typed<IDiaryCommand>(member).SubscribeAsync(after).Take(count).ToListAsync().AsTask();

    private static string[] Texts(List<AppliedCommand<IDiaryCommand>> commands) => [.. commands.Select(c => ((Write)c.Command).Text)];

    /// <summary>Each line is followed by a rejected one.</summary>
    private static void WriteMany(LocalCluster cluster, int count)
    {
        NodeId leader = cluster.Serving();
        for (int i = 0; i < count; i++)
        {
            cluster.Propose(leader, new Write($"line {i}"));
            Assert.Throws<CommandRejectedException>(() => cluster.Propose(leader, new Write("no")));
        }
    }

    /// <summary>Writes a <see cref="Count"/>, then a line through a session, and repeats that line with the same serial.</summary>
    private static async Task RepeatInSessionAsync(LocalCluster cluster, NodeId leader)
    {
        cluster.Do(new Count());
        RaftStream<IDiaryCommand> stream = cluster.Typed<IDiaryCommand>(leader);
        RaftSession<IDiaryCommand, object?> session = await cluster.FinishAsync(stream.OpenSessionAsync());
        await cluster.FinishAsync(session.ProposeAsync(new Write("session")));
        LogIndex index = cluster.Status(leader).LastEntry.Index;
        CommittedEntryFound first = Assert.IsType<CommittedEntryFound>(await cluster.FinishAsync(stream.Stream.ReadCommittedAsync(index)));

        // The entry starts with the leader's stamp of ten bytes.
        ProposeOptions again = new() { Session = new SessionSerial(session.Session.Id, 1) };
        Assert.Equal(index, Assert.IsType<ProposalCommitted>(cluster.Propose(leader, first.Data[10..], again)).Index);
    }
}
