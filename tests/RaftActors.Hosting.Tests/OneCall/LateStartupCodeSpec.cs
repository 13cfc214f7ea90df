using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.Hosting.Tests.Database;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.OneCall;

/// <summary>Start-up code that runs after its host has started. What <c>BeforeRun</c> starts or registers is code of the program.</summary>
[Collection(VirtualTime.Name)]
public sealed class LateStartupCodeSpec : IAsyncLifetime
{
    private readonly SeededBlogs _blogs = new();
    private readonly Task[] _programs = new Task[3];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _blogs.DisposeAsync();

    [Theory]
    [InlineData(0, 0)]
    [InlineData(0, 5)]
    [InlineData(30, 1)]
    public async Task Code_after_StartAsync_must_seed_once(int delay, int pause)
    {
        await RunAsync(async (node, db, started) =>
        {
            await started;
            await Blogs.WaitAsync(delay);
            await SeedAsync(node, db, pause);
        });

        Assert.Single(await _blogs.NamesAsync(1));
    }

    [Fact]
    public async Task Check_before_the_start_must_hold_for_an_insertion_right_after_it()
    {
        _blogs.Hosts.BeforeRun = async (node, services) =>
        {
            await using BlogContext db = _blogs.ContextIn(services);
            await db.Database.EnsureCreatedAsync();
            _programs[node - 1] = await db.Blogs.AnyAsync() ? Task.CompletedTask : AddLaterAsync(node, services);
        };

        await _blogs.Hosts.StartAllAsync();
        await Task.WhenAll(_programs);

        Assert.Single(await _blogs.NamesAsync(1));

        async Task AddLaterAsync(int node, IServiceProvider services)
        {
            await StartOf(services);
            await Blogs.WaitAsync(1);
            await using BlogContext db = _blogs.ContextIn(services);
            await AddAsync(db, $"seeded by {node}");
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Callback_of_ApplicationStarted_must_seed_once(bool isOfHostedService)
    {
        _blogs.Hosts.BeforeRun = (_, services) =>
            isOfHostedService ? Task.CompletedTask : new OnStarted(_blogs, services).StartAsync(default);
        if (isOfHostedService)
        {
            _blogs.Services = host => host.Services.AddHostedService(services => new OnStarted(_blogs, services));
        }

        await _blogs.Hosts.StartAllAsync();

        Assert.Single(await _blogs.NamesAsync(1));
    }

    [Fact]
    public async Task Code_that_pauses_for_too_long_must_fail_rather_than_seed_again()
    {
        int arrivals = 0;

        Exception failure = await Assert.ThrowsAnyAsync<Exception>(() => RunAsync(async (node, db, started) =>
        {
            await started;
            await db.Database.EnsureCreatedAsync();
            await SeedAsync(node, db, pause: Interlocked.Increment(ref arrivals) == 1 ? 30 : 0);
        }));

        Assert.Contains("Start the application again", failure.GetBaseException().Message, StringComparison.Ordinal);
        Assert.Single(await _blogs.NamesAsync(1));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(10)]
    public async Task Loop_in_the_program_must_never_fail_and_soon_run_on_all_nodes_at_once(int period)
    {
        TimeSpan[] lastRound = new TimeSpan[3];

        await RunAsync(async (node, db, started) =>
        {
            await started;
            await db.Database.EnsureCreatedAsync();
            for (int round = 0; round < 90 / period; round++)
            {
                lastRound[node - 1] = await Blogs.TimeAsync(async () => await AddAsync(db, $"{node}: {await db.Blogs.CountAsync()}"));
                await Blogs.WaitAsync(period);
            }
        });

        Assert.Equal(3 * 90 / period, (await _blogs.NamesAsync(1)).Length);
        Assert.All(lastRound, time => Assert.InRange(time.TotalSeconds, 0, 0.5));
    }

    [Fact]
    public async Task Background_services_must_not_wait_for_the_program_of_another_node()
    {
        TimeSpan[] waits = new TimeSpan[3];
        int next = -1;
        await _blogs.Hosts.StartAllAsync();
        await _blogs.Hosts.StopAllAsync();
        _blogs.Services = host => host.Services.AddHostedService(services => new Worker(async () =>
        {
            await StartOf(services);
            await Blogs.WaitAsync(2);
            await using BlogContext db = _blogs.ContextIn(services);
            waits[Interlocked.Increment(ref next)] = await Blogs.TimeAsync(() => AddAsync(db, $"{Guid.NewGuid()}"));
        }));

        await RunAsync(async (node, db, started) =>
        {
            await started;
            await SeedAsync(node, db, pause: 0);
        });

        Assert.Equal(4, (await _blogs.NamesAsync(1)).Length);
        Assert.All(waits, time => Assert.InRange(time.TotalSeconds, 0, 3));
    }

    private static Task StartOf(IServiceProvider services)
    {
        TaskCompletionSource started = new(TaskCreationOptions.RunContinuationsAsynchronously);
        services.GetRequiredService<IHostApplicationLifetime>().ApplicationStarted.Register(started.SetResult);
        return started.Task;
    }

    private static Task<int> AddAsync(BlogContext db, string name)
    {
        db.Add(new Blog { Name = name });
        return db.SaveChangesAsync();
    }

    private static async Task SeedAsync(int node, BlogContext db, int pause)
    {
        await db.Database.EnsureCreatedAsync();
        if (!await db.Blogs.AnyAsync())
        {
            await Blogs.WaitAsync(pause);
            await AddAsync(db, $"seeded by {node}");
        }
    }

    /// <summary>Starts all nodes, and waits for their programs. Each gets its node, a context, and the start of its host.</summary>
    private async Task RunAsync(Func<int, BlogContext, Task, Task> program)
    {
        _blogs.Hosts.BeforeRun = (node, services) =>
        {
            _programs[node - 1] = RunProgramAsync(node, services);
            return Task.CompletedTask;
        };
        await _blogs.Hosts.StartAllAsync();
        await Task.WhenAll(_programs).WaitAsync(TimeSpan.FromMinutes(5));

        async Task RunProgramAsync(int node, IServiceProvider services)
        {
            await using BlogContext db = _blogs.ContextIn(services);
            await program(node, db, StartOf(services));
        }
    }

    private sealed class OnStarted(SeededBlogs blogs, IServiceProvider services) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken)
        {
            services.GetRequiredService<IHostApplicationLifetime>().ApplicationStarted.Register(Seed);
            return Task.CompletedTask;
        }

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        private void Seed()
        {
            using BlogContext db = blogs.ContextIn(services);
            db.Database.EnsureCreated();
            if (!db.Blogs.Any())
            {
                Blogs.WaitAsync(3).GetAwaiter().GetResult();
                db.Add(new Blog { Name = $"{Guid.NewGuid()}" });
                db.SaveChanges();
            }
        }
    }

    private sealed class Worker(Func<Task> work) : BackgroundService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken) => work();
    }
}
