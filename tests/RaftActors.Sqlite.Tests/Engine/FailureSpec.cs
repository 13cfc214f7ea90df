using System.Text;
using Dapper;
using Microsoft.Data.Sqlite;
using RaftActors.Journal.Tests;
using RaftActors.Sqlite.Native;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.Engine;

/// <summary>Trouble with the disk is the member's failure, whoever meets it and whatever the application does with the exception.</summary>
[Trait("Tier", "Quick")]
public sealed class FailureSpec
{
    private const string Table = "CREATE TABLE t (id INTEGER PRIMARY KEY, v); CREATE INDEX i ON t (length(v))";

    // More than the cache holds, so that the statement itself writes to the disk.
    private const string Fill =
        "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 2000) INSERT INTO t (v) SELECT zeroblob(900) FROM n";

    [SmallDiskTheory]
    [InlineData("command")]
    [InlineData("commit")]
    [InlineData("checkpoint")]
    [InlineData("open")]
    [InlineData("import")]
    public async Task Full_disk_must_be_recognised_and_leave_what_was_committed(string step)
    {
        using SmallDisk disk = new(8 * 1024);
        using TestStore store = new(Table, TestStore.Options with { Vfs = null, CheckpointFrames = 64, FreeBytes = _ => null }, disk.Path);
        store.Apply("INSERT INTO t VALUES (0, 'kept')");
        Exception? failure;
        switch (step)
        {
            case "open":
                store.Engine.Dispose();
                disk.Fill();
                failure = Record.Exception(store.Reopen);
                break;
            case "import":
                using (TestStore large = new($"{Table}; {Fill}"))
                using (TestStore target = new(folder: Directory.CreateDirectory(Path.Combine(disk.Path, "target")).FullName))
                {
                    byte[] copy = await large.ExportAsync();
                    disk.Fill();
                    failure = await Record.ExceptionAsync(() => target.ImportAsync(copy));
                }

                break;
            case "checkpoint":
                // The WAL has room, and the main file cannot grow.
                await using (FileStream wal = new($"{store.File}-wal", FileMode.Append, FileAccess.Write, FileShare.ReadWrite))
                {
                    wal.Write(new byte[4 << 20]);
                }

                disk.Fill();
                store.Apply(Fill);
                failure = await Poll.UntilAsync(() => Task.FromResult(store.Engine.Failure), e => e is not null);
                break;
            default:
                disk.Fill();
                Assert.NotNull(Record.Exception(() => store.Batch(() => store.Command(
                    () => Record.Exception(() => store.Sql.Execute(step == "command" ? Fill : "UPDATE t SET v = zeroblob(50000)"))))));
                failure = store.Engine.Failure;
                break;
        }

        Assert.True(IsFull(failure), $"{failure}");
        disk.Free();
        store.Reopen();
        Assert.Equal("kept", store.Text("SELECT v FROM t WHERE id = 0"));
        Assert.Null(store.Apply(Fill));
    }

    [SmallDiskFact]
    public void Checkpoint_must_not_take_the_last_disk_space()
    {
        using SmallDisk disk = new(3 * 1024);
        using TestStore store = new(Table, TestStore.Options with { Vfs = null, CheckpointFrames = 64 }, disk.Path);
        Assert.Null(store.Apply(Fill));
        store.Reopen();
        Assert.Null(store.Apply("INSERT INTO t VALUES (0, 'kept')"));
        Assert.InRange(new DriveInfo(disk.Path).AvailableFreeSpace, 512 << 10, 3 << 20);
    }

    [Theory]
    [InlineData(ResultCodes.Full)]
    [InlineData(778)]
    [InlineData(3082)]
    public void Failed_write_must_stop_the_store_even_if_the_command_catches_it(int code)
    {
        using TestStore store = new(Table);
        store.Engine.BeginBatch();
        store.Command(() => store.Sql.Execute("INSERT INTO t VALUES (0, 'of the batch')"));
        store.Engine.BeginCommand(default, TestStore.Now);
        store.Disk.Before = _ => code;
        SqliteException caught = Assert.Throws<SqliteException>(() => store.Sql.Execute(Fill));
        store.Disk.Before = null;

        Assert.Same(caught, store.Engine.Failure);
        Assert.Null(store.Engine.RejectionFor(caught));
        Assert.Throws<SqliteException>(() => store.Sql.Execute("INSERT INTO t VALUES (1, 'outside of the batch')"));
        Assert.Throws<SqliteException>(store.Engine.CommitBatch);
        store.Reopen();
        Assert.Equal("", store.Text("SELECT v FROM t"));
    }

