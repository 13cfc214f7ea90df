using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using RaftActors.EntityFrameworkCore;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Hosting.Tests.Database;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.OneCall;

[Collection(VirtualTime.Name)]
public sealed class StartupLockSpec
{
    private static readonly int[] Nodes = [1, 2, 3];

    private readonly TaskCompletionSource<int> _first = new();
    private readonly TaskCompletionSource _resume = new();

    [Fact]
    public async Task Nodes_that_start_together_must_seed_each_database_once()
    {
        await using SeededBlogs blogs = new() { Databases = ["blogs", "identity"] };

        await blogs.Hosts.StartAllAsync();

        Assert.Equal(Assert.Single(await blogs.NamesAsync(1)), Assert.Single(await blogs.NamesAsync(2, "identity")));
        await blogs.Hosts.ReadyAsync();
    }

    [Fact]
    public async Task Old_calls_must_run_it_on_all_nodes_at_once_as_before()
    {
        await using SeededBlogs blogs = new() { OnEmpty = _ => Blogs.WaitAsync(5) };
        blogs.Hosts.CallsWithRaft = true;

        await blogs.Hosts.StartAllAsync();

        Assert.Equal(3, (await blogs.NamesAsync(1)).Length);
    }

    [Fact]
    public async Task Old_calls_must_get_the_lock_on_request()
    {
        await using SeededBlogs blogs = new() { OnEmpty = _ => Blogs.WaitAsync(5), Services = host => host.Services.AddRaftStartupLock() };
        blogs.Hosts.CallsWithRaft = true;

        await blogs.Hosts.StartAllAsync();

        Assert.Single(await blogs.NamesAsync(1));
    }

