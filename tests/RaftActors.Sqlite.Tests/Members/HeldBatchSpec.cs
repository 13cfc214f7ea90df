using Akka.Configuration;
using Dapper;
using Microsoft.Data.Sqlite;
using RaftActors.TestKit;
using Xunit.Abstractions;

namespace RaftActors.Sqlite.Tests.Members;

/// <summary>A busy stream puts many batches into one transaction.</summary>
[Trait("Tier", "Quick")]
public sealed class HeldBatchSpec : IDisposable
{
    private readonly LocalCluster _cluster = new(3, () => new Ledger());
    private readonly NodeId _leader;
    private long _booked;

    public HeldBatchSpec(ITestOutputHelper output)
    {
        output.WriteLine($"{_cluster}");
        _leader = _cluster.WaitForLeader();
    }

    [Fact]
    public void Busy_stream_must_commit_every_50_ms_and_a_quiet_one_at_once()
    {
        Book();
        TimeSpan begin = _cluster.Now;
        HashSet<long> commits = [.. Enumerable.Range(0, 100).Select(_ => Book())];

        double intervals = (_cluster.Now - begin).TotalMilliseconds / 50;
        Assert.InRange(commits.Count, intervals - 2, intervals + 2);
        _cluster.Advance(TimeSpan.FromMilliseconds(70));
        Assert.All(_cluster.Members, member => Assert.Equal(_booked, RowsInFile(member)));
        _cluster.Advance(TimeSpan.FromMilliseconds(50));
        Assert.Equal(_booked + 1, Book());
    }

    [Fact]
    public void Queries_must_not_wait_for_the_interval()
    {
        foreach (NodeId member in Enumerable.Repeat(_cluster.Members, 5).SelectMany(members => members))
        {
            BookUntilHeld();
            TimeSpan begin = _cluster.Now;
            Assert.Equal(_booked, _cluster.Query(member, new Total()));
            Assert.InRange((_cluster.Now - begin).TotalMilliseconds, 0, 25);
        }
    }

    [Fact]
    public void Crash_of_all_members_must_lose_and_repeat_nothing()
    {
        BookUntilHeld();
        _cluster.Members.ToList().ForEach(member => _cluster.Crash(member));
        _cluster.Members.ToList().ForEach(_cluster.Restart);

        _cluster.WaitForLeader();
        Assert.All(_cluster.Members, member => Assert.Equal(_booked, _cluster.Query(member, new Total())));
    }

    [Fact]
    public void Snapshot_and_stop_must_commit_first()
    {
        BookUntilHeld();
        Assert.IsType<SnapshotCompleted>(_cluster.TakeSnapshot(_leader));
        Assert.Equal(_booked, RowsInFile(_leader));

        BookUntilHeld();
        _cluster.Stop(_leader);
        Assert.Equal(_booked, RowsInFile(_leader));
    }

    [Fact]
    public void Rejection_must_undo_only_its_own_command()
    {
        BookUntilHeld();
        Assert.Throws<CommandRejectedException>(() => _cluster.Propose(_leader, new Book("a", -1)));
        Book();

        Assert.All(_cluster.Members, member => Assert.Equal(_booked, _cluster.Query(member, new Total())));
    }

    [Fact]
    [Trait("Tier", "Full")]
    public void Emitted_events_must_stay_near_their_limit_when_they_become_larger()
    {
        using LocalCluster cluster = new(new LocalClusterOptions
        {
            TypedStateMachine = _ => new Speaker(),
            Members = 1,
            Seed = 1,
            Settings = ConfigurationFactory.ParseString("snapshot-reserved-for-readers = 16MiB"),
        });
        NodeId member = cluster.WaitForLeader();
        foreach (int bytes in Enumerable.Repeat(10_000, 1300).Concat(Enumerable.Repeat(100_000, 120)))
        {
            cluster.Propose(member, new Say(bytes));
        }

        cluster.Advance(TimeSpan.FromSeconds(1));
        Assert.InRange(NumberInFile(cluster, member, "SELECT sum(length(value)) FROM _raft"), 15 << 20, 18 << 20);
    }

    public void Dispose() => _cluster.Dispose();

    /// <summary>Returns the rows that the leader has committed then.</summary>
    private long Book()
    {
        Assert.Equal(++_booked, _cluster.Propose(_leader, new Book("a", 1)));
        _cluster.Advance(TimeSpan.FromMicroseconds(1));
        return RowsInFile(_leader);
    }

    private void BookUntilHeld() => Assert.Contains(Enumerable.Range(0, 10), _ => Book() < _booked);

    private long RowsInFile(NodeId member) => NumberInFile(_cluster, member, "SELECT count(*) FROM bookings");

    private static long NumberInFile(LocalCluster cluster, NodeId member, string sql)
    {
        string path = Directory.GetFiles(cluster.StateDirectoryOf(member), "state.db", SearchOption.AllDirectories).Single();
        using SqliteConnection file = new($"Data Source={path};Mode=ReadOnly;Pooling=false");
        return file.ExecuteScalar<long>(sql);
    }

    internal sealed record Say(int Bytes) : ICommand<bool>;

    internal sealed record Said(byte[] Data) : IRaftEvent;

    internal sealed class Speaker : SqliteStateMachine, IStateMachine<Say>, ITimedApply<Say, bool>
    {
        public override void OnVersionRaised(int previous, int current) => Connection.Execute("CREATE TABLE unused (v)");

        public bool Apply(Say command, IApplyContext context)
        {
            context.Emit(new Said(new byte[command.Bytes]));
            return true;
        }
    }
}
