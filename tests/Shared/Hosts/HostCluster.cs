using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using Akka.Actor;
using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using RaftActors.Hosting;

namespace RaftActors.Tests.Shared;

/// <summary>An <see cref="InProcessCluster"/> of .NET hosts, configured through their section <c>Raft</c>.</summary>
/// <param name="founders">Nodes 1 to this number are listed everywhere. Higher ones join.</param>
/// <param name="services">Adds the application's services, before <c>AddAkka</c>.</param>
/// <param name="streams">Adds its streams.</param>
[SuppressMessage("Performance", "CA1852", Justification = "Only some of the projects that compile this file derive from it.")]
internal class HostCluster(int founders, Action<IHostApplicationBuilder>? services = null, Action<AkkaConfigurationBuilder>? streams = null)
    : InProcessCluster(founders)
{
    private readonly ConcurrentDictionary<int, (IHost Host, HttpClient Http)> _hosts = new();

    /// <summary>Makes every host a web application with these endpoints.</summary>
    public Action<WebApplication>? Endpoints { get; init; }

    /// <summary>False if the application's services add the node, as <c>AddRaftDatabase</c> does. It applies to later starts.</summary>
    public bool CallsWithRaft { get; set; } = true;

    /// <summary>A node's code between <c>Build</c> and <c>Run</c>.</summary>
    public Func<int, IServiceProvider, Task>? BeforeRun { get; set; }

    public IServiceProvider this[int node] => _hosts[node].Host.Services;

    /// <summary>A client of the node's <see cref="Endpoints"/>.</summary>
    public HttpClient Http(int node) => _hosts[node].Http;

    public Task StartAllAsync() => Task.WhenAll(Founders.Select(node => Task.Run(() => StartAsync(node))));

    public Task StartAsync(int node, bool join = false) => StartHostAsync(
        node,
        builder =>
        {
            builder.Configuration.AddInMemoryCollection(
            [
                new("Raft:NodeId", $"{node}"),
                new("Raft:DataPath", DataOf(node)),
                new("Raft:Join", $"{join || !Founders.Contains(node)}"),
                new("Raft:Hocon", Settings),
                new("RaftDashboard:AllowLocal", "true"),
                .. Founders.Union([node]).Select(n => new KeyValuePair<string, string?>($"Raft:Nodes:{n}", Address(n))),
            ]);
            services?.Invoke(builder);
        },
        (akka, configuration) =>
        {
            if (CallsWithRaft)
            {
                akka.WithRaft(configuration.GetSection("Raft"));
                streams?.Invoke(akka);
            }
        });

    /// <summary>Starts a host that the caller configures, such as a client. Only its log and its timeouts are given.</summary>
    public virtual async Task<IServiceProvider> StartHostAsync(
        int node, Action<IHostApplicationBuilder>? prepare, Action<AkkaConfigurationBuilder, IConfiguration> configure)
    {
        Func<int, IServiceProvider, Task>? beforeRun = BeforeRun;
        IHost host = Build(builder =>
        {
            builder.Logging.ClearProviders().AddProvider(new WarningLogger(line => Record(node, line)));
            prepare?.Invoke(builder);
            builder.Services.AddAkka(Name, akka =>
            {
                akka.AddHocon(Logging, HoconAddMode.Prepend);
                if (beforeRun is null)
                {
                    akka.WithActors((system, _) => Watch(node, system));
                }

                configure(akka, builder.Configuration);
                akka.AddHocon(Timeouts, HoconAddMode.Append);
            });
        });
        try
        {
            if (beforeRun is not null)
            {
                Watch(node, host.Services.GetRequiredService<ActorSystem>());
                await beforeRun(node, host.Services);
            }

            await host.StartAsync();
        }
        catch
        {
            host.Dispose();
            throw;
        }

        HttpClient http = host is WebApplication web ? ClientOf(web) : new();
        _hosts[node] = (host, http);
        Add(node, host.Services.GetRequiredService<ActorSystem>, async () =>
        {
            _hosts.TryRemove(node, out _);
            http.Dispose();
            await host.StopAsync();
            host.Dispose();
        });
        return host.Services;
    }

    protected virtual WebApplicationBuilder NewWebBuilder()
    {
        WebApplicationBuilder builder = WebApplication.CreateBuilder();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        return builder;
    }

    protected virtual HttpClient ClientOf(WebApplication app) => new() { BaseAddress = new Uri(app.Urls.First()) };

    private IHost Build(Action<IHostApplicationBuilder> configure)
    {
        if (Endpoints is null)
        {
            HostApplicationBuilder plain = Host.CreateEmptyApplicationBuilder(null);
            configure(plain);
            return plain.Build();
        }

        WebApplicationBuilder builder = NewWebBuilder();
        configure(builder);
        WebApplication app = builder.Build();
        Endpoints(app);
        return app;
    }

    /// <summary>Adds the host's own warnings and errors to those of its actor system.</summary>
    private sealed class WarningLogger(Action<Akka.Event.LogEvent> record, string category = "") : ILoggerProvider, ILogger
    {
        public ILogger CreateLogger(string categoryName) => new WarningLogger(record, categoryName);

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Warning;

        public void Log<TState>(LogLevel level, EventId id, TState state, Exception? cause, Func<TState, Exception?, string> format)
        {
            if (IsEnabled(level))
            {
                record(level == LogLevel.Warning
                    ? new Akka.Event.Warning(cause, category, typeof(IHost), format(state, cause))
                    : new Akka.Event.Error(cause, category, typeof(IHost), format(state, cause)));
            }
        }

        public void Dispose()
        {
        }
    }
}
