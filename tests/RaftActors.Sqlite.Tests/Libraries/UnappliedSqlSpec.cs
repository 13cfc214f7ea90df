using Dapper;
using RaftActors.EntityFrameworkCore;
using RaftActors.EntityFrameworkCore.Writes;
using RaftActors.Internal.Client.Codecs;
using RaftActors.TestKit;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.Libraries;

/// <summary>Members of a database that cannot apply a write. A low limit on steps stands in for an older SQLite.</summary>
[Trait("Tier", "Quick")]
public sealed class UnappliedSqlSpec : IDisposable
{
    private const int Costly = 10_000;

    private static readonly NodeId One = new(1), Two = new(2), Three = new(3);

    private readonly HashSet<NodeId> _updated = [One];
    private readonly LocalCluster _cluster;

    public UnappliedSqlSpec()
    {
        ulong seed = (ulong)TestSeed.Or(1);
        _cluster = new(new LocalClusterOptions { TypedStateMachine = id => new Limited(_updated.Contains(id)), Seed = seed });
        object create = new WriteRequest([new("CREATE TABLE t (v)", [], [])]) { ChangesSchema = true }.Encode();
        _cluster.Propose(_cluster.WaitForLeader(), create);
        Lead(One);
    }

    public void Dispose() => _cluster.Dispose();

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void A_majority_must_fetch_the_state_each_time_whoever_leads(uint leader)
    {
        for (int writes = 1; writes <= 3; writes++)
        {
            Lead(new NodeId(leader));
            Add(One, Costly);
            AssertAllHave(writes * Costly, withinSeconds: 5);
        }

        Assert.DoesNotContain(_cluster.Members, _cluster.HasFailed);
    }

    [Fact]
    public void A_member_that_was_down_must_fetch_the_state()
    {
        _cluster.Crash(Three);
        Assert.IsType<ProposalCommitted>(Add(One, Costly));
        _cluster.Advance(TimeSpan.FromSeconds(5));
        Lead(Two);
        Add(Two, 1);

        _cluster.Restart(Three);

        AssertAllHave(Costly + 1);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Members_must_serve_nothing_until_the_only_copy_is_back_although_it_was_rolled_back(bool restart)
    {
        Assert.IsType<ProposalCommitted>(Add(One, Costly));
        _cluster.Isolate(One);
        _cluster.Stop(One);
        foreach (NodeId member in restart ? new[] { Two, Three } : [])
        {
            _cluster.Crash(member);
            _cluster.Restart(member);
        }

        _cluster.Advance(TimeSpan.FromSeconds(60));
        Assert.All([Two, Three], member => Assert.IsType<ReadFailed>(Read(member)));

        _updated.Clear();
        _cluster.HealNetwork();
        _cluster.Restart(One);
        AssertAllHave(Costly);
    }

    [Fact]
    public void A_write_that_the_others_skip_while_its_only_copy_is_cut_off_must_be_on_no_member()
    {
        Lead(Two);
        ClusterCall<ProposalAnswer> call = _cluster.BeginPropose(Two, Insert(Costly));
        _cluster.CutOneWay(One, Two);
        Assert.Equal(RefusalCode.CommandFailed, FailureOf(_cluster.Wait(call)));

        _cluster.HealNetwork();
        Add(Two, 1);
        AssertAllHave(1);
    }

    [Fact]
    [Trait("Tier", "Full")]
    public void Drawn_updates_and_rollbacks_must_keep_each_acknowledged_write()
    {
        Random random = new((int)_cluster.Seed);
        for (int round = 0; round < 12 * TestSeed.CountOr(1); round++)
        {
            long before = Sum(One);
            bool isAcknowledged = Add(_cluster.Members[random.Next(3)], Costly) is ProposalCommitted applied && FailureOf(applied) is null;

            // The next node restarts at any stage of the copies, without waiting for the others to be ready.
            _cluster.Advance(TimeSpan.FromMilliseconds(random.Next(400)));
            NodeId next = _cluster.Members[random.Next(3)];
            _cluster.Stop(next);
            _updated.SymmetricExceptWith([next]);
            _cluster.Advance(TimeSpan.FromMilliseconds(random.Next(8000)));
            _cluster.Restart(next);

            AwaitHealth(30);
            AssertAllHave(isAcknowledged ? before + Costly : Sum(One));
        }
    }

    private static object Insert(int rows) => new WriteRequest(
        [new($"WITH RECURSIVE n (x) AS (SELECT 1 UNION ALL SELECT x FROM n LIMIT {rows}) INSERT INTO t SELECT count(*) FROM n", [], [])])
        .Encode();

    private RefusalCode? FailureOf(ProposalAnswer answer) =>
        Record.Exception(() => TypedAnswers.ResultOf<byte[]>(_cluster.CodecOf(One), answer))
            is ProposalFailedException { Answer: ProposalRefused refused } ? refused.Code : null;

    private ProposalAnswer Add(NodeId at, int rows) => _cluster.Wait(_cluster.BeginPropose(at, Insert(rows)));

    private ReadAnswer Read(NodeId member) => _cluster.Wait(_cluster.Begin(
        member, "read", stream => stream.ReadBarrierAsync(), why => new ReadFailed(why, NodeId.None, CanRetry: true)));

    private long Sum(NodeId member)
    {
        Assert.IsType<ReadCompleted>(Read(member));
        return _cluster.TypedStateMachine<Limited>(member).Sum;
    }

    private void Lead(NodeId member)
    {
        _cluster.TransferLeadership(member);
        _cluster.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(member, _cluster.Leader);
    }

    private void AwaitHealth(int seconds)
    {
        for (int waited = 0; waited == 0 || (waited < seconds && !_cluster.Members.All(IsHealthy)); waited++)
        {
            _cluster.Advance(TimeSpan.FromSeconds(1));
        }

        Assert.All(_cluster.Members, member => Assert.True(IsHealthy(member), $"{_cluster}: {_cluster.Status(member).HealthReason}"));

        bool IsHealthy(NodeId member) =>
            _cluster.Status(member) is { Health: StreamHealth.Healthy } status && status.AppliedIndex == status.LastEntry.Index;
    }

    private void AssertAllHave(long sum, int withinSeconds = 30)
    {
        AwaitHealth(withinSeconds);
        Assert.Equal([sum, sum, sum], _cluster.Members.Select(Sum));
    }

    internal sealed class Limited(bool isUpdated) : RaftDatabase
    {
        public long Sum => Connection.ExecuteScalar<long>("SELECT sum(v) FROM t");

        protected override long MaxCommandSteps => isUpdated ? base.MaxCommandSteps : 50_000;
    }
}
