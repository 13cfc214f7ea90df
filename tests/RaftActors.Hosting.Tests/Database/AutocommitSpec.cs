using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.Hosting.Tests.Database;

/// <summary>The ways that a write outside of a transaction takes.</summary>
[Collection(VirtualTime.Name)]
public sealed class AutocommitSpec
{
    [Fact]
    public async Task Writes_of_all_kinds_on_all_nodes_must_lose_no_update()
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        await blogs.AddAsync(1, "counted");
        string[] conditions = ["Id = 1", "Id = 1 AND 0.5 || '' <> ''", "Name LIKE '%ted'"];

        int[] changed = await Task.WhenAll(Enumerable.Range(0, 27).Select(
            i => RunAsync(blogs, (i % 3) + 1, "UPDATE Blogs SET Visits = Visits + 1 WHERE " + conditions[i / 3 % 3])));

        Assert.All(changed, rows => Assert.Equal(1, rows));
        Assert.Equal(27, await blogs.UseAsync(2, db => db.Blogs.SumAsync(b => b.Visits)));
        await blogs.AssertEqualStatesAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_write_must_run_again_if_the_data_has_changed_since_its_trial(bool byOperator)
    {
        const string Change = "UPDATE Blogs SET Visits = 10";
        await using Blogs blogs = await new Blogs().StartAsync();
        await blogs.AddAsync(1, "a");
        await using BlogContext holder = blogs.On(1);
        await using IDbContextTransaction transaction = await holder.Database.BeginTransactionAsync();
        await holder.Database.ExecuteSqlRawAsync(Change);
        Task<int> waiting = RunAsync(blogs, 2, "UPDATE Blogs SET Visits = Visits + 1");
        await Blogs.WaitAsync(1);

        await (byOperator
            ? blogs.ToolAsync(3, "sql", "--stream", Blogs.Name, Change, "--confirm", "change 1 row in blogs")
            : transaction.CommitAsync());

        Assert.Equal(1, await waiting);
        Assert.Equal(11, await blogs.UseAsync(3, db => db.Blogs.SumAsync(b => b.Visits)));
    }

    [Fact]
    public async Task A_trial_that_fails_or_changes_nothing_must_need_no_entry()
    {
        await using Blogs blogs = await new Blogs().StartAsync();
        await blogs.AddAsync(1, "a");
        await blogs.AddAsync(1, "b");
        long before = await blogs.EntriesAsync();

        Assert.Equal(0, await RunAsync(blogs, 2, "DELETE FROM Blogs WHERE Visits > 0"));
        SqliteException duplicate = await Assert.ThrowsAsync<SqliteException>(() => RunAsync(blogs, 2, "UPDATE Blogs SET Name = 'c'"));

        Assert.Equal(19, duplicate.SqliteErrorCode);
        Assert.Equal(before, await blogs.EntriesAsync());
    }

    private static Task<int> RunAsync(Blogs blogs, int node, string sql) => blogs.UseAsync(node, db => db.Database.ExecuteSqlRawAsync(sql));
}
