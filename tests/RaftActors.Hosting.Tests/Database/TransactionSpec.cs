using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Database;

[Collection(VirtualTime.Name)]
public sealed class TransactionSpec
{
    [Fact]
    public async Task A_transaction_must_see_its_own_writes_hide_them_and_commit_the_values_that_it_has_seen()
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        await blogs.AddAsync(1, "old");
        await using BlogContext db = blogs.On(2);
        await using IDbContextTransaction transaction = await db.Database.BeginTransactionAsync();
        Blog blog = db.Add(new Blog { Name = "new", Posts = { new() } }).Entity;
        await db.SaveChangesAsync();
        await transaction.CreateSavepointAsync("before");
        await db.Blogs.ExecuteDeleteAsync();
        Assert.Equal(0, await db.Posts.CountAsync());
        await transaction.RollbackToSavepointAsync("before");
        db.Add(new Blog { Name = "old" });
        await Assert.ThrowsAsync<DbUpdateException>(() => db.SaveChangesAsync());

        Assert.Equal((2, "old"), (await db.Blogs.CountAsync(b => b.CreatedAt < DateTime.Now.AddDays(1)), await blogs.NamesAsync(2)));
        await Blogs.WaitAsync(5);
        await transaction.CommitAsync();

        Blog read = await blogs.UseAsync(3, other => other.Blogs.Include(b => b.Posts).SingleAsync(b => b.Name == "new"));
        Assert.Equal((blog.Id, blog.CreatedAt, blog.Luck, 1), (read.Id, read.CreatedAt, read.Luck, read.Posts.Count));
        await blogs.AssertEqualStatesAsync();
    }

    [Fact]
    public async Task Transactions_and_plain_saves_on_all_nodes_must_all_succeed_without_a_retry_and_lose_no_update()
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        await blogs.AddAsync(1, "counter");

        TimeSpan took = await Blogs.TimeAsync(() => Task.WhenAll(Enumerable.Range(0, 60).Select(async n =>
        {
            await Blogs.WaitAsync(n * 0.003);
            await (n % 2 == 0 ? blogs.AddAsync((n % 3) + 1, $"plain {n}", posts: 1) : blogs.UseAsync((n % 3) + 1, async db =>
            {
                await using IDbContextTransaction transaction = await db.Database.BeginTransactionAsync();
                Blog counter = await db.Blogs.SingleAsync(b => b.Id == 1);
                await Blogs.WaitAsync(0.01);
                counter.Visits++;
                db.Add(new Blog { Name = $"in transaction {n}", Posts = { new() } });
                await db.SaveChangesAsync();
                await transaction.CommitAsync();
                return counter;
            }));
        })));

        Assert.Equal((30, 61), await blogs.UseAsync(2, async db => (await db.Blogs.SumAsync(b => b.Visits), await db.Blogs.CountAsync())));
        Assert.InRange(took.TotalSeconds, 0.3, 1);
        await blogs.AssertEqualStatesAsync();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_node_that_dies_in_a_transaction_must_leave_nothing_and_hold_up_others_for_seconds(bool isLeader)
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        int victim = isLeader ? await blogs.LeaderAsync() : (await blogs.LeaderAsync() % 3) + 1, other = (victim % 3) + 1;
        await using BlogContext db = await BeginAsync(blogs, victim, "lost");
        Task[] queued = [.. Enumerable.Range(0, 5).Select(n => BeginAsync(blogs, victim, $"queued {n}"))];
        await Blogs.WaitAsync(1);

        blogs.Hosts.MachineOf(victim).Kill();
        TimeSpan took = await Blogs.TimeAsync(() => blogs.AddAsync(other, "next"));

        Assert.InRange(took.TotalSeconds, 2, 5);
        Assert.Equal("next", await blogs.NamesAsync(other));
        await blogs.Hosts.StopAsync(victim);
        await Assert.ThrowsAnyAsync<Exception>(() => Task.WhenAll(queued));
    }

    [Fact]
    public async Task A_transaction_must_survive_the_death_of_the_leader_while_others_wait()
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        int leader = await blogs.LeaderAsync(), holder = (leader % 3) + 1, waiter = (holder % 3) + 1;
        await using BlogContext db = await BeginAsync(blogs, holder, "first");
        Task second = blogs.AddAsync(waiter, "second");

        blogs.Hosts.MachineOf(leader).IsFrozen = true;
        await Blogs.WaitAsync(8);
        await db.Database.CommitTransactionAsync();
        await second;

        Assert.Equal("first second", await blogs.NamesAsync(waiter));
        await blogs.KillAsync(leader);
    }

    [Fact]
    public async Task A_transaction_whose_node_was_cut_off_must_not_commit_over_what_others_have_written()
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        int holder = (await blogs.LeaderAsync() % 3) + 1, other = (holder % 3) + 1;
        await using BlogContext db = await BeginAsync(blogs, holder, "late");

        blogs.Hosts.MachineOf(holder).IsPartitioned = true;
        await blogs.AddAsync(other, "early");
        Task commit = db.Database.CommitTransactionAsync();
        blogs.Hosts.MachineOf(holder).IsPartitioned = false;

        Assert.Equal(5, (await Assert.ThrowsAsync<SqliteException>(() => commit)).SqliteErrorCode);
        Assert.Equal("early", await blogs.NamesAsync(holder));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task A_forgotten_transaction_must_be_named_by_health_and_be_the_only_one_that_fails(int waiter)
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        await using BlogContext db = await BeginAsync(blogs, 1, "forgotten");
        await Blogs.WaitAsync(60);
        long before = await blogs.EntriesAsync();
        await Blogs.WaitAsync(10);
        Assert.Equal(before, await blogs.EntriesAsync());
        Task<BlogContext> innocent = BeginAsync(blogs, waiter, "innocent");

        await Blogs.WaitAsync(12);
        Assert.Matches("a transaction of BlogContext", (await blogs.Hosts.ReadinessAsync(1)).Entries["raft-ready"].Description);
        await using BlogContext next = await innocent;
        await next.Database.CommitTransactionAsync();

        SqliteException ended = await Assert.ThrowsAsync<SqliteException>(() => db.Database.CommitTransactionAsync());
        Assert.Contains("Keep transactions short", ended.Message, StringComparison.Ordinal);
        Assert.True(blogs.Hosts.HasLogged("A transaction of BlogContext on the database blogs was rolled back"));
        Assert.Equal("innocent", await blogs.NamesAsync(3));
        await blogs.AssertEqualStatesAsync();
    }

    [Fact]
    public async Task A_writer_that_gives_up_must_leave_nothing_and_delay_nobody()
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        await using BlogContext holder = await BeginAsync(blogs, 1, "first");
        await using BlogContext impatient = blogs.On(2);
        impatient.Database.SetCommandTimeout(1);
        impatient.Add(new Blog { Name = "impatient" });
        using CancellationTokenSource stop = new(TimeSpan.FromSeconds(1));

        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => blogs.UseAsync(3, db => db.Database.BeginTransactionAsync(stop.Token)));
        DbUpdateException locked = await Assert.ThrowsAsync<DbUpdateException>(() => impatient.SaveChangesAsync());
        Task<BlogContext> next = BeginAsync(blogs, 3, "rolled back");
        await holder.Database.CommitTransactionAsync();

        Assert.Equal(5, Assert.IsType<SqliteException>(locked.InnerException).SqliteErrorCode);
        Assert.InRange((await Blogs.TimeAsync(async () => await (await next).DisposeAsync())).TotalSeconds, 0, 0.5);
        Assert.InRange((await Blogs.TimeAsync(() => blogs.AddAsync(2, "last"))).TotalSeconds, 0, 0.1);
        Assert.Equal("first last", await blogs.NamesAsync(1));
    }

    [Fact]
    public async Task Writers_that_wait_for_the_lock_must_be_refused_at_once_when_their_node_stops()
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        await using BlogContext holder = await BeginAsync(blogs, 1, "first");
        Task[] waiting = [blogs.AddAsync(2, "plain"), BeginAsync(blogs, 2, "second"), BeginAsync(blogs, 2, "third")];
        await Blogs.WaitAsync(1);

        await blogs.Hosts.StopAsync(2);
        await Blogs.WaitAsync(0.5);

        IEnumerable<Exception?> causes = waiting.Select(call => call.Exception?.InnerException?.GetBaseException());
        Assert.All(causes, cause => Assert.True(Assert.IsType<ProposalFailedException>(cause).IsCertainlyNotApplied));
    }

    [Fact]
    public async Task An_operators_change_must_end_an_open_transaction_that_has_not_seen_it()
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        await blogs.AddAsync(1, "old");
        await using BlogContext db = await BeginAsync(blogs, 2, "new");

        await blogs.ToolAsync(1, "sql", "--stream", Blogs.Name, "UPDATE Blogs SET Name = 'new'", "--confirm", "change 1 row in blogs");

        Assert.Equal(5, (await Assert.ThrowsAsync<SqliteException>(() => db.Database.CommitTransactionAsync())).SqliteErrorCode);
        Assert.Equal("new", await blogs.NamesAsync(3));
    }

    [Fact]
    public async Task The_lock_must_hold_on_a_member_that_restarts_or_gets_a_copy_of_the_state()
    {
        await using Blogs blogs = await new Blogs { Stream = stream => stream.Settings = "snapshot-reserved-entries = 0" }.StartAsync();
        int holder = await blogs.LeaderAsync(), other = (holder % 3) + 1;
        await using BlogContext db = await BeginAsync(blogs, holder, "first");
        await blogs.StreamOn(other).TakeSnapshotAsync();
        await blogs.Hosts.StopAsync(other);
        await blogs.Hosts.StartAsync(other);
        await blogs.ToolAsync((other % 3) + 1, "rebuild", "--stream", Blogs.Name);
        Task second = blogs.AddAsync(other, "second");

        await Blogs.WaitAsync(1);
        await db.Database.CommitTransactionAsync();
        await second;

        Assert.Equal("first second", await blogs.NamesAsync(other));
        await blogs.AssertEqualStatesAsync();
    }

    [Fact]
    public async Task In_read_only_mode_a_transaction_must_read_and_be_refused_only_if_it_writes()
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        await blogs.AddAsync(1, "old");
        await blogs.StreamOn(await blogs.LeaderAsync()).EnterReadOnlyModeAsync();
        await using BlogContext reader = blogs.On(2), writer = await BeginAsync(blogs, 2, "new");

        await reader.Database.BeginTransactionAsync();
        Assert.Equal(1, await reader.Blogs.CountAsync());
        await reader.Database.CommitTransactionAsync();

        Assert.True((await Assert.ThrowsAsync<ProposalFailedException>(
            () => writer.Database.CommitTransactionAsync())).IsCertainlyNotApplied);
        Assert.Equal("old", await blogs.NamesAsync(3));
    }

    /// <summary>Returns a context whose open transaction has saved a blog.</summary>
    private static async Task<BlogContext> BeginAsync(Blogs blogs, int node, string name)
    {
        BlogContext db = blogs.On(node);
        await db.Database.BeginTransactionAsync();
        db.Add(new Blog { Name = name });
        await db.SaveChangesAsync();
        return db;
    }
}
