using System.Data.Common;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Storage;
using RaftActors.EntityFrameworkCore;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.Hosting.Tests.Database;

[Collection(VirtualTime.Name)]
public sealed class SaveSpec
{
    [Fact]
    public async Task A_graph_must_be_one_entry_and_get_the_values_that_every_node_stores()
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        await blogs.AddAsync(1, "first", posts: 1);
        long before = await blogs.EntriesAsync();

        Blog saved = await blogs.AddAsync(2, "second", posts: 3);

        Assert.Equal(before + 1, await blogs.EntriesAsync());
        Assert.Equal([(2, 2), (3, 2), (4, 2)], saved.Posts.Select(post => (post.Id, post.BlogId)));
        foreach (int node in blogs.Hosts.Founders)
        {
            Blog read = await blogs.UseAsync(node, db => db.Blogs.Include(b => b.Posts).AsSplitQuery().SingleAsync(b => b.Id == 2));
            Assert.Equal((saved.Stamp, saved.CreatedAt, saved.Luck, 3), (read.Stamp, read.CreatedAt, read.Luck, read.Posts.Count));
            Assert.Equal(DateTimeKind.Unspecified, read.CreatedAt.Kind);
        }
    }

    [Fact]
    public async Task Keys_that_the_application_marks_as_temporary_and_types_with_two_tables_must_be_saved_as_usual()
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        await using BlogContext db = blogs.On(2);
        db.Add(new Blog { Id = -7, Name = "a" }).Property(b => b.Id).IsTemporary = true;
        db.Add(new Post { BlogId = -7 });
        await db.SaveChangesAsync();
        Video video = new() { Seconds = 9 };
        db.Add(new Blog { Name = "b", Posts = { video } });
        await db.SaveChangesAsync();

        Assert.Equal([1, 2], await blogs.UseAsync(3, other => other.Posts.OrderBy(p => p.Id).Select(p => p.BlogId).ToListAsync()));
        Assert.Equal((2, 9), (video.Id, await blogs.UseAsync(3, other => other.Set<Video>().SumAsync(v => v.Seconds))));
    }

    [Fact]
    public async Task A_constraint_or_a_stale_token_must_throw_as_usual_for_its_entry_and_leave_nothing()
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        Blog stale = await blogs.AddAsync(1, "taken");
        await using BlogContext db = blogs.On(2);
        Blog twin = new() { Name = "taken" };
        db.AddRange(new Blog { Name = "free" }, twin);

        DbUpdateException violated = await Assert.ThrowsAsync<DbUpdateException>(() => db.SaveChangesAsync());

        Assert.Same(twin, Assert.Single(violated.Entries).Entity);
        Assert.Equal(2067, Assert.IsType<SqliteException>(violated.InnerException).SqliteExtendedErrorCode);
        twin.Name = "other";
        await blogs.UseAsync(3, other => other.Blogs.ExecuteUpdateAsync(set => set.SetProperty(b => b.Stamp, Guid.NewGuid())));
        db.Attach(stale).Entity.Visits++;
        DbUpdateConcurrencyException conflict = await Assert.ThrowsAsync<DbUpdateConcurrencyException>(() => db.SaveChangesAsync());
        Assert.Same(stale, Assert.Single(conflict.Entries).Entity);
        Assert.Equal("taken", await blogs.NamesAsync(3));
        await conflict.Entries[0].ReloadAsync();
        await db.SaveChangesAsync();
        Assert.Equal("taken free other", await blogs.NamesAsync(3));
    }

    [Fact]
    public async Task An_interceptor_that_suppresses_a_conflict_must_be_asked_once_and_the_rest_be_saved()
    {
        Tolerant tolerant = new();
        await using Blogs blogs = await new Blogs { Options = options => options.AddInterceptors(tolerant) }.StartAsync();
        await using BlogContext db = blogs.On(2);
        db.RemoveRange(new Post { Id = 5 }, new Post { Id = 6 });
        db.Add(new Blog { Name = "kept" });

        await db.SaveChangesAsync();

        Assert.Equal((2, "kept"), (tolerant.Conflicts, await blogs.NamesAsync(1)));
    }

    [Fact]
    public async Task An_interceptor_that_changes_or_prevents_a_command_must_come_before_the_write()
    {
        await using Blogs blogs = await new Blogs { Options = options => options.AddInterceptors(new Censor()) }.StartAsync();

        await blogs.AddAsync(2, "darn", posts: 2);
        await Assert.ThrowsAsync<DbUpdateException>(() => blogs.AddAsync(2, "forbidden", posts: 2));

        Assert.Equal("d***", await blogs.NamesAsync(1));
    }

    [Fact]
    public async Task Bulk_changes_and_raw_SQL_must_work_in_their_blocking_forms_too()
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        await blogs.AddAsync(1, "a", posts: 4);
        using BlogContext db = blogs.On(2);

        Blocking();

        Assert.Equal("a b c", await blogs.NamesAsync(3));
        await blogs.AssertEqualStatesAsync();

        void Blocking()
        {
            db.Database.ExecuteSqlRaw("PRAGMA foreign_keys = ON; PRAGMA journal_mode = WAL; PRAGMA busy_timeout=5000;");
            Assert.Equal(2, db.Posts.Where(p => p.Id > 2).Select(p => p.Id).ToList().Count);
            Assert.Equal(1, db.Blogs.ExecuteUpdate(set => set.SetProperty(b => b.CreatedAt, b => DateTime.Now)));
            Assert.Equal(1, db.Database.ExecuteSql($"INSERT INTO Blogs (Name, Stamp, Visits) VALUES ({"b"}, {Guid.Empty}, 0)"));
            Assert.Equal([2], db.Database.SqlQuery<int>($"SELECT last_insert_rowid()").ToList());
            Assert.Equal(1, db.Database.ExecuteSqlRaw("SELECT 1; WITH old AS (SELECT 4) DELETE FROM Posts WHERE Id IN old"));
            Assert.Equal([3], db.Database.SqlQuery<int>($"DELETE FROM Posts WHERE Id = 3 RETURNING Id").ToList());
            Assert.Equal(1, db.Blogs.Where(b => b.Name == "b").ExecuteUpdate(set => set.SetProperty(b => b.Visits, b => b.Visits + 1)));
            db.Database.ExecuteSqlRaw("CREATE TABLE notes (text); INSERT INTO notes VALUES (hex(randomblob(8)))");
            Assert.Equal(1, Assert.Throws<SqliteException>(() => db.Database.ExecuteSqlRaw("DELETE FROM missing")).SqliteErrorCode);
            Assert.Throws<InvalidOperationException>(() => db.Database.ExecuteSqlRaw("DELETE FROM Posts WHERE Id = @absent"));
            Assert.Equal(1, db.Database.ExecuteSqlRaw("BEGIN; DELETE FROM notes; COMMIT"));
            db.Add(new Blog { Name = "c", Posts = { new() } });
            Assert.Equal(2, db.SaveChanges());
        }
    }

    [Fact]
    public async Task Saves_on_the_other_nodes_must_each_be_applied_once_when_the_leader_is_killed()
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        int leader = await blogs.LeaderAsync();
        int[] others = [.. blogs.Hosts.Founders.Except([leader])];
        Array.ForEach(others, node => blogs.Hosts.MachineOf(node).LinkDelay = TimeSpan.FromMilliseconds(7));
        Task<Blog[]> saves = Task.WhenAll(Enumerable.Range(0, 60).Select(async n =>
        {
            await Blogs.WaitAsync(n * 0.002);
            return await blogs.AddAsync(others[n % 2], $"blog {n}", posts: 2);
        }));

        await Blogs.WaitAsync(0.06);
        Assert.False(saves.IsCompleted);
        await blogs.KillAsync(leader);

        Assert.Equal(Enumerable.Range(1, 60), (await saves).Select(blog => blog.Id).Order());
        Assert.Equal(120, await blogs.UseAsync(others[0], db => db.Posts.CountAsync()));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public async Task An_unknown_outcome_must_have_its_own_exception_and_a_retry_must_not_save_twice(int posts)
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        int cutOff = await blogs.LeaderAsync() % 3 + 1;
        await blogs.AddAsync(cutOff, "before");
        await using BlogContext db = blogs.On(cutOff);
        db.Add(new Blog { Name = "unknown" }).Entity.Posts.AddRange(Enumerable.Range(0, posts).Select(_ => new Post()));
        Machine[] others = [.. blogs.Hosts.Founders.Except([cutOff]).Select(blogs.Hosts.MachineOf)];
        Array.ForEach(others, other => other.CutOffFrom.Add(blogs.Hosts.MachineOf(cutOff)));

        await Assert.ThrowsAsync<DbOutcomeUnknownException>(() => db.SaveChangesAsync());

        await Assert.ThrowsAsync<QueryFailedException>(() => blogs.NamesAsync(cutOff));
        Assert.False(await db.Database.CanConnectAsync());
        Array.ForEach(others, other => other.CutOffFrom.Clear());
        await blogs.Hosts.ReadyAsync();
        await Assert.ThrowsAsync<DbOutcomeUnknownException>(() => db.SaveChangesAsync());
        Assert.Equal("before unknown", await blogs.NamesAsync(cutOff));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_write_past_the_size_limit_must_be_refused_whole_with_the_remedy(bool inTransaction)
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        await using BlogContext db = blogs.On(2);
        await using IDbContextTransaction? transaction = inTransaction ? await db.Database.BeginTransactionAsync() : null;
        string text = new('a', 8 << 20);
        int updates = inTransaction ? 63 : 0;
        await (transaction?.CreateSavepointAsync("start") ?? Task.CompletedTask);
        for (int i = 0; i < updates; i++)
        {
            // Its value counts, although it finds no row.
            await db.Posts.ExecuteUpdateAsync(set => set.SetProperty(post => post.Text, text));
        }

        db.Add(new Blog()).Entity.Posts.AddRange(Enumerable.Range(0, 65 - updates).Select(_ => new Post { Text = text }));

        DbUpdateException refused = await Assert.ThrowsAsync<DbUpdateException>(() => db.SaveChangesAsync());

        Assert.Contains("may have 536870912. Nothing of it was saved. Save in smaller parts", refused.Message, StringComparison.Ordinal);
        Assert.True(Assert.IsType<ProposalFailedException>(refused.InnerException).IsCertainlyNotApplied);
        await (transaction?.RollbackToSavepointAsync("start") ?? Task.CompletedTask);
        await (transaction?.CommitAsync() ?? Task.CompletedTask);
        Assert.Equal("", await blogs.NamesAsync(1));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public async Task A_save_that_is_cancelled_after_it_was_sent_must_succeed(int posts)
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        int follower = (await blogs.LeaderAsync() % 3) + 1;
        await using BlogContext db = blogs.On(follower);
        await db.Blogs.CountAsync();
        blogs.Hosts.MachineOf(follower).LinkDelay = TimeSpan.FromMilliseconds(50);
        db.Add(new Blog { Name = "sent" }).Entity.Posts.AddRange(Enumerable.Range(0, posts).Select(_ => new Post()));
        using CancellationTokenSource stop = new(TimeSpan.FromMilliseconds(10));

        Assert.Equal((posts + 1, true), (await db.SaveChangesAsync(stop.Token), stop.IsCancellationRequested));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task A_save_whose_generated_values_cannot_be_read_must_not_look_unsaved(int rows)
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        await using BlogContext db = blogs.On(2);
        db.Add(new Blog { Id = int.MaxValue, Name = "last key" });
        await db.SaveChangesAsync();
        db.AddRange(Enumerable.Range(0, rows).Select(n => new Blog { Name = $"{n}" }));

        Assert.Matches("were saved", (await Assert.ThrowsAsync<DbOutcomeUnknownException>(() => db.SaveChangesAsync())).Message);

        await Assert.ThrowsAsync<DbOutcomeUnknownException>(() => db.SaveChangesAsync());
        Assert.Equal(rows + 1, await db.Blogs.CountAsync());
    }

    private sealed class Tolerant : SaveChangesInterceptor
    {
        public int Conflicts { get; private set; }

        public override ValueTask<InterceptionResult> ThrowingConcurrencyExceptionAsync(
            ConcurrencyExceptionEventData eventData, InterceptionResult result, CancellationToken cancellationToken = default)
        {
            Conflicts++;
            return new(InterceptionResult.Suppress());
        }
    }

    private sealed class Censor : DbCommandInterceptor
    {
        public override ValueTask<InterceptionResult<DbDataReader>> ReaderExecutingAsync(
            DbCommand command,
            CommandEventData eventData,
            InterceptionResult<DbDataReader> result,
            CancellationToken cancellationToken = default)
        {
            foreach (DbParameter parameter in command.Parameters)
            {
                parameter.Value = parameter.Value switch
                {
                    "darn" => "d***",
                    "forbidden 2" => throw new InvalidOperationException("Forbidden."),
                    var other => other,
                };
            }

            return new(result);
        }
    }
}
