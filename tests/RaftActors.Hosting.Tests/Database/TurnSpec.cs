using System.Data.Common;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;
using RaftActors.EntityFrameworkCore;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Database;

/// <summary>The transactions of one node, which follow each other on one ticket and one draft.</summary>
[Trait("Tier", "Quick")]
[Collection(VirtualTime.Name)]
public sealed class TurnSpec
{
    private const string AddBlog = "INSERT INTO Blogs (Name, Stamp, Visits) VALUES ('first', '', 0);";
    private const string AddOrphan = "INSERT INTO Posts (BlogId, Text) VALUES (7, '')";

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Transactions_that_wait_on_one_node_must_cost_one_entry_if_they_write_and_none_if_they_read(bool writes)
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        await blogs.AddAsync(1, "counter");
        long before = await blogs.EntriesAsync();

        await Task.WhenAll(Enumerable.Range(0, 40).Select(_ => VisitAsync(blogs, 2, writes)));
        await Blogs.WaitAsync(0.1);

        int commits = writes ? 40 : 0;
        Assert.InRange(await blogs.EntriesAsync() - before, commits + 1, commits + 2);
        Assert.Equal(commits, await VisitAsync(blogs, 3, writes: false));
        await blogs.AssertEqualStatesAsync();
    }

    [Fact]
    public async Task Nodes_that_always_have_a_transaction_waiting_must_starve_neither_another_node_nor_a_plain_save()
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        await blogs.AddAsync(1, "counter");
        using CancellationTokenSource stop = new(TimeSpan.FromSeconds(2));
        Task<int[]> busy = Task.WhenAll(KeepBusyAsync(blogs, 1, clients: 3, stop.Token), KeepBusyAsync(blogs, 2, clients: 3, stop.Token));

        await Blogs.WaitAsync(0.5);
        TimeSpan transaction = await Blogs.TimeAsync(() => VisitAsync(blogs, 3, writes: true));
        TimeSpan save = await Blogs.TimeAsync(() => blogs.AddAsync(1, "plain"));
        int[] visits = await busy;

        Assert.All([transaction, save], waited => Assert.InRange(waited.TotalMilliseconds, 0, 80));

        // They get equal times, in which the leader commits more than a follower.
        Assert.InRange(visits[0], visits[1] / 2, visits[1] * 2);
        Assert.Equal(visits.Sum() + 1, await VisitAsync(blogs, 3, writes: false));
    }

    [Fact]
    public async Task A_busy_leader_must_not_starve_the_plain_saves_of_a_distant_follower()
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        await blogs.AddAsync(1, "counter");
        int leader = await blogs.LeaderAsync();
        int follower = (leader % 3) + 1;
        blogs.Hosts.MachineOf(follower).LinkDelay = Milliseconds(5);
        using CancellationTokenSource stop = new(TimeSpan.FromSeconds(1));
        Task busy = KeepBusyAsync(blogs, leader, clients: 6, stop.Token);

        await Blogs.WaitAsync(0.1);
        TimeSpan save = await Blogs.TimeAsync(() => blogs.AddAsync(follower, "plain"));
        await busy;

        Assert.InRange(save.TotalMilliseconds, 0, 100);
    }

    [Fact]
    public async Task An_overloaded_node_whose_callers_all_give_up_must_not_keep_its_turn()
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        await blogs.AddAsync(1, "counter");
        int leader = await blogs.LeaderAsync();
        int overloaded = (leader % 3) + 1;
        blogs.Hosts.MachineOf(overloaded).LinkDelay = Milliseconds(30);
        Task[] requests = [.. Enumerable.Range(0, 160).Select(RequestAsync)];

        await Blogs.WaitAsync(2);
        TimeSpan transaction = await Blogs.TimeAsync(() => VisitAsync(blogs, leader, writes: true));
        TimeSpan save = await Blogs.TimeAsync(() => blogs.AddAsync((overloaded % 3) + 1, "plain"));
        await Task.WhenAny(Task.WhenAll(requests));

        Assert.Contains(requests, request => request.IsCanceled);
        Assert.All([transaction, save], waited => Assert.InRange(waited.TotalMilliseconds, 0, 300));

        async Task RequestAsync(int number)
        {
            await Blogs.WaitAsync(number * 0.025);
            using CancellationTokenSource aborted = new(Milliseconds(500));
            await VisitAsync(blogs, overloaded, writes: true, token: aborted.Token);
        }
    }

    [Theory]
    [Trait("Tier", "Full")]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_host_that_stops_while_it_is_busy_must_not_hold_up_the_others(bool isLeader)
    {
        // The stop meets a join, a barrier, an open transaction or a commit.
        for (int moment = 0; moment < 8; moment++)
        {
            await using Blogs blogs = await new Blogs().StartAsync();
            await blogs.AddAsync(1, "counter");
            int leader = await blogs.LeaderAsync();
            int stopping = isLeader ? leader : (leader % 3) + 1;
            int other = (stopping % 3) + 1;
            blogs.Hosts.MachineOf(stopping).LinkDelay = Milliseconds(1);
            Task busy = KeepBusyAsync(blogs, stopping, clients: 6, CancellationToken.None);

            await Blogs.WaitAsync(moment * 0.002);
            await blogs.Hosts.StopAsync(stopping);

            Assert.InRange((await Blogs.TimeAsync(() => blogs.AddAsync(other, "after the stop"))).TotalSeconds, 0, 0.1);
            await Assert.ThrowsAnyAsync<Exception>(() => busy);
        }
    }

    [Fact]
    public async Task A_lone_client_must_keep_the_turn_between_its_transactions_and_give_it_up_for_any_other_writer()
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        await blogs.AddAsync(1, "counter");
        TimeSpan usual = await Blogs.TimeAsync(() => blogs.AddAsync(3, "before"));

        Assert.InRange(await EntriesOfLoneReadsAsync(), 1, 3);
        Assert.InRange(await Blogs.TimeAsync(() => blogs.AddAsync(3, "on another node")), TimeSpan.Zero, (4 * usual) + Milliseconds(1));
        await EntriesOfLoneReadsAsync();
        Assert.InRange(await Blogs.TimeAsync(() => blogs.AddAsync(2, "on its own node")), TimeSpan.Zero, (2 * usual) + Milliseconds(1));
        await EntriesOfLoneReadsAsync();
        await blogs.Hosts.StopAsync(2);
        await blogs.NamesAsync(3);
        Assert.InRange((await Blogs.TimeAsync(() => blogs.AddAsync(3, "after its stop"))).TotalSeconds, 0, 0.1);

        async Task<long> EntriesOfLoneReadsAsync()
        {
            long before = await blogs.EntriesAsync();
            for (int i = 0; i < 20; i++)
            {
                await Blogs.WaitAsync(0.002);
                await VisitAsync(blogs, 2, writes: false);
            }

            return await blogs.EntriesAsync() - before;
        }
    }

    [Fact]
    public async Task A_client_whose_requests_go_to_each_node_in_turn_must_not_wait_for_turns_that_linger()
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        await blogs.AddAsync(1, "counter");
        long before = await blogs.EntriesAsync();

        for (int i = 0; i < 30; i++)
        {
            await VisitAsync(blogs, (i % 3) + 1, writes: true);
        }

        // Each has a join, and a commit that also leaves the queue. The stream may add an entry of its own.
        Assert.InRange(await blogs.EntriesAsync() - before, 60, 62);
    }

    [Fact]
    public async Task The_next_transaction_must_not_begin_before_the_commit_is_acknowledged()
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        int node = (await blogs.LeaderAsync() % 3) + 1;
        (BlogContext first, Task<BlogContext> next) = await BeginWithFollowerAsync(blogs, node);
        await first.Database.ExecuteSqlRawAsync(AddBlog);

        blogs.Hosts.MachineOf(node).IsPartitioned = true;
        Task commit = first.Database.CommitTransactionAsync();
        await Blogs.WaitAsync(0.5);
        Assert.False(next.IsCompleted);
        blogs.Hosts.MachineOf(node).IsPartitioned = false;
        await commit;

        Assert.Equal("first", await NamesInAsync(next));
    }

    [Fact]
    public async Task The_next_transaction_must_not_see_the_writes_of_a_commit_that_was_refused()
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        RaftStream leader = blogs.StreamOn(await blogs.LeaderAsync());
        (BlogContext first, Task<BlogContext> next) = await BeginWithFollowerAsync(blogs, 2);
        await first.Database.ExecuteSqlRawAsync(AddBlog);

        await leader.EnterReadOnlyModeAsync();
        await Assert.ThrowsAsync<ProposalFailedException>(() => first.Database.CommitTransactionAsync());

        Assert.Equal("", await NamesInAsync(next));
    }

    [Fact]
    public async Task A_migration_must_go_on_without_the_writes_of_a_commit_that_was_refused()
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        RaftStream leader = blogs.StreamOn(await blogs.LeaderAsync());

        await new RaftDataSource(Blogs.Name, blogs.Hosts[2]).MigrateAsync(async () =>
        {
            await leader.EnterReadOnlyModeAsync();
            await Assert.ThrowsAsync<DbUpdateException>(() => blogs.AddAsync(2, "refused"));
            await leader.LeaveReadOnlyModeAsync();
            Assert.Equal(1, (await blogs.AddAsync(2, "refused")).Id);
        });

        Assert.Equal("refused", await blogs.NamesAsync(3));
    }

    [Theory]
    [Trait("Tier", "Full")]
    [InlineData($"{AddBlog} SAVEPOINT open")]
    [InlineData("CREATE TABLE extra (a); INSERT INTO extra VALUES (1)")]
    [InlineData("CREATE TEMP TABLE Blogs AS SELECT 'temporary' AS Name, 1 AS Id")]
    [InlineData($"PRAGMA foreign_keys = OFF; {AddOrphan}")]
    [InlineData($"PRAGMA defer_foreign_keys = ON; {AddOrphan}")]
    [InlineData($"PRAGMA case_sensitive_like = ON; {AddBlog}")]
    [InlineData($"{AddBlog} PRAGMA query_only = ON")]
    [InlineData($"{AddBlog} ANALYZE")]
    [InlineData("PRAGMA user_version = 7")]
    public async Task The_next_transaction_must_notice_nothing_of_one_that_was_rolled_back(string sql)
    {
        const string Probe = """
            SELECT (SELECT count(*) FROM Blogs) || (SELECT count(*) FROM Posts) || (SELECT count(*) FROM sqlite_schema WHERE name = 'extra')
                || changes() || last_insert_rowid() || ('a' NOT LIKE 'A') || (SELECT user_version FROM pragma_user_version) AS Value
            """;
        await using Blogs blogs = await new Blogs().StartAsync();
        (BlogContext first, Task<BlogContext> waiting) = await BeginWithFollowerAsync(blogs, 2);
        await first.Database.ExecuteSqlRawAsync(sql);
        await first.DisposeAsync();

        await using BlogContext next = await waiting;
        Assert.Equal(["0000000"], await next.Database.SqlQueryRaw<string>(Probe).ToListAsync());
        await Assert.ThrowsAsync<SqliteException>(() => next.Database.ExecuteSqlRawAsync(AddOrphan));
        next.Add(new Blog { Name = "next" });
        await next.SaveChangesAsync();
        await next.Database.CommitTransactionAsync();

        Assert.Equal("next", await blogs.NamesAsync(3));
        await blogs.AssertEqualStatesAsync();
    }

    [Theory]
    [InlineData("ROLLBACK", 2, 2)]
    [InlineData("COMMIT", 2, 1)]
    [InlineData("COMMIT", 3, 1)]
    public async Task A_setting_of_a_full_text_index_must_reach_later_transactions_only_with_its_commit(string end, int node, int best)
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        await blogs.UseAsync(1, db => db.Database.ExecuteSqlRawAsync("""
            CREATE VIRTUAL TABLE docs USING fts5(title, body);
            INSERT INTO docs VALUES ('cat', 'x y z'), ('x', 'cat cat cat'), ('a', 'b'), ('c', 'd'), ('e', 'f')
            """));
        Assert.Equal(2, await BestMatchAsync());

        string preferTitles = $"BEGIN; INSERT INTO docs (docs, rank) VALUES ('rank', 'bm25(100.0, 1.0)'); {end}";
        await blogs.UseAsync(node, db => db.Database.ExecuteSqlRawAsync(preferTitles));
        Assert.Equal(best, await BestMatchAsync());

        await blogs.UseAsync(3, db => db.Database.ExecuteSqlRawAsync("INSERT INTO docs VALUES ('cat cat cat', 'cat cat cat cat')"));
        Assert.Equal(6, await BestMatchAsync());

        async Task<int> BestMatchAsync()
        {
            await using BlogContext db = await BeginAsync(blogs, 2);
            const string Search = "SELECT rowid AS Value FROM docs WHERE docs MATCH 'cat' ORDER BY rank";
            return (await db.Database.SqlQueryRaw<int>(Search).ToListAsync())[0];
        }
    }

    [Fact]
    public async Task The_reader_the_token_and_the_functions_of_an_ended_transaction_must_not_reach_the_next()
    {
        const string Long = $"{Blogs.Endless} SELECT count(*) AS Value FROM (SELECT i FROM n LIMIT 300000)";
        await using Blogs blogs = await new Blogs().StartAsync();
        await blogs.AddAsync(1, "old");
        using CancellationTokenSource aborted = new();
        (BlogContext first, Task<BlogContext> waiting) = await BeginWithFollowerAsync(blogs, 2, db => Shout(db, "!"));
        await using DbCommand command = first.Database.GetDbConnection().CreateCommand();
        command.CommandText = "SELECT lower(Name) FROM Blogs";
        await using DbDataReader forgotten = await command.ExecuteReaderAsync(aborted.Token);
        await first.Database.RollbackTransactionAsync();
        await aborted.CancelAsync();

        await using BlogContext next = await waiting;
        Shout(next, "?");
        Assert.Throws<InvalidOperationException>(() => forgotten.Read());
        Assert.Equal(300_000, await next.Database.SqlQueryRaw<int>(Long).SingleAsync());
        Assert.Equal("old?", await next.Database.SqlQueryRaw<string>("SELECT lower(Name) AS Value FROM Blogs").SingleAsync());
        Task<BlogContext> plain = BeginAsync(blogs, 2);
        await next.Database.CommitTransactionAsync();

        await using BlogContext last = await plain;
        Assert.Equal("old", await last.Database.SqlQueryRaw<string>("SELECT lower(Name) AS Value FROM Blogs").SingleAsync());

        static void Shout(BlogContext db, string mark) =>
            db.Database.GetDbConnection().CreateFunction("lower", (string text) => text + mark);
    }

    [Fact]
    public async Task An_orphan_that_an_earlier_transaction_has_mended_must_not_excuse_a_new_one()
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        const string Unchecked = $"PRAGMA foreign_keys = OFF; {AddOrphan}";
        await blogs.UseAsync(1, db => db.Database.ExecuteSqlRawAsync(Unchecked));
        (BlogContext first, Task<BlogContext> waiting) = await BeginWithFollowerAsync(blogs, 2);
        await first.Database.ExecuteSqlRawAsync("DELETE FROM Posts");
        await first.Database.CommitTransactionAsync();

        await using BlogContext next = await waiting;
        await next.Database.ExecuteSqlRawAsync(Unchecked);

        Assert.Equal(19, (await Assert.ThrowsAsync<SqliteException>(() => next.Database.CommitTransactionAsync())).SqliteErrorCode);
    }

    [Theory]
    [Trait("Tier", "Full")]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_WAL_must_restart_although_a_turn_or_a_migration_goes_on(bool isMigration)
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        await blogs.UseAsync(1, db => db.Database.ExecuteSqlRawAsync("CREATE TABLE large (bytes)"));
        long longest = 0;

        await (isMigration ? new RaftDataSource(Blogs.Name, blogs.Hosts[1]).MigrateAsync(FillAsync) : FillAsync());

        Assert.InRange(longest >> 20, 1, 40);

        Task FillAsync() => Task.WhenAll(Enumerable.Range(0, 4).Select(async _ =>
        {
            await using BlogContext db = blogs.On(1);
            for (int i = 0; i < 40; i++)
            {
                await db.Database.ExecuteSqlRawAsync("BEGIN; INSERT INTO large VALUES (zeroblob(500000)); COMMIT");
                string[] files = Directory.GetFiles(blogs.Hosts.Folder.Path, "*-wal", SearchOption.AllDirectories);
                longest = Math.Max(longest, files.Max(file => new FileInfo(file).Length));
            }
        }));
    }

    [Fact]
    [Trait("Tier", "Full")]
    public async Task A_migration_that_waits_between_its_writes_must_not_hold_up_a_purge()
    {
        await using Blogs blogs = await new Blogs().StartAsync();

        await new RaftDataSource(Blogs.Name, blogs.Hosts[1]).MigrateAsync(async () =>
        {
            await blogs.AddAsync(1, "seeded");
            TimeSpan purge = await Blogs.TimeAsync(() => blogs.ToolAsync(2, "purge", "--confirm", "purge deleted data"));
            Assert.InRange(purge.TotalSeconds, 0, 5);
        });
    }

    private static TimeSpan Milliseconds(int count) => TimeSpan.FromMilliseconds(count);

    /// <summary>Returns the visits of the first blog, after one more if it writes.</summary>
    private static async Task<int> VisitAsync(Blogs blogs, int node, bool writes, double seconds = 0, CancellationToken token = default)
    {
        await using BlogContext db = blogs.On(node);
        await using IDbContextTransaction transaction = await db.Database.BeginTransactionAsync(token);
        Blog counter = await db.Blogs.SingleAsync(b => b.Id == 1, token);
        await Blogs.WaitAsync(seconds);
        counter.Visits += writes ? 1 : 0;
        await db.SaveChangesAsync(token);
        await transaction.CommitAsync(token);
        return counter.Visits;
    }

    /// <summary>Each client runs one transaction after another. Returns how many they have committed.</summary>
    private static async Task<int> KeepBusyAsync(Blogs blogs, int node, int clients, CancellationToken stop)
    {
        int commits = 0;
        await Task.WhenAll(Enumerable.Range(0, clients).Select(async _ =>
        {
            while (!stop.IsCancellationRequested)
            {
                await VisitAsync(blogs, node, writes: true, seconds: 0.002, CancellationToken.None);
                commits++;
            }
        }));
        return commits;
    }

    private static async Task<BlogContext> BeginAsync(Blogs blogs, int node, Action<BlogContext>? prepare = null)
    {
        BlogContext db = blogs.On(node);
        prepare?.Invoke(db);
        await db.Database.BeginTransactionAsync();
        return db;
    }

    /// <summary>An open transaction, and one that waits behind it. They have passed one barrier, so the second needs no other.</summary>
    private static async Task<(BlogContext First, Task<BlogContext> Next)> BeginWithFollowerAsync(
        Blogs blogs, int node, Action<BlogContext>? prepare = null)
    {
        await blogs.NamesAsync(node);
        Task<BlogContext> first = BeginAsync(blogs, node, prepare), next = BeginAsync(blogs, node, prepare);
        return (await first, next);
    }

    private static async Task<string> NamesInAsync(Task<BlogContext> transaction)
    {
        await using BlogContext db = await transaction;
        return string.Join(' ', await db.Blogs.Select(b => b.Name).ToListAsync());
    }
}
