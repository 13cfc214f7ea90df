using System.Text.Json;
using Akka.Configuration;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Protocol;
using RaftActors.TestKit.Tests.Tables;
using static RaftActors.TestKit.Tests.Replicas.Clusters;

namespace RaftActors.TestKit.Tests.Replicas;

/// <summary>Commands that throw, many at once and beside everything else that a stream does.</summary>
public sealed class FailureSeriesSpec
{
    private const string Compacting = $"snapshot-every-entries = 7, {Diaries.NoReserve}";

    public static TheoryData<string, MemberKind, string> Setups => new()
    {
        { "saved", MemberKind.Learner, Compacting },
        { "streamed", MemberKind.LogOnly, $"{Compacting}, in-memory-tail-entries = 2" },
        { "plain", MemberKind.Voter, "apply-window-entries = 3, max-batch-entries = 2, in-memory-tail-entries = 2" },
    };

    [Theory]
    [MemberData(nameof(Setups))]
    public void Each_command_must_get_its_own_outcome(string kind, MemberKind fourth, string settings) => Mix(1, kind, fourth, settings);

    [Theory]
    [Trait("Tier", "Extended")]
    [MemberData(nameof(Setups))]
    public void Each_command_must_get_its_own_outcome_with_more_seeds(string kind, MemberKind fourth, string settings) =>
        Assert.All(Enumerable.Range(2, 12), seed => Mix(seed, kind, fourth, settings));

    [Fact]
    public void Hundreds_of_failing_timers_must_not_hold_up_callers()
    {
        using LocalCluster cluster = Start(2, _ => new SavedTill(Buggy));
        NodeId leader = ScheduleBugs(cluster, 300);
        while (cluster.Status(leader).Timers?.NextDue is not null)
        {
            TimeSpan sent = cluster.Now;
            cluster.Propose(leader, new Ring("good"));
            Assert.InRange((cluster.Now - sent).TotalSeconds, 0, 0.5);
            cluster.Pass(0.1);
        }

        Assert.DoesNotContain(TextsOfAll(cluster), IsBad);
    }

    [Fact]
    public void Burst_that_takes_seconds_to_decide_must_fail_no_other_caller()
    {
        using LocalCluster cluster = Start(3, _ => new SavedTill(Buggy));
        (NodeId leader, NodeId follower) = (cluster.Serving(), cluster.Follower());
        cluster.Do(new Ring("first"));
        cluster.SetNetwork(new() { MinDelay = Diaries.Seconds(0.005), MaxDelay = Diaries.Seconds(0.005) });
        ClusterCall<ProposalAnswer>[] bad = [.. Enumerable.Range(0, 200).Select(n => cluster.BeginPropose(leader, new Ring($"bug {n}")))];
        cluster.Pass(0.1);

        Assert.Equal(2, cluster.Propose(follower, new Ring("good")));
        Assert.All(bad, call => Assert.True(HasFailed(cluster.Wait(call))));
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(3, false)]
    [InlineData(3, true)]
    public void Graceful_stop_among_failing_timers_must_need_no_operator(int members, bool stopsAll)
    {
        int runs = 0;
        using LocalCluster cluster = Start(4, _ => new SavedTill(text => IsBad(text) && ++runs > 0 ? Buggy(text) : null), "", members);
        NodeId leader = ScheduleBugs(cluster, 70);
        cluster.RunUntil(() => runs > (stopsAll ? members : 0));

        NodeId[] stopped = stopsAll ? [.. cluster.Members] : [leader];
        Array.ForEach(Array.ConvertAll(stopped, cluster.BeginStop), stop => cluster.Wait(stop));
        Array.ForEach(stopped, cluster.Restart);

        cluster.UntilAll(status => status is { IsReady: true, Timers: { Count: 70, NextDue: null } });
        Assert.Equal(70, TextsOfAll(cluster).Length);
    }

    [Theory]
    [Trait("Tier", "Extended")]
    [InlineData("stop")]
    [InlineData("demote")]
    [InlineData("remove")]
    [InlineData("read-only")]
    [InlineData("step down")]
    public void Order_to_the_leader_during_a_burst_must_need_no_operator(string order) => Assert.All(Enumerable.Range(0, 6), moment =>
    {
        using LocalCluster cluster = Start(6, _ => new SavedTill(Buggy));
        (NodeId leader, NodeId follower) = (cluster.Serving(), cluster.Follower());
        cluster.Do(new Ring("first"));
        Enumerable.Range(0, 20).ToList().ForEach(n => cluster.BeginPropose(n % 2 == 0 ? leader : follower, new Ring($"bug {n}")));
        cluster.Pass(moment * 0.002);
        Action give = order switch
        {
            "stop" => () => cluster.Stop(leader),
            "demote" => () => cluster.ChangeMember(leader, MemberKind.Learner),
            "remove" => () => Assert.IsType<MembershipCommitted>(cluster.RemoveMember(leader)),
            "read-only" => () => cluster.EnterReadOnlyMode(leader),
            _ => () => cluster.StepDown(leader),
        };
        give();

        cluster.Pass(10);
        cluster.UntilAny(status => status.Node == follower && status.IsReady && status.AppliedIndex == status.LastEntry.Index);
    });

    [Theory]
    [InlineData("throws")]
    [InlineData("null")]
    [InlineData("huge")]
    public void Message_of_the_exception_must_not_matter(string message)
    {
        const string Small = "max-entry-size = 256, max-batch-bytes = 256";
        using LocalCluster cluster = Start(5, _ => new SavedTill(text => IsBad(text) ? new OddException(message) : null), Small);

        ProposalFailedException failed = Assert.Throws<ProposalFailedException>(() => cluster.Propose(cluster.Follower(), new Ring("bug")));

        Assert.Contains("the command threw OddException", failed.Message);
        Assert.InRange(failed.Message.Length, 0, 400);
        cluster.RestartAll();
        Assert.Equal(1, cluster.Do(new Ring("good")));
    }

