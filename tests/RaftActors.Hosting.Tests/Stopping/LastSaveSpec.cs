using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.Hosting.Tests.Database;
using RaftActors.Hosting.Tests.OneCall;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Stopping;

/// <summary>Saves while the host stops, each of which a plain file would store.</summary>
[Collection(VirtualTime.Name)]
public sealed class LastSaveSpec
{
    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    public async Task Save_in_every_step_of_a_stop_must_be_stored(bool callsWithRaft, bool stopsConcurrently)
    {
        await using SeededBlogs blogs = new() { OnEmpty = _ => Task.CompletedTask };
        blogs.Hosts.CallsWithRaft = callsWithRaft;
        await blogs.Hosts.StartAllAsync();
        await blogs.Hosts.StopAsync(3);
        string[] before = await blogs.NamesAsync(1);
        blogs.Services = host => host.Services
            .Configure<HostOptions>(options => options.ServicesStopConcurrently = stopsConcurrently)
            .AddHostedService(services => new EveryStep(step => SaveAsync(blogs, services, step)));
        blogs.Hosts.BeforeRun = (node, services) =>
        {
            // As with an async lambda, nobody waits for these tasks.
            IHostApplicationLifetime lifetime = services.GetRequiredService<IHostApplicationLifetime>();
            lifetime.ApplicationStopping.Register(() => _ = SaveAsync(blogs, services, "ApplicationStopping"));
            lifetime.ApplicationStopped.Register(() => _ = SaveAsync(blogs, services, "ApplicationStopped"));
            return Task.CompletedTask;
        };
        await blogs.StartAsync(3);

        await blogs.Hosts.StopAsync(3);

        Assert.Equal(
            ["ApplicationStopped", "ApplicationStopping", "StopAsync", "StoppedAsync", "StoppingAsync"],
            (await blogs.NamesAsync(1)).Except(before).Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task Save_must_be_stored_after_another_step_has_used_up_the_timeout()
    {
        await using SeededBlogs blogs = new();
        await blogs.Hosts.StartAllAsync();
        await blogs.Hosts.StopAsync(3);
        blogs.Services = host => host.Services.AddHostedService(services => new EveryStep(step => step switch
        {
            "StoppingAsync" => Task.Delay(new HostOptions().ShutdownTimeout + TimeSpan.FromSeconds(1)),
            "StoppedAsync" => SaveAsync(blogs, services, "late"),
            _ => Task.CompletedTask,
        }));
        await blogs.StartAsync(3);

        await blogs.Hosts.StopAsync(3);

        Assert.Contains("late", await blogs.NamesAsync(1));
    }

    [Fact]
    public async Task Save_in_a_callback_that_finds_no_majority_must_fail_the_process()
    {
        await using SeededBlogs blogs = new();
        await blogs.Hosts.StartAllAsync();
        await blogs.Hosts.StopAsync(3);
        blogs.Hosts.BeforeRun = (node, services) =>
        {
            services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopped
                .Register(() => _ = SaveAsync(blogs, services, "lost"));
            return Task.CompletedTask;
        };
        await blogs.StartAsync(3);
        await blogs.Hosts.StopAsync(1, 2);

        await blogs.Hosts.StopAsync(3);

        Assert.Equal(1, Environment.ExitCode);
        Environment.ExitCode = 0;
    }

    [Fact]
    public async Task Save_after_the_stop_must_throw()
    {
        await using SeededBlogs blogs = new(1);
        await blogs.Hosts.StartAllAsync();
        await using BlogContext db = blogs.On(1);
        await db.Blogs.CountAsync();

        await blogs.Hosts.StopAsync(1);

        db.Add(new Blog { Name = "too late" });
        Assert.IsType<ProposalFailedException>((await Assert.ThrowsAsync<DbUpdateException>(() => db.SaveChangesAsync())).InnerException);
    }

    private static async Task SaveAsync(SeededBlogs blogs, IServiceProvider services, string name)
    {
        await using BlogContext db = blogs.ContextIn(services);
        db.Add(new Blog { Name = name, Visits = await db.Blogs.CountAsync() });
        await db.SaveChangesAsync();
    }

    private sealed class EveryStep(Func<string, Task> save) : IHostedLifecycleService
    {
        public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StoppingAsync(CancellationToken cancellationToken) => save(nameof(StoppingAsync));

        public Task StopAsync(CancellationToken cancellationToken) => save(nameof(StopAsync));

        public Task StoppedAsync(CancellationToken cancellationToken) => save(nameof(StoppedAsync));
    }
}
