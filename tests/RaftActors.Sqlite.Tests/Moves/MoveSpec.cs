using Dapper;
using RaftActors.TestKit;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.Moves;

/// <summary>A stream moves from memory to SQLite, in virtual time.</summary>
[Trait("Tier", "Quick")]
public sealed class MoveSpec
{
    private const string ShortLog = "snapshot-reserved-entries = 0, snapshot-reserved-bytes = 0, snapshot-reserved-for-peers = 0";

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Move_must_keep_state_keys_timers_and_events_and_survive_the_loss_of_a_disk(bool hasSnapshots)
    {
        using BankCluster banks = new(() => hasSnapshots ? new OldBank() : new OldPlainBank(), ShortLog);
        LocalCluster cluster = banks.Cluster;
        IdempotentCommand keyed = new("first", new Deposit("a", 1));
        cluster.Propose(banks.Leader, keyed);
        cluster.Propose(banks.Leader, new DepositLater("b", 100, TimeSpan.FromSeconds(40)));
        if (hasSnapshots)
        {
            banks.Compact();
        }

        banks.Deposit("a", 10);
        banks.Deploy(() => hasSnapshots ? new MovedBank() : new MovedPlainBank());
        banks.AssertAll(version: 2, holdings: 11);
        banks.Until(s => s.Role == Role.Leader && s.SnapshotIndex > LogIndex.Zero && s.VerifiedIndex >= s.SnapshotIndex);

        // Neither has the log or a snapshot from before the move.
        NodeId wiped = banks.Follower;
        cluster.Crash(wiped);
        Directory.Delete(cluster.StateDirectoryOf(wiped), recursive: true);
        cluster.Restart(wiped);
        Assert.IsType<MembershipCommitted>(cluster.AddMember(cluster.StartNode()));
        banks.AssertAll(version: 2, holdings: 11);

        Assert.All(cluster.Members, member => banks.Restart(member));
        Assert.Equal(1, cluster.Propose<long>(banks.Leader, keyed));
        Assert.Equal(1, cluster.Propose(banks.Leader, new CloseAccount("a")));
        cluster.Advance(TimeSpan.FromSeconds(40));
        banks.AssertAll(version: 2, holdings: 100);
    }