    [Fact]
    public async Task Check_of_the_state_machine_must_still_fail()
    {
        StateMachineCheckException found = await Assert.ThrowsAsync<StateMachineCheckException>(
            () => StateMachineCheck.RunStrictAsync(() => new SavedTill(Buggy), [new Ring("bug")]));

        Assert.Contains("oops", found.Message);
    }

    private static bool IsBad(string text) => text.StartsWith("bug", StringComparison.Ordinal);

    private static Exception? Buggy(string text) => IsBad(text) ? new InvalidOperationException("oops") : null;

    private static bool HasFailed(ProposalAnswer answer)
    {
        Assert.True(answer is ProposalCommitted, $"{answer}");
        return ObjectCodec.IsCommandFailure(((ProposalCommitted)answer).Result.Span);
    }

    private static NodeId ScheduleBugs(LocalCluster cluster, int count)
    {
        NodeId leader = cluster.Serving();
        Enumerable.Range(0, count).Select(n => cluster.BeginPropose(leader, new Ring("set", new Ring($"bug {n}")))).ToList()
            .ForEach(call => cluster.Wait(call));
        return leader;
    }

    private static string[] TextsOfAll(LocalCluster cluster)
    {
        cluster.UntilAll(status => status.Health == StreamHealth.Healthy
            || status.HealthReason?.StartsWith("timers have thrown", StringComparison.Ordinal) == true);
        cluster.AssertAllAppliedEqual();
        Till first = cluster.TypedStateMachine<Till>(One);
        Assert.All(
            cluster.Status(One).Membership.Members.Where(member => member.Kind != MemberKind.LogOnly),
            member => Assert.Equal(first.Lines, cluster.TypedStateMachine<Till>(member.Id).Lines));
        return first.Texts;
    }

    /// <summary>Pipelines commands, sends those with a session or a key twice, and disturbs a follower while they are decided.</summary>
    private static void Mix(int seed, string kind, MemberKind fourth, string settings)
    {
        using LocalCluster cluster = new(new LocalClusterOptions
        {
            TypedStateMachine = _ => kind == "saved" ? new SavedTill(Buggy) : kind == "plain" ? new Till(Buggy) : new StreamedTill(),
            Seed = (ulong)seed,
            Members = 4,
            Kind = id => id.Value == 4 ? fourth : MemberKind.Voter,
            Settings = ConfigurationFactory.ParseString($"state-check-interval = 200ms, {settings}"),
        });
        (Random random, List<string> good, NodeId leader) = (new(seed), [], cluster.Serving());
        ulong session = SessionGrant.Of(cluster.Wait(cluster.Begin(
            leader, "open", s => Akka.Actor.Futures.Ask<ProposalAnswer>(s.Ref, new OpenSession()), why => new OutcomeUnknown(why))))!
            .SessionId;
        for (int round = 0; round < 10; round++)
        {
            (int Number, string Text)[] commands =
                [.. Enumerable.Range((8 * round) + 1, 8).Select(n => (n, random.Next(3) == 0 ? $"bug {n}" : $"good {n}"))];
            good.AddRange(commands.Select(command => command.Text).Where(text => !IsBad(text)));
            var calls = commands.Concat(commands.Where(c => c.Number % 3 > 0)).Select(c => (c.Text, Call: Send(c.Number, c.Text))).ToList();
            cluster.Pass(random.NextDouble() / 50);
            NodeId victim = cluster.Members.Except([leader]).ElementAt(random.Next(3));
            Action[] faults = [() => cluster.Crash(victim), () => cluster.Isolate(victim), () => cluster.BeginTakeSnapshot(victim)];
            faults[random.Next(faults.Length)]();
            Assert.All(calls, sent => Assert.Equal(IsBad(sent.Text), HasFailed(cluster.Wait(sent.Call))));
            cluster.HealNetwork();
            cluster.Members.Except(cluster.Running).ToList().ForEach(cluster.Restart);
            cluster.Pass(random.NextDouble());
        }

        Assert.Equal(good, TextsOfAll(cluster));
        cluster.RestartAll();
        Assert.Equal(good, TextsOfAll(cluster));

        ClusterCall<ProposalAnswer> Send(int number, string text) => cluster.BeginPropose(
            leader,
            cluster.Encode(leader, number % 3 == 1 ? new IdempotentCommand(text, new Ring(text)) : new Ring(text)),
            number % 3 == 2 ? new ProposeOptions { Session = new SessionSerial(session, (ulong)number) } : null);
    }

    private sealed class StreamedTill() : Till(Buggy), IStreamedSnapshots
    {
        public Task SaveSnapshotAsync(Stream destination, CancellationToken cancellationToken) =>
            destination.WriteAsync(JsonSerializer.SerializeToUtf8Bytes(Lines), cancellationToken).AsTask();

        public async Task LoadSnapshotAsync(Stream source, CancellationToken cancellationToken) =>
            Lines = (await JsonSerializer.DeserializeAsync<List<string>>(source, cancellationToken: cancellationToken))!;
    }

    private sealed class OddException(string kind) : Exception
    {
        public override string Message =>
            kind == "throws" ? throw new NotSupportedException() : kind == "null" ? null! : new string('\u20ac', 100_000);
    }
}
