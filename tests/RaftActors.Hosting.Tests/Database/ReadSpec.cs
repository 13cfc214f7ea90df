using System.Data.Common;
using Microsoft.EntityFrameworkCore;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Database;

[Collection(VirtualTime.Name)]
public sealed class ReadSpec
{
    [Fact]
    public async Task A_read_on_a_slow_follower_must_see_what_another_node_has_just_saved_and_write_nothing()
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        int leader = await blogs.LeaderAsync(), slow = (leader % 3) + 1;
        blogs.Hosts.MachineOf(slow).LinkDelay = TimeSpan.FromMilliseconds(100);
        await Blogs.WaitAsync(1);
        long before = await blogs.EntriesAsync();

        for (int count = 1; count <= 5; count++)
        {
            await blogs.AddAsync(leader, $"{count}");
            Assert.Equal(count, await blogs.UseAsync(slow, db => db.Blogs.CountAsync()));
        }

        Assert.Equal(before + 5, await blogs.EntriesAsync());
    }

    [Fact]
    public async Task An_endless_result_must_stream_beside_writes_until_it_is_cancelled()
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        await using BlogContext db = blogs.On(2);
        using CancellationTokenSource stop = new();
        await using IAsyncEnumerator<long> rows = db.Database
            .SqlQueryRaw<long>(Blogs.Endless + "SELECT i + (SELECT count(*) FROM Blogs) FROM n")
            .AsAsyncEnumerable().GetAsyncEnumerator(stop.Token);

        for (long expected = 1; expected <= 3; expected++)
        {
            Assert.True(await rows.MoveNextAsync());
            Assert.Equal(expected, rows.Current);
            db.Add(new Blog { Name = $"{expected}" });
            await db.SaveChangesAsync();
            Assert.Equal(expected, await db.Blogs.CountAsync());
        }

        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(async () => await rows.MoveNextAsync());
    }

    [Fact]
    public async Task The_token_of_an_inner_query_must_not_end_the_outer_one()
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        await using BlogContext db = blogs.On(2);
        long last = 0;

        await foreach (long row in db.Database.SqlQueryRaw<long>(Blogs.Endless + "SELECT i FROM n LIMIT 200000").AsAsyncEnumerable())
        {
            if ((last = row) == 1)
            {
                using CancellationTokenSource inner = new();
                await db.Blogs.CountAsync(inner.Token);
                await inner.CancelAsync();
            }
        }

        Assert.Equal(200_000, last);
    }

    [Fact]
    public async Task A_reader_must_fail_rather_than_end_early_when_its_node_stops()
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        await blogs.AddAsync(1, "a", posts: 3);
        await using BlogContext db = blogs.On(2);
        await using IAsyncEnumerator<Post> rows = db.Posts.AsAsyncEnumerable().GetAsyncEnumerator();
        Assert.True(await rows.MoveNextAsync());

        await blogs.Hosts.StopAsync(2);

        await Assert.ThrowsAsync<QueryFailedException>(async () => await rows.MoveNextAsync());
    }

    [Fact]
    public async Task A_pooled_connection_must_notice_a_new_column()
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        await using BlogContext db = blogs.On(2);
        await db.Database.OpenConnectionAsync();
        await using DbCommand command = db.Database.GetDbConnection().CreateCommand();
        command.CommandText = "SELECT * FROM Posts";
        await (await command.ExecuteReaderAsync()).DisposeAsync();

        await blogs.UseAsync(1, other => other.Database.ExecuteSqlRawAsync("ALTER TABLE Posts ADD Likes"));

        await using DbDataReader reader = await command.ExecuteReaderAsync();
        Assert.Equal(3, reader.GetOrdinal("Likes"));
    }
}
