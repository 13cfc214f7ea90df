using RaftActors.Features.Commands;
using RaftActors.Protocol;
using RaftActors.TestKit.Tests.Replicas;
using static RaftActors.TestKit.Tests.Replicas.Clusters;
using static RaftActors.TestKit.Tests.Tables.Diaries;

namespace RaftActors.TestKit.Tests.Tables;

/// <summary>A command with a key is applied once, and every repetition gets the first answer.</summary>
[Trait("Tier", "Quick")]
public sealed class IdempotencySpec
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Repetition_must_get_the_first_result_through_any_member_and_after_restarts(bool hasSnapshot)
    {
        using LocalCluster cluster = Start(1, _ => new Till(), NoReserve);
        Assert.Equal(5, Once(cluster, cluster.Follower(), "a", 5));
        Assert.Equal(10, Once(cluster, cluster.Serving(), "A", 5));
        Assert.Equal("only 10", Assert.Throws<CommandRejectedException>(() => Once(cluster, One, "too much", -20)).Message);
        Assert.Equal(110, cluster.Send(new Pay(100)));
        if (hasSnapshot)
        {
            cluster.SnapshotAll();
        }

        for (int life = 0; life < 2; life++, cluster.RestartAll())
        {
            foreach (NodeId member in cluster.Members)
            {
                Assert.Equal(5, Once(cluster, member, "a", 5));
                Assert.Equal("only 10", Assert.Throws<CommandRejectedException>(() => Once(cluster, member, "too much", -20)).Message);
                ProposalFailedException reused = Assert.Throws<ProposalFailedException>(() => Once(cluster, member, "a", 6));
                Assert.Equal(RefusalCode.IdempotencyKeyReused, Assert.IsType<ProposalRefused>(reused.Answer).Code);
                Assert.True(reused.IsCertainlyNotApplied);
            }
        }

        Assert.Equal(110, cluster.Send(new Pay(0)));
        cluster.AssertNoAcknowledgedWriteLost();
    }

    [Theory]
    [InlineData(2UL)]
    [InlineData(3UL)]
    [Trait("Tier", "Full")]
    public void Concurrent_and_interrupted_attempts_must_be_applied_once(ulong seed)
    {
        using LocalCluster cluster = Start(seed, _ => new Till(), $"snapshot-every-entries = 5, state-check-interval = 1s, {NoReserve}");
        int interrupted = 0;
        for (int round = 1; round <= 6; round++)
        {
            NodeId leader = cluster.Serving();
            string key = $"round {round}";
            ClusterCall<ProposalAnswer>[] attempts =
                [.. cluster.Members.Select(m => cluster.BeginPropose(m, new IdempotentCommand(key, new Pay(1))))];
            cluster.Pass(round * 0.001);
            interrupted += attempts.Count(attempt => !attempt.IsCompleted);
            cluster.Crash(leader, loseUnconfirmed: true);
            Assert.Equal(round, Once(cluster, cluster.Serving(), key, 1));
            cluster.Restart(leader);
            cluster.UntilAll(s => s.IsReady);
        }

        Assert.True(interrupted > 0, "Every attempt was answered before its crash.");
        cluster.UntilAll(s => s.Health == StreamHealth.Healthy && s.VerifiedIndex == s.CommitIndex);
        Assert.All(cluster.Members, m => Assert.Equal(6, cluster.TypedStateMachine<Till>(m).Save()));
    }

    [Theory]
    [InlineData(MemberKind.Voter, 0)]
    [InlineData(MemberKind.Learner, 0)]
    [InlineData(MemberKind.Voter, 0.3)]
    public void New_member_must_take_keyed_commands_while_it_waits_for_its_snapshot(MemberKind kind, double mutedSeconds)
    {
        using LocalCluster cluster = Start(6, _ => new Till(), NoReserve);
        (NodeId leader, NodeId joiner) = JoinWithoutSnapshot(cluster, kind);

        cluster.CutOneWay(joiner, leader);
        ClusterCall<ProposalAnswer> first = cluster.BeginPropose(joiner, new IdempotentCommand("b", new Pay(2)));
        cluster.Pass(mutedSeconds);
        cluster.Heal();
        cluster.Drop<InstallSnapshot>(to: joiner);

        Assert.IsType<ProposalCommitted>(cluster.Wait(first));
        Assert.Equal(5, Once(cluster, joiner, "a", 5));
        Assert.Equal(7, Once(cluster, joiner, "b", 2));
        Assert.Equal(LogIndex.Zero, cluster.Status(joiner).AppliedIndex);
    }

    [Fact]
    public void New_member_must_ask_its_leader_again_after_an_outage()
    {
        using LocalCluster cluster = Start(6, _ => new Till(), NoReserve);
        (NodeId leader, NodeId joiner) = JoinWithoutSnapshot(cluster, MemberKind.Learner);

        cluster.CutOneWay(joiner, leader);
        Assert.True(Assert.Throws<ProposalFailedException>(() => Once(cluster, joiner, "b", 2)).IsCertainlyNotApplied);
        cluster.Heal();
        cluster.Drop<InstallSnapshot>(to: joiner);
        cluster.Pass(5);

        Assert.Equal(7, Once(cluster, joiner, "b", 2));
        Assert.Equal(LogIndex.Zero, cluster.Status(joiner).AppliedIndex);
    }

    [Fact]
    public void Equal_commands_must_match_whatever_the_order_of_their_dictionaries()
    {
        using LocalCluster cluster = Start(4, _ => new Till());
        Assert.Equal(1, cluster.Send(new IdempotentCommand("k", new Pay(1, new() { ["x"] = 1, ["y"] = 2 }))));
        Assert.Equal(1, cluster.Send(new IdempotentCommand("k", new Pay(1, new() { ["y"] = 2, ["x"] = 1 }))));
        Assert.Throws<ProposalFailedException>(() => cluster.Send(new IdempotentCommand("k", new Pay(1, new() { ["x"] = 2, ["y"] = 1 }))));
    }

    [Fact]
    public void Key_must_be_remembered_for_the_retention_and_no_longer_whatever_the_leaders_clock_says()
    {
        using LocalCluster cluster = Start(5, _ => new Till(), "idempotency-key-retention = 20s");
        Assert.Equal(1, Once(cluster, cluster.Serving(), "k", 1));
        cluster.SetClockOffset(cluster.Serving(), TimeSpan.FromDays(1));
        cluster.Pass(19.5);
        Assert.Equal(1, Once(cluster, One, "k", 1));
        cluster.Pass(1);
        Assert.Equal(2, Once(cluster, One, "k", 1));
    }

    /// <summary>As a catalog sends its first commands. Its caller has chosen no key, and knows of no retention.</summary>
    [Fact]
    public void Dated_command_must_not_be_applied_again_when_its_key_has_expired()
    {
        using LocalCluster cluster = Start(10, _ => new Till());
        cluster.Send(new Pay(0));
        byte[] command = Dated(cluster, "k", cluster.Date);
        Assert.IsType<ProposalCommitted>(Attempt(cluster, command));
        Assert.IsType<ProposalCommitted>(Attempt(cluster, command));
        AssertRefused(Attempt(cluster, Dated(cluster, "early", cluster.Date.AddHours(2))));

        cluster.Members.ToList().ForEach(member => cluster.SetClockOffset(member, TimeSpan.FromHours(2)));

        AssertRefused(Attempt(cluster, command));
        Assert.Equal(1, cluster.Send(new Pay(0)));
    }

    [Fact]
    public void Dated_command_must_be_refused_by_a_leader_that_forgets_keys_soon()
    {
        using LocalCluster cluster = Start(11, _ => new Till(), "idempotency-key-retention = 9m");
        cluster.Send(new Pay(0));

        AssertRefused(Attempt(cluster, Dated(cluster, "k", cluster.Date)));
    }

    [Fact]
    public void Full_table_must_refuse_new_keys_and_forget_none_early()
    {
        using LocalCluster cluster = Start(6, _ => new Till(), "idempotency-key-retention = 30s, max-idempotency-bytes = 1KiB");
        cluster.Serving();
        int accepted = 0;
        ProposalFailedException full = Assert.Throws<ProposalFailedException>(() =>
        {
            for (; accepted < 100; accepted++)
            {
                Once(cluster, One, $"k{accepted}", 1);
            }
        });

        Assert.InRange(accepted, 8, 16);
        Assert.Contains("max-idempotency-bytes", Assert.IsType<Overloaded>(full.Answer).Reason);
        Assert.Equal(accepted, cluster.Send(new Pay(0)));
        cluster.SnapshotAll();
        cluster.RestartAll();
        Assert.Throws<ProposalFailedException>(() => Once(cluster, Two, "new", 1));
        Assert.Equal(1, Once(cluster, Two, "k0", 1));

        cluster.Pass(30);
        Assert.Equal(accepted + 1, Once(cluster, Two, "new", 1));
    }

    [Fact]
    public void Repetition_of_a_skipped_command_must_be_rejected_and_stop_nobody()
    {
        using LocalCluster cluster = Open(7, StopOnException);
        cluster.Do(new Write("first"));
        NodeId leader = cluster.Serving();
        LogIndex entry = cluster.Status(leader).LastEntry.Index.Next;
        IdempotentCommand poison = new("k", new Write("poison"));
        cluster.BeginPropose(leader, poison);
        cluster.BeginPropose(leader, poison);
        cluster.UntilAll(s => s.Health == StreamHealth.Failed);
        Assert.Equal(RepairOutcome.Done, cluster.Skip(entry).Outcome);
        cluster.UntilAll(s => s.IsReady);

        Assert.Contains("skipped", Assert.Throws<CommandRejectedException>(() => cluster.Propose<int>(cluster.Serving(), poison)).Message);
        cluster.AssertLines("first");
    }

    [Fact]
    public void Invalid_keys_and_envelopes_must_stay_out_of_the_log()
    {
        using LocalCluster cluster = Start(8, _ => new Till());
        cluster.Send(new Pay(1));
        EntryId last = cluster.Status(cluster.Serving()).LastEntry;

        Assert.All([null!, "", "\udc00", new string('x', 257)], key => Assert.Throws<ArgumentException>(() => Once(cluster, One, key, 1)));
        Assert.Throws<ArgumentException>(() => cluster.Send(new IdempotentCommand("k", "not a command")));
        string[] envelopes = ["12", "120000000000000000FF0041", "1100000000000000000000", "13010000000000000001004100"];
        Assert.All(envelopes, hex => Assert.Equal(
            RefusalCode.Invalid, Assert.IsType<ProposalRefused>(cluster.Propose(One, Convert.FromHexString(hex))).Code));
        Assert.Equal(last, cluster.Status(cluster.Serving()).LastEntry);
    }

    [Fact]
    public void Command_without_a_key_must_be_stored_as_it_was_proposed()
    {
        using LocalCluster cluster = Start(9, _ => new Till());
        NodeId leader = cluster.Serving();
        Once(cluster, leader, "k", 1);
        LogIndex index = Assert.IsType<ProposalCommitted>(cluster.Wait(cluster.BeginPropose(leader, new Pay(1)))).Index;

        CommittedEntryAnswer entry = cluster.Wait(cluster.Begin(leader, "read", s => s.ReadCommittedAsync(index), _ => null!));
        Assert.Equal(3, Assert.IsType<CommittedEntryFound>(entry).Data.Span[0]);
    }

    /// <summary>Pays 5 under the key "a", and then adds a member that never gets the snapshot.</summary>
    private static (NodeId Leader, NodeId Joiner) JoinWithoutSnapshot(LocalCluster cluster, MemberKind kind)
    {
        NodeId leader = cluster.Serving();
        Assert.Equal(5, Once(cluster, leader, "a", 5));
        cluster.SnapshotAll();
        NodeId joiner = cluster.StartNode();
        cluster.Drop<InstallSnapshot>(to: joiner);
        cluster.BeginChangeMembership(leader, new MembershipChange.Add(cluster.AsMember(joiner, kind)));
        cluster.Pass(3);
        return (leader, joiner);
    }

    private static long Once(LocalCluster cluster, NodeId member, string key, long amount) =>
        cluster.Propose<long>(member, new IdempotentCommand(key, new Pay(amount)));

    private static byte[] Dated(LocalCluster cluster, string key, DateTimeOffset date) =>
        CommandEnvelope.Dated(cluster.Encode(One, new IdempotentCommand(key, new Pay(1))), date);

    private static ProposalAnswer Attempt(LocalCluster cluster, byte[] command) =>
        cluster.Wait(cluster.Begin(cluster.Follower(), "propose", stream => stream.ProposeAsync(command), _ => null!));

    private static void AssertRefused(ProposalAnswer answer) =>
        Assert.Equal(RefusalCode.Invalid, Assert.IsType<ProposalRefused>(answer).Code);

    private sealed record Pay(long Amount, Dictionary<string, int>? Items = null);

    /// <summary>It uses no time itself.</summary>
    private sealed class Till : IStateMachine<Pay, long>, ISnapshotOf<long>
    {
        private long _sum;

        public long Apply(Pay command) =>
            _sum + command.Amount < 0 ? throw new CommandRejectedException($"only {_sum}") : _sum += command.Amount;

        public long Save() => _sum;

        public void Load(long state) => _sum = state;
    }
}
