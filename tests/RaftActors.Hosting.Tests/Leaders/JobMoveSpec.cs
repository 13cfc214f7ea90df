using System.Collections.Concurrent;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.Hosting.Tests.Database;
using RaftActors.Hosting.Tests.OneCall;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Leaders;

/// <summary>A hosted service that takes an order from a database, works on it and marks it as shipped, while it moves.</summary>
[Collection(VirtualTime.Name)]
public sealed class JobMoveSpec : IAsyncLifetime
{
    private const string Other = "archive";

    private readonly SeededBlogs _blogs = new() { Databases = [SeededBlogs.Main, Other] };
    private readonly Shop _shop;

    public JobMoveSpec()
    {
        _shop = new Shop(_blogs);
        _blogs.Services = host => host.Services.AddSingleton(_shop).AddRaftHostedService<Shipping>(SeededBlogs.Main);
    }

    public Task InitializeAsync() => _blogs.Hosts.StartAllAsync();

    public async Task DisposeAsync() => await _blogs.DisposeAsync();

    [Theory]
    [InlineData("transfer")]
    [InlineData("stop")]
    [InlineData("signal")]
    [InlineData("remove")]
    public async Task Planned_move_must_ship_an_order_once_and_not_pause_writes(string move)
    {
        int first = await TakeOrderAsync("first");
        int other = (first % 3) + 1;
        RaftStream leader = _blogs.Hosts.System(first).GetRaftStream(SeededBlogs.Main);

        Task moved = move switch
        {
            "transfer" => leader.TransferLeadershipAsync(),
            "stop" => _blogs.Hosts.StopAsync(first),
            "signal" => SignalAsync(first),
            _ => leader.RemoveMemberAsync(leader.NodeId),
        };
        await Blogs.WaitAsync(0.5);
        Assert.InRange(await Blogs.TimeAsync(() => _blogs.AddAsync(other, "order second")), TimeSpan.Zero, TimeSpan.FromSeconds(0.5));
        await moved;
        await Blogs.WaitAsync(15);

        Assert.Equal(["order first", "order second"], _shop.Taken.Select(taken => taken.Order));
        Assert.NotEqual(first, _shop.Taken.Last().Node);
        Assert.Equal([$"shipped by {first}", $"shipped by {_shop.Taken.Last().Node}"], (await _blogs.NamesAsync(other))[1..]);
        Assert.Empty(_shop.Failures);
    }

    [Theory]
    [InlineData("save")]
    [InlineData("transaction")]
    [InlineData("sql")]
    [InlineData("other database")]
    public async Task Run_of_a_paused_node_must_not_write_after_it_was_replaced(string write)
    {
        _shop.Write = write;
        TaskCompletionSource resumed = new();
        _shop.Work = () => resumed.Task;
        int first = await TakeOrderAsync("first");
        _shop.Work = () => Task.CompletedTask;
        _shop.Write = "save";

        _blogs.MachineOf(first).IsFrozen = true;
        await Poll.UntilAsync(() => _shop.Taken.Count == 2);
        await Blogs.WaitAsync(1);

        // It writes before its node has heard anything of the new leader.
        resumed.SetResult();
        await Blogs.WaitAsync(0.1);
        _blogs.MachineOf(first).IsFrozen = false;
        await Poll.UntilAsync(() => !_shop.Failures.IsEmpty);

        int second = _shop.Taken.Last().Node;
        Assert.Contains("has been replaced", _shop.Failures.Single().ToString(), StringComparison.Ordinal);
        Assert.Equal($"shipped by {second}", (await _blogs.NamesAsync(first))[^1]);
        Assert.Single(await _blogs.NamesAsync(first, Other));
        await _blogs.AddAsync(first, "a request still writes");
    }

    [Fact]
    public async Task Run_that_ignores_its_token_must_be_replaced_after_the_shutdown_timeout()
    {
        TaskCompletionSource resumed = new();
        _shop.Work = () => resumed.Task;
        int first = await TakeOrderAsync("first");
        _shop.Work = () => Task.CompletedTask;

        await _blogs.Hosts.System(first).GetRaftStream(SeededBlogs.Main).TransferLeadershipAsync();
        await Blogs.WaitAsync(29);
        Assert.Single(_shop.Taken);
        await Blogs.WaitAsync(3);
        resumed.SetResult();
        await Poll.UntilAsync(() => !_shop.Failures.IsEmpty);

        Assert.NotEqual(first, _shop.Taken.Last().Node);
        Assert.Equal($"shipped by {_shop.Taken.Last().Node}", (await _blogs.NamesAsync(first))[^1]);
    }

    /// <summary>As after SIGTERM, leadership moves before the host stops its services.</summary>
    private Task SignalAsync(int node)
    {
        _blogs.Hosts[node].GetRequiredService<IHostApplicationLifetime>().StopApplication();
        return _blogs.Hosts.StopAsync(node);
    }

    /// <summary>Returns the node that is working on the new order.</summary>
    private async Task<int> TakeOrderAsync(string name)
    {
        await Blogs.WaitAsync(10);
        await _blogs.AddAsync(1, $"order {name}");
        await Poll.UntilAsync(() => !_shop.Taken.IsEmpty);
        return _shop.Taken.Single().Node;
    }

    private sealed class Shop(SeededBlogs blogs)
    {
        public SeededBlogs Blogs => blogs;

        public ConcurrentQueue<(int Node, string Order)> Taken { get; } = new();

        public ConcurrentQueue<Exception> Failures { get; } = new();

        public Func<Task> Work { get; set; } = () => Database.Blogs.WaitAsync(4);

        public string Write { get; set; } = "save";
    }

    private sealed class Shipping(Shop shop, IServiceProvider services, IConfiguration settings) : BackgroundService
    {
        private readonly int _node = settings.GetValue<int>("Raft:NodeId");

        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            while (true)
            {
                await using BlogContext db = shop.Blogs.ContextIn(services);
                IQueryable<Blog> open = db.Blogs.Where(blog => blog.Name.StartsWith("order")).OrderBy(blog => blog.Id);
                if (await open.FirstOrDefaultAsync(stoppingToken) is { } order)
                {
                    string write = shop.Write;
                    shop.Taken.Enqueue((_node, order.Name));
                    await shop.Work();
                    try
                    {
                        await MarkAsync(db, order, write);
                    }
                    catch (Exception e)
                    {
                        shop.Failures.Enqueue(e);
                    }
                }

                await Task.Delay(100, stoppingToken);
            }
        }

        private async Task MarkAsync(BlogContext db, Blog order, string write)
        {
            order.Name = $"shipped by {_node}";
            switch (write)
            {
                case "sql":
                    await db.Database.ExecuteSqlAsync($"UPDATE Blogs SET Name = {order.Name} WHERE Id = {order.Id}");
                    break;
                case "transaction":
                    await using (IDbContextTransaction transaction = await db.Database.BeginTransactionAsync())
                    {
                        await db.SaveChangesAsync();
                        await transaction.CommitAsync();
                    }

                    break;
                case "other database":
                    await using (BlogContext archive = shop.Blogs.ContextIn(services, Other))
                    {
                        archive.Add(new Blog { Name = order.Name });
                        await archive.SaveChangesAsync();
                    }

                    break;
                default:
                    await db.SaveChangesAsync();
                    break;
            }
        }
    }
}
