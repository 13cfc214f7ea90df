using System.Collections.Concurrent;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Hosting.Tests.Database;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.OneCall;

[Collection(VirtualTime.Name)]
public sealed class HostedServiceSpec : IAsyncLifetime
{
    private readonly SeededBlogs _blogs = new();
    private readonly Runs _runs = new();

    public Task InitializeAsync()
    {
        // The first registration is that of a library, which the application cannot remove.
        _blogs.Services = host => host.Services.AddSingleton(_runs).AddHostedService<Job>().AddRaftHostedService<Job>(SeededBlogs.Main);
        return Task.CompletedTask;
    }

    public async Task DisposeAsync() => await _blogs.DisposeAsync();

    [Fact]
    public async Task Service_must_run_on_one_node_and_move_when_that_stops_or_dies()
    {
        await _blogs.Hosts.StartAllAsync();
        await Blogs.WaitAsync(10);
        Job first = Assert.Single(_runs.All);

        await _blogs.Hosts.StopAsync(first.Node);
        Assert.True(first.IsDisposed);
        await _blogs.StartAsync(first.Node);
        await Blogs.WaitAsync(5);
        Job second = Assert.Single(_runs.Active);
        _blogs.MachineOf(second.Node).Kill();
        await Blogs.WaitAsync(5);

        Assert.NotEqual(second.Node, Assert.Single(_runs.Active).Node);
    }

    [Fact]
    public async Task Service_that_throws_must_be_started_again_and_leave_its_host_running()
    {
        _runs.Work = _ => throw new InvalidOperationException("The mail server is down.");
        await _blogs.Hosts.StartAllAsync();
        await Poll.UntilAsync(() => _runs.All.Count >= 3);

        _runs.Work = token => Task.Delay(Timeout.Infinite, token);
        await Blogs.WaitAsync(60);

        Assert.Single(_runs.Active);
        Assert.True(_blogs.Hosts.HasLogged("The mail server is down."));
        Assert.Equal(HealthStatus.Healthy, (await _blogs.Hosts.ReadinessAsync(_runs.Active[0].Node)).Status);
    }

    [Fact]
    public async Task Service_that_has_finished_must_not_be_started_again_by_the_same_leader()
    {
        _runs.Work = _ => Task.CompletedTask;
        await _blogs.Hosts.StartAllAsync();

        await Blogs.WaitAsync(60);

        Assert.Single(_runs.All);
    }

    [Fact]
    public async Task Leader_whose_start_hangs_must_not_keep_the_service_from_running()
    {
        TaskCompletionSource resume = new();
        await _blogs.Hosts.StartAllAsync();
        await _blogs.Hosts.StopAsync(1);
        _blogs.OnSeeded = _ => resume.Task;
        Task started = _blogs.StartAsync(1);
        await Blogs.WaitAsync(5);
        RaftStream other = _blogs.Hosts.System(2).GetRaftStream(SeededBlogs.Main);
        int leader = (int)(await other.GetStatusAsync()).Leader.Value;
        await _blogs.Hosts.System(leader == 1 ? 2 : leader).GetRaftStream(SeededBlogs.Main).TransferLeadershipAsync(new NodeId(1));
        await Blogs.WaitAsync(1);
        Assert.Empty(_runs.Active);

        await Blogs.WaitAsync(35);

        Assert.NotEqual(1, Assert.Single(_runs.Active).Node);
        resume.SetResult();
        await started;
    }

    private sealed class Runs
    {
        public ConcurrentQueue<Job> All { get; } = new();

        public Job[] Active => [.. All.Where(job => !job.IsDisposed)];

        public Func<CancellationToken, Task> Work { get; set; } = token => Task.Delay(Timeout.Infinite, token);
    }

    private sealed class Job(Runs runs, IConfiguration settings) : BackgroundService
    {
        public int Node { get; } = settings.GetValue<int>("Raft:NodeId");

        public bool IsDisposed { get; private set; }

        public override void Dispose()
        {
            IsDisposed = true;
            base.Dispose();
        }

        protected override Task ExecuteAsync(CancellationToken stoppingToken)
        {
            runs.All.Enqueue(this);
            return runs.Work(stoppingToken);
        }
    }
}
