using System.Data.Common;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using RaftActors.EntityFrameworkCore;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.Hosting.Tests.Database;

/// <summary>Pragmas, temporary tables and deferred keys, on three nodes and together with an operator's work.</summary>
[Collection(VirtualTime.Name)]
public sealed class ScriptSpec
{
    private const string Tags = "CREATE TABLE Tags (Blog REFERENCES Blogs DEFERRABLE INITIALLY DEFERRED)";

    [Fact]
    public async Task A_script_must_have_its_effect_on_every_node_and_its_temporary_table_must_outlast_a_failover()
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        int leader = await blogs.LeaderAsync(), node = (leader % 3) + 1;
        await using BlogContext db = blogs.On(node);
        await db.Database.ExecuteSqlRawAsync($"{Tags}; CREATE TEMP TABLE names AS SELECT 'from a temporary table' AS name");

        await blogs.KillAsync(leader);
        await db.Database.ExecuteSqlRawAsync("""
            BEGIN; INSERT INTO Tags VALUES (7); INSERT INTO Blogs (Id, Name, Stamp, Visits) SELECT 7, name, hex(zeroblob(16)), 0 FROM names;
            PRAGMA user_version = 3; COMMIT
            """);
        await blogs.Hosts.StartAsync(leader);
        await blogs.Hosts.ReadyAsync();

        Assert.Equal("from a temporary table", await blogs.NamesAsync(leader));
        Assert.Equal([3], await blogs.UseAsync(leader, other => other.Database.SqlQueryRaw<int>("PRAGMA user_version").ToListAsync()));
        await blogs.AssertEqualStatesAsync();
    }

    [Fact]
    public async Task A_trigger_that_rolls_back_must_end_only_its_own_save_or_transaction_and_free_the_lock()
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        await using BlogContext db = blogs.On(2);
        await db.Database.ExecuteSqlRawAsync(
            "CREATE TRIGGER guard BEFORE INSERT ON Blogs WHEN new.Name = 'bad' BEGIN SELECT RAISE(ROLLBACK, 'a bad name'); END");
        await blogs.AddAsync(1, "first");

        Task[] saves = [.. Enumerable.Range(0, 12).Select(i => blogs.AddAsync(1, i % 3 == 1 ? "bad" : $"{i}"))];
        await Assert.ThrowsAsync<DbUpdateException>(() => Task.WhenAll(saves));
        Assert.Equal([1, 4, 7, 10], Enumerable.Range(0, saves.Length).Where(i => saves[i].IsFaulted));

        (int code, string output) = await blogs.Hosts.RunToolAsync(
            "sql", "--stream", Blogs.Name, "INSERT INTO Blogs (Name, Stamp, Visits) VALUES ('bad', '', 0)",
            "--node", blogs.Hosts.Address(1), "--system", blogs.Hosts.Name);
        Assert.True(code != 0 && output.Contains("a bad name", StringComparison.Ordinal), output);

        await db.Database.BeginTransactionAsync();
        await db.Blogs.ExecuteDeleteAsync();
        db.Add(new Blog { Name = "bad" });
        await Assert.ThrowsAsync<DbUpdateException>(() => db.SaveChangesAsync());
        Assert.InRange(await Blogs.TimeAsync(() => blogs.AddAsync(3, "last")), TimeSpan.Zero, TimeSpan.FromSeconds(5));
        await Assert.ThrowsAsync<InvalidOperationException>(() => db.Database.CommitTransactionAsync());

        Assert.Equal("0 11 2 3 5 6 8 9 first last".Split(' '), (await blogs.NamesAsync(3)).Split(' ').Order(StringComparer.Ordinal));
        await blogs.AssertEqualStatesAsync();
    }

    [Fact]
    public async Task A_deferred_key_must_fail_only_the_save_or_the_operators_change_that_violates_it()
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        await blogs.AddAsync(1, "tagged");
        await using BlogContext db = blogs.On(2);
        await db.Database.ExecuteSqlRawAsync($"{Tags}; INSERT INTO Tags VALUES (1)");
        db.Remove(await db.Blogs.SingleAsync());
        db.Add(new Blog { Name = "lost" });

        Task innocent = blogs.AddAsync(3, "innocent");
        DbUpdateException failure = await Assert.ThrowsAsync<DbUpdateException>(() => db.SaveChangesAsync());
        await innocent;
        (int code, string output) = await blogs.Hosts.RunToolAsync(
            "sql", "--stream", Blogs.Name, "DELETE FROM Blogs", "--node", blogs.Hosts.Address(1), "--system", blogs.Hosts.Name);

        Assert.Equal(787, Assert.IsType<SqliteException>(failure.InnerException).SqliteExtendedErrorCode);
        Assert.True(code != 0 && output.Contains("FOREIGN KEY constraint failed", StringComparison.Ordinal), output);
        Assert.Equal("tagged innocent", await blogs.NamesAsync(1));
        await blogs.AssertEqualStatesAsync();
    }

    [Fact]
    public async Task An_import_and_an_export_must_keep_the_header_the_deferred_keys_and_the_orphans_of_a_plain_file()
    {
        using TemporaryFolder folder = new();
        await using (BlogContext plain = Open(folder.File("in.db")))
        {
            await plain.Database.EnsureCreatedAsync();
            await plain.Database.ExecuteSqlRawAsync($"""
                {Tags}; CREATE TABLE Old (Blog REFERENCES Blogs); PRAGMA foreign_keys = OFF; INSERT INTO Old VALUES (9);
                PRAGMA user_version = 41; PRAGMA application_id = 42
                """);
        }

        await using Blogs blogs = await new Blogs { Stream = stream => stream.ImportFrom(folder.File("in.db"), version: 1) }.StartAsync();
        await blogs.ToolAsync(1, "sqlite", "export", "--stream", Blogs.Name, "--out", folder.File("out.db"));

        await using BlogContext replicated = blogs.On(2), exported = Open(folder.File("out.db"));
        foreach (BlogContext db in new[] { replicated, exported })
        {
            Assert.Equal([41], await db.Database.SqlQueryRaw<int>("PRAGMA user_version").ToListAsync());
            Assert.Equal([42], await db.Database.SqlQueryRaw<int>("PRAGMA application_id").ToListAsync());
            Assert.Equal([9], await db.Database.SqlQueryRaw<int>("SELECT Blog FROM Old").ToListAsync());
        }

        await blogs.AssertEqualStatesAsync();
    }

    [Fact]
    public async Task A_function_that_hangs_in_a_transaction_must_not_keep_the_writers_of_its_node_waiting()
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        await using BlogContext db = blogs.On(1);
        TaskCompletionSource<int> answer = new();
        DbConnection connection = db.Database.GetDbConnection();
        connection.CreateFunction("hang", () => answer.Task.Result);
        await db.Database.BeginTransactionAsync();

        Task hung = Task.Run(() => db.Database.ExecuteSqlRaw("SELECT hang()"));
        await Blogs.WaitAsync(1);
        await blogs.UseAsync(1, other => other.Database.ExecuteSqlRawAsync("BEGIN; CREATE TABLE t (a); COMMIT"));
        answer.SetResult(1);

        Assert.Contains("rolled back", (await Assert.ThrowsAsync<SqliteException>(() => hung)).Message, StringComparison.Ordinal);
    }

    private static BlogContext Open(string file) =>
        new(new DbContextOptionsBuilder<BlogContext>().UseSqlite($"Data Source={file};Pooling=false").Options);
}
