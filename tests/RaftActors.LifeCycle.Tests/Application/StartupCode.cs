using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.EntityFrameworkCore;

namespace RaftActors.LifeCycle.Tests.Application;

/// <summary>Code that uses a database of <c>AddRaftDatabase</c>, and that the host's start waits for.</summary>
internal sealed class StartupCode(Func<Task> run) : IHostedService
{
    public const string Database = "seeds";

    /// <summary>That database, and the two that the call adds.</summary>
    public const int Streams = 3;

    public static void AddTo(IServiceCollection services, Func<RaftDataSource, Task> run) => services
        .AddRaftDatabase(Database)
        .AddHostedService(provider => new StartupCode(() => run(new RaftDataSource(Database, provider))));

    public Task StartAsync(CancellationToken cancellationToken) => run();

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}
