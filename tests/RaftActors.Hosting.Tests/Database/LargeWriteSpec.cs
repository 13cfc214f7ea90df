using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.EntityFrameworkCore;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Internal.Diagnostics.Resources;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Database;

/// <summary>Writes that exceed one entry. Most tests make entries small instead of writes large.</summary>
[Collection(VirtualTime.Name)]
public sealed class LargeWriteSpec
{
    private const string SmallEntries = "max-entry-size = 2KiB";

    // About 600 small entries.
    private const int Posts = 100;
    private static readonly string Page = new('p', 10_000);

    [Fact]
    public async Task Values_and_texts_beyond_the_default_entry_size_must_arrive_whole_and_not_count_as_steps()
    {
        await using VirtualHosts hosts = new(
            3,
            host => host.Services.AddDbContextFactory<BlogContext>(options => options.UseRaft(Blogs.Name)),
            akka => akka.WithRaftStream<FewSteps>(Blogs.Name))
        {
            Timeouts = HostCluster.ProductDefaults,
        };
        await hosts.StartAllAsync();
        await using BlogContext db = await hosts[1].GetRequiredService<IDbContextFactory<BlogContext>>().CreateDbContextAsync();
        await db.Database.EnsureCreatedAsync();
        await db.Database.ExecuteSqlRawAsync("CREATE TABLE files (content)");
        byte[] upload = new byte[5_000_000];
        new Random(1).NextBytes(upload);
        string text = string.Concat(Enumerable.Repeat("a雪😀", 600_000));
        string sql = string.Concat("INSERT INTO Posts (BlogId, Text) VALUES (1, '", text, "')");

        db.Add(new Blog { Name = "text", Posts = { new() { Text = text } } });
        Assert.Equal(2, await db.SaveChangesAsync());
        Assert.Equal(1, await db.Database.ExecuteSqlRawAsync(sql));
        Assert.Equal(1, await Task.Run(() => db.Database.ExecuteSql($"INSERT INTO files VALUES ({upload})")));

        foreach (int node in hosts.Founders)
        {
            await using BlogContext other = await hosts[node].GetRequiredService<IDbContextFactory<BlogContext>>().CreateDbContextAsync();
            Assert.Equal([text, text], await other.Posts.Select(post => post.Text).ToListAsync());
            byte[] stored = await other.Database.SqlQuery<byte[]>($"SELECT content AS Value FROM files").SingleAsync();
            Assert.True(upload.AsSpan().SequenceEqual(stored));
        }
    }

    [Fact]
    public async Task A_leaders_disk_must_not_count_as_slow_while_it_may_be_busy_with_a_large_write()
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        int leader = await blogs.LeaderAsync();
        await blogs.UseAsync(leader, db => db.Database.ExecuteSqlAsync($"CREATE TABLE files (content)"));
        await blogs.UseAsync(leader, db => db.Database.ExecuteSqlAsync($"INSERT INTO files VALUES ({new byte[30 << 20]})"));
        blogs.Hosts.MachineOf(leader).DiskDelay = TimeSpan.FromMilliseconds(200);

        await SaveAsync(times: 40);
        Assert.Equal(leader, await blogs.LeaderAsync());

        await SaveAsync(times: 100);
        Assert.NotEqual(leader, await blogs.LeaderAsync());

