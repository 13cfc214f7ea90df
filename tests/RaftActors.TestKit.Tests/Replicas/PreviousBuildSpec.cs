using Akka.Configuration;
using RaftActors.Protocol;
using RaftActors.TestKit.Tests.Tables;
using static RaftActors.TestKit.Tests.Replicas.Clusters;
using static RaftActors.TestKit.Tests.Replicas.Shops;

namespace RaftActors.TestKit.Tests.Replicas;

/// <summary>While a member runs the previous build, the log and the snapshots get only what that build reads.</summary>
[Trait("Tier", "Quick")]
public sealed class PreviousBuildSpec
{
    private const string Settings = $"state-check-interval = 1s, {Diaries.NoReserve}";

    private readonly HashSet<NodeId> _deployed = [];

    [Theory]
    [InlineData(1U)]
    [InlineData(3U)]
    public void Renamed_commands_results_timers_and_state_must_survive_a_rollback_and_the_next_deployment(uint leader)
    {
        using LocalCluster cluster = Deployment(leader);
        cluster.TransferLeadership(new NodeId(leader));

        Assert.Equal(new New.Slip(12), cluster.Propose<New.Slip>(One, new IdempotentCommand("k", new New.Charge(7, New.Speed.Express))));
        Assert.Equal(new New.Slip(15), cluster.Propose<New.Slip>(Two, new New.Charge(3)));
        Assert.Equal(new Old.Receipt(16), cluster.Propose<Old.Receipt>(Three, new Old.Pay(1)));
        cluster.Propose<New.Slip>(One, new New.PayLater("soon", 10, Seconds: 1));
        cluster.Propose<New.Slip>(One, new New.PayLater("late", 100, Seconds: 30));
        cluster.Pass(2);
        cluster.SnapshotAll();
        cluster.Redeploy(One);
        AssertTotal(cluster, 26);

        _deployed.Clear();
        cluster.Crash(Three);
        cluster.Redeploy(One, Two);
        Assert.Equal(new Old.Receipt(12), cluster.Propose<Old.Receipt>(One, new IdempotentCommand("k", new Old.Pay(7, Old.Speed.Fast))));
        cluster.Pass(20);
        cluster.Restart(Three);
        AssertTotal(cluster, 126);
        Assert.Equal(new Old.Pay(7, Old.Speed.Fast), cluster.TypedStateMachine<Old.Shop>(One).Save().History[1]);

        Deploy(cluster, One, Two, Three);
        Assert.Equal(new New.Slip(120), cluster.Propose<New.Slip>(Two, new New.Refund(6)));
        Assert.Equal(new New.Slip(12), cluster.Propose<New.Slip>(One, new IdempotentCommand("k", new New.Charge(7, New.Speed.Express))));
        AssertTotal(cluster, 120);
        cluster.UntilAll(s => s.VerifiedIndex == s.CommitIndex);
        cluster.AssertNoAcknowledgedWriteLost();
    }

    [Theory]
    [InlineData(1U)]
    [InlineData(3U)]
    public void Command_without_an_old_form_must_be_refused_until_the_last_member_is_deployed(uint leader)
    {
        (New.IOrder Command, string Name)[] commands =
        [
            (new New.Charge(1, Currency: "USD"), "Charge.Currency"),
            (new New.Charge(1, New.Speed.Overnight), "Speed.Overnight"),
            (new New.Refund(4), "the type Refund"),
        ];
        using LocalCluster cluster = Deployment(leader);
        cluster.TransferLeadership(new NodeId(leader));
        AssertTotal(cluster, 5);
        EntryId last = cluster.Status(cluster.Serving()).LastEntry;

        foreach ((NodeId member, (New.IOrder command, string name)) in _deployed.SelectMany(_ => commands, (m, c) => (m, c)))
        {
            ProposalRefused refused = Assert.IsType<ProposalRefused>(cluster.Wait(cluster.BeginPropose(member, command)));
            Assert.Equal(RefusalCode.VersionNotEffective, refused.Code);
            Assert.Contains(name, refused.Reason, StringComparison.Ordinal);
        }

        Assert.Equal(last, cluster.Status(cluster.Serving()).LastEntry);
        Deploy(cluster, Three);
        Assert.All(commands, c => cluster.Propose<New.Slip>(Three, c.Command));
        AssertTotal(cluster, 3);
    }

