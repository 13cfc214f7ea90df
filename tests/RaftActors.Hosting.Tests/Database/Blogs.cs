using Microsoft.AspNetCore.Builder;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.EntityFrameworkCore;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Database;

/// <summary>Three hosts in virtual time with the database <c>blogs</c>, and the timeouts that users get.</summary>
internal sealed class Blogs : IAsyncDisposable
{
    public const string Name = "blogs";
    public const string Endless = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) ";

    public Blogs(Action<WebApplication>? endpoints = null) => Hosts = new VirtualHosts(
        3,
        host =>
        {
            Services?.Invoke(host);
            host.Services.AddDbContextFactory<BlogContext>(options => (Options ?? (_ => { }))(options.UseRaft(Name))).AddHealthChecks();
        },
        akka => akka.WithRaftStream<RaftDatabase>(Name, Stream))
    {
        Timeouts = HostCluster.ProductDefaults,
        Endpoints = endpoints,
    };

    public VirtualHosts Hosts { get; }

    public Action<DbContextOptionsBuilder>? Options { get; init; }

    public Action<RaftStreamOptions>? Stream { get; init; }

    public Action<IHostApplicationBuilder>? Services { get; init; }

    public static Task WaitAsync(double seconds) => Task.Delay(TimeSpan.FromSeconds(seconds));

    public static async Task<TimeSpan> TimeAsync(Func<Task> work)
    {
        long start = TimeProvider.System.GetTimestamp();
        await work();
        return TimeProvider.System.GetElapsedTime(start);
    }

    public BlogContext On(int node) => Hosts[node].GetRequiredService<IDbContextFactory<BlogContext>>().CreateDbContext();

    public RaftStream StreamOn(int node) => Hosts.System(node).GetRaftStream(Name);

    public async Task<Blogs> StartAsync()
    {
        await Hosts.StartAllAsync();
        await Hosts.ReadyAsync();
        await UseAsync(1, db => db.Database.EnsureCreatedAsync());
        return this;
    }

    public async Task<T> UseAsync<T>(int node, Func<BlogContext, Task<T>> work)
    {
        await using BlogContext db = On(node);
        return await work(db);
    }

    /// <summary>Saves a blog with so many posts.</summary>
    public Task<Blog> AddAsync(int node, string name, int posts = 0) => UseAsync(node, async db =>
    {
        Blog blog = db.Add(new Blog { Name = name }).Entity;
        blog.Posts.AddRange(Enumerable.Range(1, posts).Select(n => new Post { Text = $"{name} {n}" }));
        await db.SaveChangesAsync();
        return blog;
    });

    public async Task<string> NamesAsync(int node) =>
        string.Join(' ', await UseAsync(node, db => db.Blogs.OrderBy(b => b.Id).Select(b => b.Name).ToListAsync()));

    public async Task<int> LeaderAsync() => (int)(await StreamOn(Hosts.Running.First()).GetStatusAsync()).Leader.Value;

    public async Task<long> EntriesAsync() => (await StreamOn(await LeaderAsync()).GetStatusAsync()).CommitIndex.Value;

    public async Task KillAsync(int node)
    {
        Hosts.MachineOf(node).Kill();
        await Hosts.StopAsync(node);
    }

    /// <summary>Runs the tool against a node, and returns what it has said.</summary>
    public async Task<string> ToolAsync(int node, params string[] arguments)
    {
        (int Code, string Output) run = await Hosts.RunToolAsync([.. arguments, "--node", Hosts.Address(node), "--system", Hosts.Name]);
        Assert.True(run.Code == 0, run.Output);
        return run.Output;
    }

    public async Task AssertEqualStatesAsync()
    {
        await WaitAsync(1);
        StreamStatus[] all = await Task.WhenAll(Hosts.Running.Select(node => StreamOn(node).GetStatusAsync()));
        Assert.Single(all.Select(status => (status.AppliedIndex, status.StateHash)).Distinct());
        Assert.All(all, status => Assert.Equal(StreamHealth.Healthy, status.Health));
    }

    public ValueTask DisposeAsync() => Hosts.DisposeAsync();
}
