using System.Collections.Concurrent;
using Akka.Actor;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.EntityFrameworkCore;
using RaftActors.Hosting.Tests.Database;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.Hosting.Tests.OneCall;

/// <summary>Hosts of <c>AddRaftDatabase</c> in virtual time. Their start-up code adds a blog to each database that has none.</summary>
internal sealed class SeededBlogs : IAsyncDisposable
{
    public const string Main = "blogs";

    private readonly ConcurrentDictionary<int, Machine> _machines = new();

    public SeededBlogs(int founders = 3) => Hosts = new VirtualHosts(founders, AddServices, akka => akka.WithRaftStream<RaftDatabase>(Main))
    {
        Timeouts = HostCluster.ProductDefaults,
        CallsWithRaft = false,
        BeforeRun = SeedAsync,
    };

    public VirtualHosts Hosts { get; }

    public string[] Databases { get; set; } = [Main];

    public Action<IHostApplicationBuilder>? Services { get; set; }

    public Action<DbContextOptionsBuilder>? Options { get; init; }

    /// <summary>Gets the node whose start-up code has found a database empty, before it seeds.</summary>
    public Func<int, Task> OnEmpty { get; set; } = _ => Blogs.WaitAsync(1);

    /// <summary>Gets the node whose start-up code has done all else.</summary>
    public Func<int, Task> OnSeeded { get; set; } = _ => Task.CompletedTask;

    /// <summary>Also of a node whose host has not started yet.</summary>
    public Machine MachineOf(int node) => _machines[node];

    public Task StartAsync(int node) => Task.Run(() => Hosts.StartAsync(node)).WaitAsync(TimeSpan.FromMinutes(12));

    public BlogContext On(int node, string database = Main) => ContextIn(Hosts[node], database);

    public async Task<string[]> NamesAsync(int node, string database = Main)
    {
        await using BlogContext db = On(node, database);
        return await db.Blogs.OrderBy(blog => blog.Id).Select(blog => blog.Name).ToArrayAsync();
    }

    public async Task AddAsync(int node, string name)
    {
        await using BlogContext db = On(node);
        db.Add(new Blog { Name = name });
        await db.SaveChangesAsync();
    }

    public BlogContext ContextIn(IServiceProvider services, string database = Main)
    {
        DbContextOptionsBuilder<BlogContext> options = new();
        options.UseApplicationServiceProvider(services).UseRaft(database);
        Options?.Invoke(options);
        return new BlogContext(options.Options);
    }

    public ValueTask DisposeAsync() => Hosts.DisposeAsync();

    private void AddServices(IHostApplicationBuilder host)
    {
        Array.ForEach(Hosts.CallsWithRaft ? [] : Databases, name => host.Services.AddRaftDatabase(name));
        host.Services.AddHealthChecks();
        Services?.Invoke(host);
    }

    private async Task SeedAsync(int node, IServiceProvider services)
    {
        _machines[node] = Machine.Of(services.GetRequiredService<ActorSystem>());
        foreach (string database in Databases)
        {
            await using BlogContext db = ContextIn(services, database);
            await db.Database.EnsureCreatedAsync();
            if (!await db.Blogs.AnyAsync())
            {
                await OnEmpty(node);
                db.Add(new Blog { Name = $"seeded by {node}" });
                await db.SaveChangesAsync();
            }
        }

        await OnSeeded(node);
    }
}
