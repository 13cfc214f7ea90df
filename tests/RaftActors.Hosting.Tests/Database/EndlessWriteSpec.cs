using System.Text.RegularExpressions;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.EntityFrameworkCore;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Protocol;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Database;

/// <summary>A write that never ends fails alone. SQL takes no virtual time, so these tests run in real time.</summary>
public sealed class EndlessWriteSpec
{
    private const string Count = $"({Blogs.Endless}SELECT count(*) FROM n)";
    private const string Update = $"UPDATE Blogs SET Visits = {Count} WHERE Id = 1";
    private const string Sentence = "This is quite an ordinary sentence that somebody has typed into the form of a blog!";

    [Fact]
    public async Task All_nodes_must_read_and_write_while_a_regular_expression_backtracks_and_an_update_never_ends()
    {
        await using HostCluster hosts = await StartAsync<Unlimited>(nodes: 3);
        await using BlogContext first = On(hosts, 1), second = On(hosts, 2);
        using CancellationTokenSource stop = new(TimeSpan.FromMinutes(2));
        Task endless = Task.Run(() => first.Database.ExecuteSqlRawAsync(Update, stop.Token));
        Task matching = Task.Run(() => second.Blogs.Where(b => Regex.IsMatch(b.Name, @"^(?!draft)(\w+\s?)*$"))
            .ExecuteUpdateAsync(set => set.SetProperty(b => b.Visits, -1)));

        int visits = 0;
        while (!matching.IsCompleted || visits < 6)
        {
            await using BlogContext db = On(hosts, (visits % 3) + 1);
            await db.Blogs.ExecuteUpdateAsync(set => set.SetProperty(b => b.Visits, b => b.Visits + 1));
            Assert.Equal(++visits, await db.Blogs.SumAsync(b => b.Visits));
        }

        Assert.Contains("regular expression took over 5 s", (await Assert.ThrowsAsync<SqliteException>(() => matching)).Message);
        Assert.False(endless.IsCompleted);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => endless);
        Assert.False(hosts.HasLogged("threw"));
    }

    [Fact]
    public async Task The_step_limit_must_end_a_write_before_the_log_wherever_its_SQL_comes_from()
    {
        await using HostCluster hosts = await StartAsync<Limited>(nodes: 1);
        await using BlogContext db = On(hosts, 1);

        await AssertInterruptedAsync(() => db.Database.ExecuteSqlRawAsync(Update));
        await using (IDbContextTransaction transaction = await db.Database.BeginTransactionAsync())
        {
            await AssertInterruptedAsync(() => db.Database.ExecuteSqlRawAsync(Update));
        }

        // This node has found the same insert to be portable before.
        await db.Database.ExecuteSqlRawAsync($"CREATE TRIGGER endless AFTER INSERT ON Blogs BEGIN SELECT {Count}; END");
        db.Add(new Blog { Name = "second" });
        await AssertInterruptedAsync(() => db.SaveChangesAsync());

        Assert.Equal([0], await db.Blogs.Select(b => b.Visits).ToListAsync());
        Assert.False(hosts.HasLogged("threw"));
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task A_long_write_that_has_finished_its_trial_must_keep_the_lock_while_others_wait()
    {
        await using HostCluster hosts = await StartAsync<Unlimited>(nodes: 1);
        await using BlogContext db = On(hosts, 1), other = On(hosts, 1);
        other.Database.SetCommandTimeout(0);
        const long Sample = 10_000_000;
        TimeSpan took = await Blogs.TimeAsync(() => CountToAsync(Sample));

        Task<int> slow = Task.Run(() => CountToAsync((long)(Sample * (TimeSpan.FromSeconds(30) / took))));
        while (!slow.IsCompleted)
        {
            await other.Database.ExecuteSqlRawAsync("UPDATE Blogs SET Visits = Visits + 1 WHERE Id = 1");
            await Task.WhenAny(slow, Task.Delay(200));
        }

        Assert.Equal(1, await slow);

        Task<int> CountToAsync(long last) => db.Database.ExecuteSqlAsync(
            $"WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT {last}) UPDATE Blogs SET Luck = (SELECT max(i) FROM n)");
    }

    private static async Task AssertInterruptedAsync(Func<Task> write)
    {
        var failure = Assert.IsType<ProposalFailedException>((await Assert.ThrowsAnyAsync<Exception>(write)).GetBaseException());
        Assert.Equal(RefusalCode.CommandFailed, Assert.IsType<ProposalRefused>(failure.Answer).Code);
        Assert.Contains("after 1000000 steps. If it is not endless, split the write", failure.Message);
    }

    private static async Task<HostCluster> StartAsync<TDatabase>(int nodes)
        where TDatabase : RaftDatabase
    {
        HostCluster hosts = new(
            nodes,
            host => host.Services.AddDbContextFactory<BlogContext>(options => options.UseRaft(Blogs.Name)),
            akka => akka.WithRaftStream<TDatabase>(Blogs.Name));
        await hosts.StartAllAsync();
        await using BlogContext db = On(hosts, 1);
        await db.Database.EnsureCreatedAsync();
        db.Add(new Blog { Name = Sentence });
        await db.SaveChangesAsync();
        return hosts;
    }

    private static BlogContext On(HostCluster hosts, int node) =>
        hosts[node].GetRequiredService<IDbContextFactory<BlogContext>>().CreateDbContext();

    private sealed class Limited : RaftDatabase
    {
        protected override long MaxCommandSteps => 1_000_000;
    }

    /// <summary>Only its caller ends the update, so all that has happened before that has happened beside it.</summary>
    private sealed class Unlimited : RaftDatabase
    {
        protected override long MaxCommandSteps => long.MaxValue;
    }
}