    [Theory]
    [InlineData("state.db-wal", true)]
    [InlineData("state.db-wal", false)]
    [InlineData("state.db", false)]
    public async Task Failed_fsync_must_be_final(string file, bool isRequested)
    {
        using TestStore store = new(Table, TestStore.Options with { CheckpointFrames = 64 });
        int failures = 1;
        store.Disk.Before = step =>
            step.Call == DiskCall.Sync && step.File == file && Interlocked.Decrement(ref failures) == 0 ? ResultCodes.FsyncFailed : 0;
        if (isRequested)
        {
            await Assert.ThrowsAsync<InvalidDataException>(store.Engine.SyncAsync);
        }
        else
        {
            store.Apply(Fill);
        }

        await Poll.UntilAsync(() => store.Engine.Failure is InvalidDataException);
        await Assert.ThrowsAsync<InvalidDataException>(store.Engine.SyncAsync);
        Assert.Throws<InvalidDataException>(store.Engine.BeginBatch);
    }

    [Theory]
    [InlineData("header")]
    [InlineData("truncated")]
    public void Damaged_file_must_be_recognised_at_the_start_and_left_alone_whatever_the_WAL_holds(string damage)
    {
        using TestStore store = new($"{Table}; {Fill}");
        store.Reopen();
        store.Apply("INSERT INTO t (v) VALUES (zeroblob(9000))");
        byte[] wal = Read($"{store.File}-wal");
        store.Engine.Dispose();
        byte[] bytes = File.ReadAllBytes(store.File);
        bytes = damage == "header" ? [0, .. bytes[1..]] : bytes[..(bytes.Length / 2)];
        File.WriteAllBytes(store.File, bytes);

        Assert.Throws<InvalidDataException>(store.Reopen);
        File.WriteAllBytes($"{store.File}-wal", wal);
        Assert.Throws<InvalidDataException>(store.Reopen);
        Assert.Equal(bytes, File.ReadAllBytes(store.File));

        static byte[] Read(string path)
        {
            using FileStream file = new(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
            byte[] all = new byte[file.Length];
            file.ReadExactly(all);
            return all;
        }
    }

    [Theory]
    [InlineData("query")]
    [InlineData("export")]
    [InlineData("scrub")]
    public async Task Damaged_page_of_a_large_file_must_be_reported_by_whoever_meets_it(string finder)
    {
        using TestStore store = new($"{Table}; {Fill}");
        store.Engine.Dispose();
        byte[] bytes = await File.ReadAllBytesAsync(store.File);
        bytes.AsSpan(4096 * 200, 4096 * 3).Fill(0xFF);
        await File.WriteAllBytesAsync(store.File, bytes);

        using TestStore damaged = new(
            null, finder == "scrub" ? TestStore.Options with { ScrubInterval = TimeSpan.Zero } : null, store.Folder);
        Assert.Null(damaged.Engine.Failure);
        await Record.ExceptionAsync(() => finder switch
        {
            "query" => damaged.Sql.ExecuteScalarAsync("SELECT max(v) FROM t"),
            "export" => damaged.ExportAsync(),
            _ => Task.FromResult(damaged.Engine.Digest),
        });
        await Poll.UntilAsync(() => damaged.Engine.Failure is InvalidDataException);
    }

    [Theory]
    [InlineData("a record")]
    [InlineData("an index")]
    public void Flipped_bit_in_a_record_or_an_index_must_be_damage(string victim)
    {
        using TestStore store = new("CREATE TABLE t (v); CREATE INDEX i ON t (lower(v)); INSERT INTO t VALUES ('AN INDEX')");
        store.Batch(() => store.Engine.Put([1], "a record"u8));
        store.Engine.Dispose();
        byte[] bytes = File.ReadAllBytes(store.File);
        bytes[bytes.AsSpan().IndexOf(Encoding.UTF8.GetBytes(victim))] ^= 2;
        File.WriteAllBytes(store.File, bytes);

        Assert.Throws<InvalidDataException>(store.Reopen);
    }

    [Fact]
    public void File_of_a_later_release_must_be_refused_but_not_pass_for_damaged()
    {
        using TestStore store = new(Table);
        store.Engine.Dispose();
        store.Tamper("PRAGMA user_version = 2");
        Assert.Throws<NotSupportedException>(store.Reopen);
    }

    private static bool IsFull(Exception? failure) => typeof(IStateStore).Assembly
        .GetType("RaftActors.Internal.Diagnostics.StorageTrouble")!.GetMethod("IsFull")!.Invoke(null, [failure]) is true;
}
