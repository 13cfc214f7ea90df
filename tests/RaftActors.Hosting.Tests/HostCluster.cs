using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests;

/// <summary>Hosts in this process, each with its own port and data folder, and with short election timeouts.</summary>
/// <param name="founders">Nodes 1 to this number are listed everywhere. Higher ones join.</param>
/// <param name="services">Adds the application's services, before <c>AddAkka</c>.</param>
/// <param name="streams">Adds its streams.</param>
internal sealed class HostCluster(int founders, Action<HostApplicationBuilder> services, Action<AkkaConfigurationBuilder>? streams = null)
    : IAsyncDisposable, ILoggerProvider, ILogger
{
    public const string SystemName = "app";

    private const string Fast = """
        raft-actors.stream-defaults { election-timeout-min = 400ms, election-timeout-max = 800ms, quiesce-after = 1s }
        """;

    // A sole voter elects itself at once. Short timeouts would only make it fail its requests when a write takes 1.2 s.
    private const string Lone = "raft-actors.stream-defaults.quiesce-after = 1s";

    private readonly TemporaryFolder _data = new();
    private readonly ConcurrentDictionary<int, int> _ports = new();
    private readonly ConcurrentDictionary<int, IHost> _hosts = new();

    /// <summary>Warnings and errors of all nodes.</summary>
    public ConcurrentQueue<string> Warnings { get; } = new();

    public IEnumerable<int> Running => _hosts.Keys.Order();

    public IServiceProvider this[int node] => _hosts[node].Services;

    public string Address(int node) => $"127.0.0.1:{_ports.GetOrAdd(node, _ => FreePort.Next())}";

    public string DataOf(int node) => _data.File($"node{node}");

    public ActorSystem System(int node) => this[node].GetRequiredService<ActorSystem>();

    public Task StartAllAsync() => Task.WhenAll(Enumerable.Range(1, founders).Select(node => Task.Run(() => StartAsync(node))));

    public async Task StartAsync(int node, bool join = false)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Logging.AddProvider(this);
        builder.Configuration.AddInMemoryCollection(
        [
            new("Raft:NodeId", $"{node}"),
            new("Raft:DataPath", DataOf(node)),
            new("Raft:Join", $"{join || node > founders}"),
            new("Raft:Hocon", founders == 1 ? Lone : Fast),
            .. Enumerable.Range(1, founders).Union([node]).Select(n => new KeyValuePair<string, string?>($"Raft:Nodes:{n}", Address(n))),
        ]);
        services(builder);
        builder.Services.AddAkka(SystemName, akka =>
        {
            akka.WithRaft(builder.Configuration.GetSection("Raft")).ConfigureLoggers(l => l.ClearLoggers().AddLoggerFactory());
            streams?.Invoke(akka);
        });
        IHost host = _hosts[node] = builder.Build();
        await host.StartAsync();
    }

    public Task StopAsync(params int[] nodes) => Task.WhenAll(nodes.Select(async node =>
    {
        if (_hosts.TryRemove(node, out IHost? host))
        {
            await host.StopAsync();
            host.Dispose();
        }
    }));

    public Task LoggedAsync(string text) => Poll.UntilAsync(
        () => Task.FromResult(Warnings.ToArray()), lines => lines.Any(line => line.Contains(text, StringComparison.Ordinal)), what: text);

    public async ValueTask DisposeAsync()
    {
        await StopAsync([.. Running]);
        _data.Dispose();
    }

    void IDisposable.Dispose()
    {
    }

    ILogger ILoggerProvider.CreateLogger(string categoryName) => this;

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    bool ILogger.IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Warning;

    void ILogger.Log<TState>(LogLevel level, EventId id, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        if (level >= LogLevel.Warning)
        {
            Warnings.Enqueue($"{formatter(state, exception)} {exception?.Message}");
        }
    }
}