        async Task SaveAsync(int times)
        {
            for (int i = 0; i < times; i++)
            {
                await blogs.AddAsync(leader, $"{i} of {times}");
            }
        }
    }

    [Fact]
    public async Task An_import_must_get_the_keys_and_defaults_that_all_nodes_store()
    {
        await using Blogs blogs = await WithSmallEntries().StartAsync();
        await using BlogContext db = blogs.On(2);
        Blog[] added = [.. Enumerable.Range(0, 1000).Select(n => new Blog { Name = $"{n}", Posts = { new() { Text = $"{n}" } } })];
        db.AddRange(added);

        Assert.Equal(2000, await db.SaveChangesAsync());

        List<Blog> stored = await blogs.UseAsync(3, other => other.Blogs.Include(b => b.Posts).OrderBy(b => b.Id).ToListAsync());
        Assert.Equal(added.OrderBy(b => b.Id).Select(Describe), stored.Select(Describe));
        await AssertSettledAsync(blogs, posts: 1000);

        static string Describe(Blog blog) => $"{blog.Id} {blog.Luck} {blog.CreatedAt:O} {blog.Posts[0].Id} {blog.Posts[0].Text}";
    }

    [Fact]
    public async Task An_import_whose_last_row_fails_must_send_nothing()
    {
        await using Blogs blogs = await WithSmallEntries().StartAsync();
        await Blogs.WaitAsync(1);
        long entries = await blogs.EntriesAsync();
        await using BlogContext db = blogs.On(2);
        db.Add(LargeBlog());
        db.Add(new Post { BlogId = 99 });

        DbUpdateException failure = await Assert.ThrowsAsync<DbUpdateException>(() => db.SaveChangesAsync());

        Assert.Contains("FOREIGN KEY", failure.InnerException!.Message, StringComparison.Ordinal);
        Assert.Equal(entries, await blogs.EntriesAsync());
    }

    [Fact]
    public async Task A_transaction_of_many_saves_must_commit_what_it_has_not_rolled_back()
    {
        await using Blogs blogs = await WithSmallEntries().StartAsync();
        await using BlogContext db = blogs.On(2);
        await db.Database.BeginTransactionAsync();
        for (int i = 0; i < 3; i++)
        {
            db.Add(LargeBlog($"{i}"));
            await db.SaveChangesAsync();
        }

        await db.Database.CurrentTransaction!.CreateSavepointAsync("before");
        await db.Blogs.ExecuteDeleteAsync();
        await db.Database.CurrentTransaction.RollbackToSavepointAsync("before");
        Assert.Equal("", await blogs.NamesAsync(1));

        await db.Database.CommitTransactionAsync();

        await AssertSettledAsync(blogs, 3 * Posts);
    }

    [Fact]
    public async Task A_migration_and_each_save_of_its_seeding_may_be_large()
    {
        await using Blogs blogs = new()
        {
            Stream = stream => stream.Settings = SmallEntries,
            Services = host => host.Services.AddDbContextFactory<Seeded>(options => options.UseRaft(Blogs.Name).UseAsyncSeeding(
                async (seeded, _, token) =>
                {
                    await seeded.Database.ExecuteSqlAsync($"INSERT INTO Posts (Text) VALUES ({Page + Page})", token);
                    await seeded.Database.ExecuteSqlAsync($"INSERT INTO Posts (Text) VALUES ({Page})", token);
                })),
        };
        await blogs.Hosts.StartAllAsync();
        await using Seeded db = await blogs.Hosts[2].GetRequiredService<IDbContextFactory<Seeded>>().CreateDbContextAsync();

        await db.Database.MigrateAsync();

        await AssertSettledAsync(blogs, Posts + 2);
    }

    [Theory]
    [InlineData("the leader dies")]
    [InlineData("a member restarts")]
    [InlineData("a member loses its state")]
    [InlineData("the sender is cut off for a moment")]
    public async Task A_save_must_succeed_although_between_its_parts(string fault)
    {
        await using Blogs blogs = await WithSmallEntries(", snapshot-every-entries = 50, snapshot-reserved-entries = 0").StartAsync();
        int leader = await blogs.LeaderAsync();
        int sender = (leader % 3) + 1;
        int third = (sender % 3) + 1;
        Task save = await BeginSaveAsync(blogs, sender);
        Task waiter = blogs.AddAsync(fault == "the leader dies" ? third : leader, "waiter");

        switch (fault)
        {
            case "the leader dies":
                await blogs.KillAsync(leader);
                break;
            case "a member restarts":
                await blogs.KillAsync(third);
                await blogs.Hosts.StartAsync(third);
                break;
            case "a member loses its state":
                string folder = Path.GetDirectoryName(FileOf(blogs, third))!;
                await blogs.Hosts.StopAsync(third);
                Directory.Delete(folder, recursive: true);
                await blogs.Hosts.StartAsync(third);
                await Poll.UntilAsync(() => blogs.StreamOn(third).GetStatusAsync(), status => status.Health == StreamHealth.Healthy);
                break;
            default:
                blogs.Hosts.MachineOf(sender).IsPartitioned = true;
                await Blogs.WaitAsync(0.5);
                blogs.Hosts.MachineOf(sender).IsPartitioned = false;
                break;
        }

        Assert.False(save.IsCompleted);
        await Task.WhenAll(save, waiter);
        Assert.Equal("large waiter", await blogs.NamesAsync(third));
        await AssertSettledAsync(blogs, Posts);
    }

    [Theory]
    [InlineData("it is cancelled")]
    [InlineData("its node dies")]
    [InlineData("its node is cut off")]
    [InlineData("an operator changes the data")]
    public async Task A_save_must_leave_nothing_behind_if_between_its_parts(string fault)
    {
        await using Blogs blogs = await WithSmallEntries().StartAsync();
        await blogs.AddAsync(1, "before");
        int leader = await blogs.LeaderAsync();
        int sender = (leader % 3) + 1;
        using CancellationTokenSource stop = new();
        Task save = await BeginSaveAsync(blogs, sender, stop.Token);

        switch (fault)
        {
            case "it is cancelled":
                await stop.CancelAsync();
                await Assert.ThrowsAnyAsync<OperationCanceledException>(() => save);
                break;
            case "its node dies":
                await blogs.KillAsync(sender);
                break;
            case "its node is cut off":
                blogs.Hosts.MachineOf(sender).IsPartitioned = true;
                DbUpdateException failure = await Assert.ThrowsAsync<DbUpdateException>(() => save);
                Assert.True(Assert.IsType<ProposalFailedException>(failure.InnerException).IsCertainlyNotApplied);
                blogs.Hosts.MachineOf(sender).IsPartitioned = false;
                await blogs.Hosts.ReadyAsync();
                await blogs.UseAsync(sender, db => db.Blogs.ExecuteUpdateAsync(set => set.SetProperty(blog => blog.Visits, 1)));
                await Poll.UntilAsync(() => blogs.StreamOn(sender).GetStatusAsync(), status => status.Health == StreamHealth.Healthy);
                break;
            default:
                await blogs.ToolAsync(
                    leader, "sql", "--stream", Blogs.Name, "UPDATE Blogs SET Visits = 1", "--confirm", "change 1 row in blogs");
                Assert.Contains("rolled back", (await Assert.ThrowsAsync<DbUpdateException>(() => save)).Message, StringComparison.Ordinal);
                break;
        }

        await blogs.AddAsync(leader, "after");
        Assert.Equal("before after", await blogs.NamesAsync(leader));
        await AssertSettledAsync(blogs, posts: 0);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_restore_must_have_all_of_a_save_or_nothing(bool isBetweenParts)
    {
        using TemporaryFolder backups = new();
        await using Blogs blogs = await new Blogs
        {
            Stream = stream => stream.Settings = SmallEntries,
            Services = host => host.Configuration["Raft:BackupPath"] = backups.Path,
        }.StartAsync();
        await Blogs.WaitAsync(30);
        Task save = await BeginSaveAsync(blogs, (await blogs.LeaderAsync() % 3) + 1);
        await (isBetweenParts ? Task.CompletedTask : save);
        await Blogs.WaitAsync(2);
        string moment = Backup.BackedUpBank.Text(blogs.Hosts.System(1).Scheduler.Now);
        await save;
        await Blogs.WaitAsync(15);
        await blogs.Hosts.StopAllAsync();

        foreach (int node in blogs.Hosts.Founders)
        {
            blogs.Hosts.LoseDisk(node);
            Backup.BackedUpBank.Expect(await blogs.Hosts.RestoreAsync(node, "--from", backups.Path, "--until", moment), 0);
        }

        await blogs.StartAsync();
        await blogs.AddAsync(3, "after");
        await AssertSettledAsync(blogs, isBetweenParts ? 0 : Posts);
    }

    [Fact]
    public async Task A_purge_must_remove_the_parts_of_a_deleted_save_from_every_file()
    {
        const string Secret = "a secret to be erased";
        await using Blogs blogs = await WithSmallEntries().StartAsync();
        await blogs.AddAsync(1, Secret, posts: 500);
        await blogs.UseAsync(2, db => db.Blogs.ExecuteDeleteAsync());
        await blogs.AddAsync(3, "kept");

        await blogs.ToolAsync(1, "purge", "--confirm", "purge deleted data");

        await blogs.Hosts.StopAllAsync();
        Assert.Equal(3, ByteSearch.FilesWith(blogs.Hosts.Folder.Path, "kept").Length);
        Assert.Empty(ByteSearch.FilesWith(blogs.Hosts.Folder.Path, Secret));
    }

    [Fact]
    public async Task A_save_that_would_fill_the_disk_must_be_refused_before_its_first_part()
    {
        await using Blogs blogs = await WithSmallEntries().StartAsync();
        blogs.StreamOn(2).Link.Resources.States = new Volume("state", "data", floor: 1 << 20, _ => new(4 << 20, 1 << 30));
        long entries = await blogs.EntriesAsync();
        await using BlogContext db = blogs.On(2);
        db.Add(LargeBlog());

        DbUpdateException refused = await Assert.ThrowsAsync<DbUpdateException>(() => db.SaveChangesAsync());

        Assert.Contains("needs 5 MiB of disk space on each node", refused.Message, StringComparison.Ordinal);
        await AssertSettledAsync(blogs, posts: 0);
        Assert.InRange(await blogs.EntriesAsync() - entries, 0, 5);
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task A_save_of_256_MiB_must_outlast_its_leader_with_the_default_settings()
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        int leader = await blogs.LeaderAsync();
        await using BlogContext db = blogs.On((leader % 3) + 1);
        string text = new('t', 1 << 20);
        db.Add(new Blog()).Entity.Posts.AddRange(Enumerable.Range(0, 256).Select(_ => new Post { Text = text }));
        blogs.Hosts.MachineOf(leader).LinkDelay = TimeSpan.FromMilliseconds(20);
        Task save = Task.Run(() => db.SaveChangesAsync());
        await Poll.UntilAsync(blogs.EntriesAsync, entries => entries > 500);

        await blogs.KillAsync(leader);

        Assert.False(save.IsCompleted);
        await save;
        await AssertSettledAsync(blogs, posts: 256);
    }

    private static Blogs WithSmallEntries(string settings = "") => new() { Stream = stream => stream.Settings = SmallEntries + settings };

    private static Blog LargeBlog(string name = "large")
    {
        Blog blog = new() { Name = name };
        blog.Posts.AddRange(Enumerable.Range(0, Posts).Select(_ => new Post { Text = Page }));
        return blog;
    }

    /// <summary>Slows the link of a follower, and returns its running save once all nodes have stored some of the parts.</summary>
    private static async Task<Task> BeginSaveAsync(Blogs blogs, int node, CancellationToken token = default)
    {
        blogs.Hosts.MachineOf(node).LinkDelay = TimeSpan.FromMilliseconds(200);
        Task save = blogs.UseAsync(node, db =>
        {
            db.Add(LargeBlog());
            return db.SaveChangesAsync(token);
        });
        await Poll.UntilAsync(() => blogs.Hosts.Running.All(member => PartsOn(blogs, member) > 100));
        return save;
    }

    /// <summary>All nodes have that many posts and the same state, and none has kept a part.</summary>
    private static async Task AssertSettledAsync(Blogs blogs, int posts)
    {
        foreach (int node in blogs.Hosts.Running)
        {
            Assert.Equal(
                posts, await blogs.UseAsync(node, db => db.Database.SqlQuery<int>($"SELECT count(*) AS Value FROM Posts").SingleAsync()));
        }

        await blogs.AssertEqualStatesAsync();
        Assert.All(blogs.Hosts.Running, node => Assert.Equal(0, PartsOn(blogs, node)));
    }

    private static string FileOf(Blogs blogs, int node) => Directory.GetFiles(
        RaftStreams.Get(blogs.Hosts.System(node)).Environment.StateDirectory!, "state.db", SearchOption.AllDirectories).Single();

    private static long PartsOn(Blogs blogs, int node)
    {
        using SqliteConnection file = new($"Data Source={FileOf(blogs, node)};Mode=ReadOnly;Pooling=false");
        file.Open();
        using SqliteCommand count = new("SELECT count(*) FROM _raft WHERE key >= x'0e' AND key < x'0f'", file);
        return (long)count.ExecuteScalar()!;
    }

    private sealed class FewSteps : RaftDatabase
    {
        protected override long MaxCommandSteps => 1_000_000;
    }

    private sealed class Seeded(DbContextOptions<Seeded> options) : DbContext(options);

    [DbContext(typeof(Seeded))]
    [Migration("20270101000001_Fill")]
    private sealed class Fill : Migration
    {
        protected override void Up(MigrationBuilder migrationBuilder)
        {
            migrationBuilder.Sql("CREATE TABLE Posts (Id INTEGER PRIMARY KEY, Text TEXT);");
            migrationBuilder.Sql(string.Concat(Enumerable.Range(1, Posts).Select(id => $"INSERT INTO Posts VALUES ({id}, '{Page}');")));
        }
    }
}
