using RaftActors.Protocol;
using static RaftActors.TestKit.Tests.Replicas.Clusters;

namespace RaftActors.TestKit.Tests.Replicas;

/// <summary>The effective version is in the log, and rises when every member has it.</summary>
[Trait("Tier", "Quick")]
public sealed class MachineVersionSpec
{
    private readonly Dictionary<NodeId, int> _deployed = [];

    [Theory]
    [InlineData(1UL, false)]
    [InlineData(2UL, true)]
    public void Version_must_rise_with_the_last_voter_and_old_entries_must_replay_the_old_way(ulong seed, bool snapshots)
    {
        using LocalCluster cluster = New(seed);
        Assert.Equal(100, cluster.Send(new Deposit(100)));
        Deploy(cluster, 2, One, Two);
        Assert.Equal(200, cluster.Send(new Deposit(100)));
        Assert.Equal((2, 1), (cluster.Status(One).StateMachineVersion, cluster.Status(One).EffectiveVersion));

        Deploy(cluster, 2, Three);
        Assert.Equal(299, cluster.Send(new Deposit(100)));
        cluster.AssertBalance(299);
        if (snapshots)
        {
            Assert.All(cluster.Members, m => Assert.IsType<SnapshotCompleted>(cluster.TakeSnapshot(m)));
        }

        cluster.Send(new Deposit(100));
        cluster.Redeploy(cluster.Members);
        cluster.AssertBalance(398);
        Assert.All(cluster.Members, m => Assert.Equal("0>1 at 0;1>2 at 200;", cluster.Ledger(m).Raises));
    }

    [Fact]
    public void Version_must_wait_for_a_voter_that_is_down_until_it_is_removed()
    {
        using LocalCluster cluster = New(3);
        cluster.Send(new Deposit(100));
        Deploy(cluster, 2, Three);
        cluster.Crash(Three);
        Deploy(cluster, 2, One, Two);
        Assert.Equal(200, cluster.Send(new Deposit(100)));

        Assert.IsType<MembershipCommitted>(cluster.RemoveMember(Three));
        cluster.UntilAll(s => s.EffectiveVersion == 2);
        Assert.Equal(299, cluster.Send(new Deposit(100)));
    }

    [Theory]
    [InlineData(4UL, 1, 0)]
    [InlineData(5UL, 3, 0)]
    [InlineData(6UL, 3, 1)]
    [InlineData(7UL, 5, 2)]
    public void New_stream_must_use_its_founders_version_for_the_first_commands(ulong seed, int members, int absent)
    {
        using LocalCluster cluster = Start(seed, _ => new Ledger(2), "wait-for-all-founders = off", members);
        cluster.Members.TakeLast(absent).ToList().ForEach(m => cluster.Crash(m));
        cluster.RunUntil(() => cluster.Leader is not null);

        ClusterCall<ProposalAnswer>[] first = [.. cluster.Running.Select(m => cluster.BeginPropose(m, new Deposit(100)))];

        Assert.All(first, call => Assert.IsType<ProposalCommitted>(cluster.Wait(call)));
        cluster.AssertBalance(99 * first.Length);
    }

    [Fact]
    public void New_stream_must_start_with_the_lowest_version_among_its_founders()
    {
        using LocalCluster cluster = Start(8, id => new Ledger(id == Two ? 1 : 2));

        Assert.Equal(100, cluster.Send(new Deposit(100)));
    }

    [Fact]
    public void Member_that_is_rolled_back_must_pause_and_keep_voting()
    {
        using LocalCluster cluster = New(9);
        cluster.Send(new Deposit(100));
        Deploy(cluster, 2, One, Two, Three);
        Deploy(cluster, 1, Three);

        StreamStatus paused = cluster.Until(Three, StreamHealth.NeedsUpgrade);
        Assert.False(paused.IsReady);
        Assert.Contains("version 2; this member has 1", paused.HealthReason, StringComparison.Ordinal);
        cluster.Crash(Two);
        Assert.Equal(199, cluster.Send(new Deposit(100)));
        Assert.Equal(100, cluster.Ledger(Three).Balance);

        Deploy(cluster, 2, Three);
        cluster.AssertBalance(199);
    }

