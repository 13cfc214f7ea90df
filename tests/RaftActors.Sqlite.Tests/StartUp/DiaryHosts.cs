using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.EntityFrameworkCore;
using RaftActors.Hosting;
using RaftActors.Tests.Shared;

namespace RaftActors.Sqlite.Tests.StartUp;

/// <summary>Hosts with a <see cref="Diary"/>, whose building and start the test controls step by step. All stop with this object.</summary>
internal sealed class DiaryHosts(int nodes = 1) : IAsyncDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly List<IHost> _hosts = [];

    public int[] Ports { get; init; } = [.. Enumerable.Range(1, nodes).Select(new InProcessCluster(nodes).Port)];

    public static HostApplicationBuilder NewBuilder() => Host.CreateEmptyApplicationBuilder(new());

    public static void Write(IServiceProvider services, string text)
    {
        using IServiceScope scope = services.CreateScope();
        scope.ServiceProvider.GetRequiredService<Diary>().Write(text);
    }

    public static string[] Read(IServiceProvider services)
    {
        using IServiceScope scope = services.CreateScope();
        return scope.ServiceProvider.GetRequiredService<Diary>().Read();
    }

    /// <summary>Makes the only calls that the guide asks for.</summary>
    public IServiceCollection AddTo(
        IServiceCollection services, int node = 1, Action<AkkaConfigurationBuilder>? more = null, string database = Diary.Name) => services
        .AddAkka("diary", akka =>
        {
            akka.AddHocon("akka { loggers = [], stdout-loglevel = OFF }", HoconAddMode.Prepend)
                .WithRaft(raft => Configure(raft, node)).WithRaftStream<RaftDatabase>(database);
            more?.Invoke(akka);
        })
        .AddDbContext<Diary>(options => options.UseRaft(database));

    public IHost Build(HostApplicationBuilder builder) => Keep(builder.Build());

    public T Keep<T>(T host)
        where T : IHost
    {
        lock (_hosts)
        {
            _hosts.Add(host);
        }

        return host;
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_hosts.Select(async host =>
        {
            if (host.Services.GetRequiredService<IHostApplicationLifetime>()
                is { ApplicationStarted.IsCancellationRequested: true, ApplicationStopped.IsCancellationRequested: false })
            {
                await host.StopAsync();
            }

            host.Dispose();
        }));
        _folder.Dispose();
    }

    private void Configure(RaftNodeOptions raft, int node)
    {
        raft.NodeId = (uint)node;
        raft.Nodes = Ports.Index().ToDictionary(port => $"{port.Index + 1}", port => $"127.0.0.1:{port.Item}");
        raft.DataPath = _folder.File($"{node}");
        raft.Hocon = "raft-actors.stream-defaults.stop-timeout = 500ms";
    }
}