    [Fact]
    public void Old_leader_of_a_stream_without_a_schema_must_refuse_what_it_cannot_read()
    {
        _deployed.Add(One);
        using LocalCluster cluster = Start(2, id => _deployed.Contains(id) ? new New.Shop() : new Old.Shop(), Settings);
        cluster.Serving();
        cluster.TransferLeadership(Three);
        cluster.Propose<Old.Receipt>(Three, new Old.Pay(5));

        ProposalAnswer answer = cluster.Wait(cluster.BeginPropose(One, new New.Refund(1)));

        Assert.Equal(RefusalCode.VersionNotEffective, Assert.IsType<ProposalRefused>(answer).Code);
        AssertTotal(cluster, 5);
    }

    [Fact]
    public void State_with_a_value_in_a_new_property_must_stay_in_the_log_until_the_deployment_is_finalized()
    {
        using LocalCluster cluster = Deployment(4, $"{Settings}, snapshot-every-entries = 10");
        for (int i = 0; i < 12; i++)
        {
            cluster.Propose<New.Slip>(One, new New.Charge(2000));
        }

        foreach (NodeId member in new[] { One, Two, One })
        {
            SnapshotFailed failed = Assert.IsType<SnapshotFailed>(cluster.TakeSnapshot(member));
            Assert.Matches("until the deployment is finalized.*Register.Largest", failed.Reason);
            Assert.False(failed.IsNothingNew);
        }

        AssertTotal(cluster, 24_005);
        cluster.Redeploy(One);
        Assert.Equal(2000, cluster.TypedStateMachine<New.Shop>(One).Save().Largest);
        _deployed.Remove(One);
        cluster.Redeploy(One);
        AssertTotal(cluster, 24_005);

        Deploy(cluster, One);
        LogIndex before = cluster.Status(Two).SnapshotIndex;
        Deploy(cluster, Three);
        Assert.True(cluster.Status(Two).SnapshotIndex > before);
    }

    [Fact]
    public void Timer_without_an_old_form_must_lose_its_new_property_or_wait_and_hold_up_no_other()
    {
        using LocalCluster cluster = Deployment(5, $"{Settings}, max-batch-entries = 1");
        cluster.TransferLeadership(One);
        cluster.Propose<New.Slip>(One, new New.PayLater("refund", 1, Seconds: 1));
        cluster.Propose<New.Slip>(One, new New.PayLater("usd", 10, Seconds: 2));
        cluster.Pass(4);

        AssertTotal(cluster, 15);
        Assert.Contains("timer 'refund'", Assert.IsType<SnapshotFailed>(cluster.TakeSnapshot(One)).Reason, StringComparison.Ordinal);
        Deploy(cluster, Three);
        AssertTotal(cluster, 14);
    }