    [Fact]
    public void Member_that_is_rolled_back_must_not_load_a_snapshot_of_the_newer_version()
    {
        using LocalCluster cluster = New(10);
        Deploy(cluster, 2, One, Two, Three);
        cluster.Send(new Deposit(100));
        cluster.AssertBalance(99);
        cluster.TakeSnapshot(Three);

        Deploy(cluster, 1, Three);

        StreamStatus paused = cluster.Until(Three, StreamHealth.NeedsUpgrade);
        Assert.Contains("the snapshot needs a newer version", paused.HealthReason, StringComparison.Ordinal);
        Assert.Equal(0, cluster.Ledger(Three).Balance);
    }

    [Fact]
    public void Paused_member_must_delete_the_snapshots_that_newer_ones_replace()
    {
        using LocalCluster cluster = Start(14, id => new SavedLedger(_deployed.GetValueOrDefault(id, 2)), "snapshot-reserved-entries = 1");
        cluster.Send(new Deposit(100));
        Deploy(cluster, 1, Three);

        int parts = PartsAfterLag();
        PartsAfterLag();

        Assert.InRange(PartsAfterLag(), 1, parts);

        int PartsAfterLag()
        {
            LogIndex before = cluster.Status(Three).SnapshotIndex;
            cluster.Isolate(Three);
            cluster.Pass(3);
            Assert.All(Enumerable.Range(0, 10), _ => cluster.Send(new Deposit(100)));
            Assert.All([One, Two], member => Assert.IsType<SnapshotCompleted>(cluster.TakeSnapshot(member)));
            cluster.Heal();
            cluster.UntilAny(s => s.Node == Three && s.SnapshotIndex > before);
            cluster.Pass(3);
            return cluster.CopyDisk(Three).Snapshots.Values.Sum(stored => stored.Count);
        }
    }

    [Fact]
    public void Only_voter_must_fail_its_start_on_a_snapshot_of_the_newer_version()
    {
        using LocalCluster cluster = Start(13, id => new SavedLedger(_deployed.GetValueOrDefault(id, 2)), members: 1);
        cluster.Send(new Deposit(100));
        cluster.TakeSnapshot(One);

        Deploy(cluster, 1, One);

        Assert.Contains("needs a newer version", cluster.Until(One, StreamHealth.Failed).FailureReason, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0, 2)]
    [InlineData(7, 3)]
    public void Byte_state_machine_must_see_its_version_and_add_no_entry_without_one(int version, long index)
    {
        using LocalCluster cluster = Start(11, _ => new VersionEcho(version));

        ProposalCommitted answer = Assert.IsType<ProposalCommitted>(cluster.Propose(cluster.WaitForLeader(), "x"));

        Assert.Equal((version, index), (answer.Result.Span[0], answer.Index.Value));
    }

    [Fact]
    public void Account_of_the_manual_must_charge_its_fee_only_from_version_1_on()
    {
        using LocalCluster cluster = Start(12, _ => new Account(), members: 1);

        Assert.Equal(99, cluster.Send(new Credit(100)));
        Assert.Equal(100, new Account().Apply(new Credit(100), default, version: 0));
    }

    private LocalCluster New(ulong seed) => Start(seed, id => new SavedLedger(_deployed.GetValueOrDefault(id, 1)));

    private void Deploy(LocalCluster cluster, int version, params NodeId[] members)
    {
        foreach (NodeId member in members)
        {
            _deployed[member] = version;
            cluster.Redeploy(member);
        }
    }

    public sealed record Credit(long Amount) : ICommand<long>;

    public sealed class Account : IStateMachine<Credit>, IApply<Credit, long>
    {
        private long _balance;

        public int StateMachineVersion => 1;   // the default is 0

        public long Apply(Credit command, EntryId id, int version) =>
            version == 0 ? _balance += command.Amount : Apply(command);

        public long Apply(Credit command) => _balance += command.Amount - 1;
    }

    private sealed class VersionEcho(int version) : IStateMachine
    {
        public int StateMachineVersion => version;

        public void Apply(CommittedEntries entries) => entries.Single().Reply(new[] { (byte)entries.EffectiveVersion });
    }
}