    [Fact]
    public void Previous_build_must_take_over_until_the_last_node_is_upgraded_and_pause_afterwards()
    {
        using BankCluster banks = new(() => new OldBank(), ShortLog);
        NodeId[] members = [.. banks.Cluster.Members];
        banks.Deposit("a", 1);
        banks.Deploy(() => new MovedBank(), members[..2]);
        banks.Cluster.TransferLeadership(members[0]);
        banks.Deposit("a", 10);
        banks.Compact();
        Assert.True(banks.Cluster.Status(members[0]).IsRollbackPossible);
        banks.Deploy(() => new OldBank(), members[..2]);
        banks.AssertAll(version: 1, holdings: 11);

        banks.Deploy(() => new MovedBank());
        banks.AssertAll(version: 2, holdings: 11);
        banks.Restart(members[0], () => new OldBank());
        Assert.False(banks.Until(s => s.Health == StreamHealth.NeedsUpgrade).IsReady);
        banks.Deposit("a", 100);
        banks.Deploy(() => new MovedBank(), members[0]);
        banks.AssertAll(version: 2, holdings: 111);
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, false)]
    public void Swapping_the_class_must_stop_at_the_first_node_and_name_the_way(bool hasSnapshots, bool isCompacted)
    {
        Func<object> old = () => hasSnapshots ? new OldBank() : new OldPlainBank();
        using BankCluster banks = new(old, ShortLog);
        banks.Deposit("a", 1);
        if (isCompacted)
        {
            banks.Compact();
        }

        banks.AssertAll(version: 1, holdings: 1);
        banks.Restart(banks.Follower, () => new Bank());
        StreamStatus refused = banks.Until(s => s.Health == StreamHealth.NeedsUpgrade);
        Assert.False(refused.IsReady);
        Assert.Contains("implement IMovedFrom", refused.HealthReason, StringComparison.Ordinal);
        banks.Deposit("a", 10);

        banks.Deploy(old, refused.Node);
        banks.AssertAll(version: 1, holdings: 11);
        banks.Deploy(() => hasSnapshots ? new MovedBank() : new MovedPlainBank());
        banks.AssertAll(version: 2, holdings: 11);
    }

    [Fact]
    public void Swapping_a_class_that_has_neither_snapshots_nor_checkpoints_must_be_refused_too()
    {
        using BankCluster banks = new(() => new Counter(), "state-check-interval = 0");
        banks.Cluster.Propose(banks.Leader, new Deposit("a", 1));
        banks.Restart(banks.Follower, () => new Bank());
        Assert.Contains("IMovedFrom", banks.Until(s => s.Health == StreamHealth.NeedsUpgrade).HealthReason, StringComparison.Ordinal);
    }

    [Fact]
    public void Import_that_throws_must_leave_the_stream_in_memory_where_it_can_be_rolled_back_or_repaired()
    {
        using BankCluster banks = new(() => new OldBank());
        banks.Deposit("a", 1);
        banks.Deposit("A", 10);
        banks.Deploy(() => new MovedBank());
        StreamStatus failed = banks.Until(s => s.HealthReason?.Contains("UNIQUE constraint failed", StringComparison.Ordinal) == true);
        Assert.True(failed is { IsReady: true, IsRollbackPossible: true, EffectiveVersion: 1 });
        Assert.Equal(110, banks.Deposit("A", 100));
        Assert.Empty(Directory.GetFiles(banks.Cluster.StateDirectoryOf(failed.Node), "state.db*", SearchOption.AllDirectories));

        banks.Deploy(() => new OldBank());
        banks.AssertAll(version: 1, holdings: 111);
        banks.Deploy(() => new MergingBank());
        banks.AssertAll(version: 2, holdings: 111);
    }

    [Theory]
    [Trait("Tier", "Extended")]
    [InlineData(true)]
    [InlineData(false)]
    public void Member_that_crashes_in_its_import_must_catch_up(bool leads)
    {
        using BankCluster banks = new(() => new OldBank(), ShortLog);
        banks.Deposit("a", 1);
        banks.Compact();
        int imports = 0;
        banks.Deploy(() => new MergingBank(() => imports++), [.. banks.Cluster.Members.Skip(1)]);
        banks.Restart(banks.Cluster.Members[0], () => new MergingBank(() => imports++));
        banks.Cluster.RunUntil(() => imports == 3);
        NodeId victim = banks.Cluster.Running.First(member => (member == banks.Cluster.Leader) == leads);
        banks.Cluster.Crash(victim, loseUnconfirmed: true);
        banks.Cluster.Advance(TimeSpan.FromSeconds(10));
        banks.Deposit("a", 10);
        banks.Compact();

        banks.Cluster.Restart(victim);
        banks.AssertAll(version: 2, holdings: 11);
    }

    [Fact]
    public void Replay_must_be_checked_while_the_move_waits()
    {
        using BankCluster banks = new(() => new OldBank());
        banks.Deposit("a", 1);
        banks.Deposit("A", 1);
        banks.Deploy(() => new MovedBank());
        banks.Deposit("a", 100);
        banks.Cluster.Advance(TimeSpan.FromSeconds(5));

        // All at once, so that only their checkpoints can tell.
        Assert.All(banks.Cluster.Members, member => banks.Cluster.Stop(member));
        Assert.All(banks.Cluster.Members, member => banks.Start(member, () => new EditedBank()));

        banks.Until(s => s.HealthReason?.Contains("replaying the log has not led to the state", StringComparison.Ordinal) == true);
    }

    [Fact]
    public void Member_without_snapshots_must_be_rebuilt_from_its_log_while_the_move_waits()
    {
        using BankCluster banks = new(() => new OldPlainBank());
        banks.Deposit("a", 1);
        NodeId member = banks.Follower;
        banks.Deploy(() => new MovedPlainBank(), member);

        RepairAnswer answer = banks.Cluster.Wait(
            banks.Cluster.Begin(member, "rebuild", stream => stream.RebuildAsync(), reason => new(RepairOutcome.Unknown, reason)));

        Assert.True(answer.Outcome == RepairOutcome.Done, answer.Reason);
        banks.AssertAll(version: 1, holdings: 1);
    }

    [Fact]
    public void Import_must_get_its_own_schema_in_a_later_build()
    {
        using BankCluster banks = new(() => new OldBank());
        banks.Deposit("a", 1);
        banks.Deploy(() => new LaterBank());
        banks.AssertAll(version: 3, holdings: 1);
    }

    [Fact]
    public void New_member_must_join_after_the_class_in_memory_is_deleted()
    {
        using BankCluster banks = new(() => new OldBank());
        banks.Deposit("a", 1);
        banks.Deploy(() => new MovedBank());
        banks.AssertAll(version: 2, holdings: 1);
        banks.Deploy(() => new Bank());

        // The log still starts at its first entry.
        Assert.IsType<MembershipCommitted>(banks.Cluster.AddMember(banks.Cluster.StartNode(), MemberKind.Learner));
        banks.AssertAll(version: 2, holdings: 1);
    }

    [Theory]
    [InlineData(typeof(SameVersion), "give SameVersion version 2")]
    [InlineData(typeof(WithoutFactory), "Implement CreateInMemory")]
    [InlineData(typeof(FromDisk), "keeps its state in memory")]
    public void Classes_that_do_not_fit_must_be_refused_at_the_start(Type machine, string expected)
    {
        using Akka.Actor.ActorSystem system = Akka.Actor.ActorSystem.Create("test");
        Func<IStateMachine> create = TypedStreams.StateMachineOf(system, () => Activator.CreateInstance(machine)!);
        Assert.Contains(expected, Assert.Throws<InvalidOperationException>(create).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Check_must_import_the_samples_of_the_class_in_memory()
    {
        using TemporaryFolder samples = new();
        await CheckAsync(() => new OldBank(), new Deposit("a", 1), new Deposit("A", 2));

        Assert.Contains("implement IMovedFrom", await FailureAsync(() => new Bank()), StringComparison.Ordinal);
        Assert.Contains("UNIQUE constraint failed", await FailureAsync(() => new MovedBank()), StringComparison.Ordinal);
        await CheckAsync(() => new MergingBank(), new Deposit("a", 1));
        await CheckAsync(() => new MergingBank(), new Deposit("a", 1));

        Task CheckAsync(Func<IStateMachine<IBankCommand, object?>> build, params IBankCommand[] commands) =>
            StateMachineCheck.RunStrictAsync(build, commands, [new Holdings()], samples.Path);

        async Task<string> FailureAsync(Func<IStateMachine<IBankCommand, object?>> build) =>
            (await Assert.ThrowsAsync<StateMachineCheckException>(() => CheckAsync(build, new Deposit("a", 1)))).Message;
    }

    internal sealed class MergingBank(Action? onImport = null) : Bank, IMovedFrom<BankInMemory>
    {
        public void Import(BankInMemory machine)
        {
            Connection.Execute(
                "INSERT INTO accounts VALUES (lower(@Key), @Value) ON CONFLICT DO UPDATE SET balance = balance + @Value", machine.Accounts);
            onImport?.Invoke();
        }
    }

    internal sealed class Counter : IStateMachine<IBankCommand, object?>
    {
        public int StateMachineVersion => 1;

        public object? Apply(IBankCommand command) => 1L;
    }

    internal sealed class GenerousBank : BankInMemory
    {
        protected override long Bonus => 1;
    }

    internal sealed class EditedBank : Bank, IMovedFrom<BankInMemory>
    {
        public BankInMemory CreateInMemory() => new GenerousBank();

        public void Import(BankInMemory machine) => Insert(machine);
    }

    internal sealed class SameVersion : MovedBank
    {
        public override int StateMachineVersion => 1;
    }

    internal sealed class WithArgument(string name) : PlainBank
    {
        public override string ToString() => name;
    }

    internal sealed class WithoutFactory : Bank, IMovedFrom<WithArgument>
    {
        public void Import(WithArgument machine) => Insert(machine);
    }

    internal sealed class FromDisk : Bank, IMovedFrom<Bank>
    {
        public void Import(Bank machine)
        {
        }
    }
}