    [Theory]
    [InlineData(0, "has no snapshots")]
    [InlineData(1, "another type of snapshot")]
    [InlineData(2, "may not read a snapshot of version 1")]
    public void Other_kind_of_snapshot_must_wait_and_a_member_that_joins_meanwhile_must_get_the_log(int change, string reason)
    {
        using LocalCluster cluster = Start(6, id => (change, _deployed.Contains(id)) switch
        {
            (0, false) => new Ledger(),
            (1, false) => new SavedBalance(),
            (2, var isNew) => new StreamedLedger(isNew ? 1 : 0),
            _ => (object)new SavedLedger(),
        }, Settings);
        cluster.Send(new Deposit(5));
        Deploy(cluster, One, Two);
        cluster.TransferLeadership(One);

        Assert.Contains(reason, Assert.IsType<SnapshotFailed>(cluster.TakeSnapshot(One)).Reason, StringComparison.Ordinal);
        NodeId joined = cluster.StartNode();
        Assert.IsType<MembershipCommitted>(cluster.AddMember(joined));
        cluster.AssertBalance(5);

        Deploy(cluster, Three, joined);
        cluster.SnapshotAll();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Refused_rebuild_during_a_hold_must_name_remedies_that_work(bool rollsBack)
    {
        using LocalCluster cluster = new(new LocalClusterOptions
        {
            TypedStateMachine = id => _deployed.Contains(id) ? new StreamedLedger(1) : new StreamedLedger(0),
            Seed = 8,
            SystemConfig = ConfigurationFactory.ParseString("raft-actors.finalize = manual"),
        });
        cluster.Send(new Deposit(5));
        cluster.SnapshotAll();
        Deploy(cluster, One, Two, Three);
        cluster.TransferLeadership(One);
        cluster.Ledger(Three).Balance++;
        cluster.Send(new Deposit(5));
        cluster.Until(Three, StreamHealth.Diverged);

        RepairAnswer refused = cluster.Wait(cluster.BeginRebuild(Three));

        Assert.Equal(RepairOutcome.Refused, refused.Outcome);
        Assert.Matches("until the deployment is finalized.*Restart the member.*roll one node back", refused.Reason);
        if (rollsBack)
        {
            _deployed.Remove(Two);
            cluster.Redeploy(Two);
            cluster.TransferLeadership(Two);
            cluster.UntilAll(s => s.Leader == Two);
            cluster.Rebuild(Three);
        }
        else
        {
            cluster.Redeploy(Three);
        }

        cluster.AssertBalance(10);
    }

    [Fact]
    public void Member_without_snapshots_that_finds_one_must_ask_for_its_upgrade()
    {
        _deployed.UnionWith([One, Two, Three]);
        using LocalCluster cluster = Start(7, id => _deployed.Contains(id) ? new SavedLedger() : new Ledger(), Settings);
        cluster.Send(new Deposit(5));
        cluster.SnapshotAll();

        _deployed.Remove(Three);
        cluster.Redeploy(Three);

        Assert.Matches("needs a newer version.*has no snapshots", cluster.Until(Three, StreamHealth.NeedsUpgrade).HealthReason);
        Deploy(cluster, Three);
        cluster.AssertBalance(5);
    }

    private LocalCluster Deployment(ulong seed, string settings = Settings)
    {
        LocalCluster cluster = Start(seed, id => _deployed.Contains(id) ? new New.Shop() : new Old.Shop(), settings);
        cluster.Propose<Old.Receipt>(cluster.Serving(), new Old.Pay(5));
        cluster.SnapshotAll();
        Deploy(cluster, One, Two);
        return cluster;
    }

    private void Deploy(LocalCluster cluster, params NodeId[] members)
    {
        _deployed.UnionWith(members);
        cluster.Redeploy(members);
    }

    private void AssertTotal(LocalCluster cluster, long expected)
    {
        cluster.UntilAll(s => s.Health == StreamHealth.Healthy);
        cluster.AssertAllAppliedEqual();
        Assert.All(cluster.Running, m => Assert.Equal(expected, _deployed.Contains(m)
            ? cluster.TypedStateMachine<New.Shop>(m).Save().Balance
            : cluster.TypedStateMachine<Old.Shop>(m).Save().Total));
    }

    private sealed class SavedBalance : Ledger, ISnapshotOf<long>
    {
        public long Save() => Balance;

        public void Load(long state) => Balance = state;
    }

    private sealed class StreamedLedger(int version) : Ledger(version), IStreamedSnapshots
    {
        public Task SaveSnapshotAsync(Stream destination, CancellationToken cancellationToken) =>
            destination.WriteAsync(BitConverter.GetBytes(Balance), cancellationToken).AsTask();

        public async Task LoadSnapshotAsync(Stream source, CancellationToken cancellationToken)
        {
            byte[] bytes = new byte[sizeof(long)];
            await source.ReadExactlyAsync(bytes, cancellationToken);
            Balance = BitConverter.ToInt64(bytes);
        }
    }
}