    [Fact]
    public async Task Node_that_dies_in_it_must_hold_the_others_for_seconds()
    {
        await using SeededBlogs blogs = new() { OnEmpty = StallFirst };
        (Task stalled, int[] others, Task othersStarted) = await StartAsync(blogs);

        blogs.MachineOf(await _first.Task).Kill();

        Assert.InRange((await Blogs.TimeAsync(() => othersStarted)).TotalSeconds, 0, 15);
        Assert.Single(await blogs.NamesAsync(others[0]));
        _resume.SetCanceled();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => stalled);
    }

    [Theory]
    [InlineData(false, 60, 70)]
    [InlineData(true, 2, 15)]
    public async Task Node_that_hangs_or_is_paused_must_lose_its_turn_and_not_seed_afterwards(bool isPaused, int atLeast, int atMost)
    {
        await using SeededBlogs blogs = new() { OnEmpty = StallFirst };
        (Task stalled, int[] others, Task othersStarted) = await StartAsync(blogs);
        int node = await _first.Task;

        blogs.MachineOf(node).IsFrozen = isPaused;
        Assert.InRange((await Blogs.TimeAsync(() => othersStarted)).TotalSeconds, atLeast, atMost);
        blogs.MachineOf(node).IsFrozen = false;
        _resume.SetResult();

        Assert.Contains("Start the application again", (await Assert.ThrowsAnyAsync<Exception>(() => stalled)).GetBaseException().Message);
        Assert.Single(await blogs.NamesAsync(others[0]));
        Assert.True(isPaused || blogs.Hosts.HasLogged("has not used a database for 60 s"));
    }

    [Fact]
    public async Task Seeding_of_EF_Core_that_hangs_must_not_hold_the_others_for_good()
    {
        await using SeededBlogs blogs = new() { Options = options => options.UseAsyncSeeding((_, _, _) => StallFirst(0)) };
        List<Task> starts = [.. Nodes.Select(blogs.StartAsync)];

        await Poll.UntilAsync(() => blogs.Hosts.Running.Count() == 2, TimeSpan.FromSeconds(100));

        Assert.Single(await blogs.NamesAsync(blogs.Hosts.Running.First()));
        _resume.SetCanceled();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.WhenAll(starts));
    }

    [Fact]
    public async Task Slow_code_must_keep_its_turn_while_nobody_waits_and_running_nodes_must_not_wait_for_it()
    {
        await using SeededBlogs blogs = new();
        await blogs.Hosts.StartAllAsync();
        await blogs.Hosts.StopAsync(3);
        blogs.OnSeeded = StallFirst;
        Task started = blogs.StartAsync(3);
        await _first.Task.WaitAsync(Poll.Limit);

        Assert.InRange((await Blogs.TimeAsync(() => blogs.AddAsync(1, "meanwhile"))).TotalSeconds, 0, 0.5);
        await using (BlogContext db = blogs.On(2))
        {
            Assert.InRange((await Blogs.TimeAsync(() => db.Database.EnsureCreatedAsync())).TotalSeconds, 0, 0.5);
        }

        await Blogs.WaitAsync(120);
        await blogs.Hosts.ReadyAsync();
        _resume.SetResult();
        await started;
        Assert.False(blogs.Hosts.HasLogged("has not used a database"));
    }

    [Fact]
    public async Task Code_that_never_ends_but_keeps_querying_must_lose_its_turn_after_ten_minutes()
    {
        await using SeededBlogs blogs = new(2);
        await blogs.Hosts.StartAllAsync();
        await blogs.Hosts.StopAllAsync();
        blogs.Hosts.BeforeRun = async (node, services) =>
        {
            await using BlogContext db = blogs.ContextIn(services);
            await db.Blogs.CountAsync();
            for (bool loops = _first.TrySetResult(node); loops && !_resume.Task.IsCompleted; await Blogs.WaitAsync(30))
            {
                await db.Blogs.CountAsync();
            }
        };
        Task[] starts = [blogs.StartAsync(1), blogs.StartAsync(2)];

        Assert.InRange((await Blogs.TimeAsync(() => Task.WhenAny(starts))).TotalMinutes, 10, 11);

        _resume.SetResult();
        await Task.WhenAll(starts);
    }

    [Fact]
    public async Task Node_that_waits_for_a_new_database_must_let_those_of_the_old_build_start()
    {
        await using SeededBlogs blogs = new();
        await blogs.Hosts.StartAllAsync();
        await blogs.Hosts.StopAsync(3);
        blogs.Databases = ["blogs", "second"];
        Task third = blogs.StartAsync(3);
        await Blogs.WaitAsync(5);

        blogs.Databases = ["blogs"];
        await blogs.Hosts.StopAsync(2);
        Assert.InRange((await Blogs.TimeAsync(() => blogs.StartAsync(2))).TotalSeconds, 0, 20);

        blogs.Databases = ["blogs", "second"];
        await blogs.Hosts.StopAsync(1, 2);
        await Task.WhenAll(blogs.StartAsync(1), blogs.StartAsync(2), third);
        Assert.Single(await blogs.NamesAsync(1, "second"));
    }

    [Fact]
    public async Task Rolling_deployment_must_move_from_the_old_calls_to_the_new_one_and_back()
    {
        await using SeededBlogs blogs = new() { OnEmpty = _ => Task.CompletedTask };
        blogs.Hosts.CallsWithRaft = true;
        await blogs.Hosts.StartAllAsync();
        int seeded = (await blogs.NamesAsync(1)).Length;

        foreach (bool usesOldCalls in (bool[])[false, true, false])
        {
            blogs.Hosts.CallsWithRaft = usesOldCalls;
            foreach (int node in Nodes)
            {
                await blogs.Hosts.StopAsync(node);
                Assert.InRange((await Blogs.TimeAsync(() => blogs.StartAsync(node))).TotalSeconds, 0, 30);
                await Poll.UntilAsync(() => blogs.Hosts.ReadinessAsync(node), ready => ready.Status != HealthStatus.Unhealthy);
                await blogs.AddAsync(node, $"{Guid.NewGuid()}");
            }
        }

        Assert.Equal(seeded + 9, (await blogs.NamesAsync(1)).Length);
        await blogs.Hosts.ReadyAsync();
    }

    private Task StallFirst(int node) => _first.TrySetResult(node) ? _resume.Task : Task.CompletedTask;

    private async Task<(Task Stalled, int[] Others, Task OthersStarted)> StartAsync(SeededBlogs blogs)
    {
        Dictionary<int, Task> starts = Nodes.ToDictionary(node => node, blogs.StartAsync);
        int first = await _first.Task.WaitAsync(Poll.Limit);
        int[] others = [.. Nodes.Where(node => node != first)];
        return (starts[first], others, Task.WhenAll(others.Select(node => starts[node])));
    }
}
