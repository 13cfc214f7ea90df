using Dapper;
using RaftActors.Sqlite.Sql;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.Engine;

/// <summary>The store writes a buffer without savepoints, so no part of a failed write may ever be committed.</summary>
[Trait("Tier", "Quick")]
public sealed class WriteBufferSpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly Buffered _machine = new();
    private IStateStore _store;

    public WriteBufferSpec()
    {
        _store = Open();
        _store.BeginBatch();
        _store.BeginVersionRaise(default, TestStore.Now);
        _machine.OnVersionRaised(0, 1);
        _store.EndCommand(keepChanges: true);
        _store.CommitBatch();
    }

    public void Dispose()
    {
        _store.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public void A_write_that_fails_halfway_must_fail_the_store_and_leave_nothing()
    {
        ulong before = _store.Digest;
        _store.BeginBatch();
        _machine.Rows = "(1), (2), (1)";

        Exception failure = Assert.ThrowsAny<Exception>(_store.CommitBatch);
        Assert.Contains("UNIQUE", failure.Message, StringComparison.Ordinal);
        Assert.Same(failure, Record.Exception(_store.CommitBatch));

        _store.Dispose();
        _store = Open();
        Assert.Empty(_machine.Numbers);
        Assert.Equal(before, _store.Digest);
    }

    [Fact]
    public void A_later_command_of_the_batch_must_be_undone_without_the_rows_that_the_store_has_written()
    {
        _store.BeginBatch();
        _machine.Rows = "(1), (2)";
        ulong written = _store.Digest;

        _store.BeginCommand(default, TestStore.Now);
        _machine.Rows = "(3)";
        _machine.Write();
        _store.EndCommand(keepChanges: false);
        _store.CommitBatch();

        Assert.Equal([1, 2], _machine.Numbers);
        Assert.Equal(written, _store.Digest);
    }

    private IStateStore Open() => ((IStateOnDisk)_machine).OpenStore(_folder.Path);

    private sealed class Buffered : SqliteStateMachine, IWriteBuffer
    {
        public string? Rows { get; set; }

        public bool IsEmpty => Rows is null;

        public IEnumerable<long> Numbers => Connection.Query<long>("SELECT n FROM numbers ORDER BY n");

        internal override IWriteBuffer WriteBuffer => this;

        public override void OnVersionRaised(int previous, int current) => Connection.Execute("CREATE TABLE numbers (n PRIMARY KEY)");

        public void Write() => Connection.Execute($"INSERT OR FAIL INTO numbers VALUES {Rows}");

        public void EndCommand(bool keepChanges) => Clear();

        public void Clear() => Rows = null;
    }
}
