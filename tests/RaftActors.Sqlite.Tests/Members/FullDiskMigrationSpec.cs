using Dapper;
using RaftActors.Sqlite.Ado;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Tests.Engine;
using RaftActors.Sqlite.Tests.Moves;

namespace RaftActors.Sqlite.Tests.Members;

/// <summary>A migration needs more space than any member's disk has, in virtual time.</summary>
[Trait("Tier", "Quick")]
public sealed class FullDiskMigrationSpec : IDisposable
{
    private readonly string _folder = $"{Guid.NewGuid():N}";
    private readonly TestDisk _disk;

    public FullDiskMigrationSpec() => _disk = new(_folder, isRecorded: false)
    {
        Before = static step => step is { Call: DiskCall.Write, Offset: > 1 << 20 } ? ResultCodes.Full : 0,
    };

    public void Dispose() => _disk.Dispose();

    [Fact]
    public void Stream_must_serve_on_at_the_old_version_and_migrate_when_there_is_space()
    {
        using BankCluster banks = new(() => new Archive(1, _folder));
        banks.Deposit("a", 1);

        banks.Deploy(() => new Archive(2, _folder));

        banks.Until(s => s.HealthReason?.Contains("disk is full", StringComparison.Ordinal) == true);
        for (int second = 0; second < 10; second++)
        {
            Assert.All(banks.Cluster.Members.Select(banks.Cluster.Status), status => Assert.True(
                status is { IsReady: true, IsRollbackPossible: true, EffectiveVersion: 1 }, $"{status.Health}: {status.HealthReason}"));
            banks.Cluster.Advance(TimeSpan.FromSeconds(1));
        }

        string[] logs = Directory.GetFiles(banks.Cluster.StateDirectoryOf(banks.Leader), "*-wal", SearchOption.AllDirectories);
        Assert.InRange(new FileInfo(Assert.Single(logs)).Length, 1, 1 << 19);
        Assert.Equal(11, banks.Deposit("a", 10));
        _disk.Before = null;
        banks.AssertAll(version: 2, holdings: 11);
    }

    /// <summary>Version 2 writes more than SQLite's cache holds.</summary>
    private sealed class Archive(int version, string folder)
        : IStateOnDisk, IStateMachine<Deposit>, IApply<Deposit, long>, IAnswer<Holdings, long>, IAnswer<IsInSqlite, bool>
    {
        private readonly StateConnection _sql = new();

        public int StateMachineVersion => version;

        public IStateStore OpenStore(string directory) =>
            new SqliteStore(Directory.CreateDirectory(Path.Combine(directory, folder)).FullName, _sql, TestStore.Options);

        public void OnVersionRaised(int previous, int current) => _sql.Execute(current == 1
            ? "CREATE TABLE total (amount INTEGER); INSERT INTO total VALUES (0)"
            : "CREATE TABLE scans (image BLOB); INSERT INTO scans VALUES (zeroblob(3000000))");

        public long Apply(Deposit command) =>
            _sql.ExecuteScalar<long>("UPDATE total SET amount = amount + @Amount RETURNING amount", command);

        public long Answer(Holdings query) => _sql.ExecuteScalar<long>("SELECT amount FROM total");

        public bool Answer(IsInSqlite query) => true;
    }
}
