using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Peers;
using RaftActors.Hosting;

namespace RaftActors.Bench.Catalog;

/// <summary>
/// A process of <see cref="CatalogBenchmark"/>, with a declared stream beside the catalog. It answers each line of
/// its input with a line of JSON, and ends with its input.
/// </summary>
internal sealed class BenchmarkNode(RaftCatalog<Deposit> catalog, int streams)
{
    public const string SystemName = "app";

    private readonly long[] _acknowledged = new long[streams];
    private readonly long[] _unknown = new long[streams];
    private readonly ConcurrentQueue<double> _latencies = new();
    private Task _load = Task.CompletedTask;
    private volatile bool _isLoading;
    private int _failures;
    private long _leaderChanges;

    public static async Task RunAsync(string[] args)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings { Args = args });
        builder.Logging.ClearProviders().SetMinimumLevel(LogLevel.Warning)
            .AddSimpleConsole(o => o.SingleLine = true).AddConsole(o => o.LogToStandardErrorThreshold = LogLevel.Trace);
        builder.Services.AddAkka(SystemName, akka => akka
            .ConfigureLoggers(loggers => loggers.ClearLoggers().AddLoggerFactory().LogLevel = Akka.Event.LogLevel.WarningLevel)
            .WithRaft(builder.Configuration.GetSection("Raft"))
            .WithActors((system, _) => LeaderChanges.Watch(system))
            .WithRaftStream<Account>("declared"));
        int streams = int.Parse(builder.Configuration["Streams"]!);
        builder.Services.AddRaftCatalog<Account, Deposit>("accounts");
        using IHost host = builder.Build();
        await host.StartAsync();
        BenchmarkNode node = new(host.Services.GetRequiredService<RaftCatalog<Deposit>>(), streams);
        while (await Task.Run(Console.ReadLine) is { } line)
        {
            Console.WriteLine("=" + JsonSerializer.Serialize(await node.AnswerAsync(line.Split(' '))));
        }

        await host.StopAsync();
    }

    private async Task<object> AnswerAsync(string[] words)
    {
        switch (words)
        {
            case ["list"]:
                IReadOnlyList<CatalogStream<Deposit>> all = await ListAsync();
                return all.SelectMany(s => s.Nodes).CountBy(node => node.Value).OrderBy(n => n.Key).ToDictionary();
            case ["create"]:
                return await EachAsync(async n => (await catalog.CreateAsync($"a{n}")).Id.Value);
            case ["read"]:
                return await EachAsync(async n => await (await catalog.FindAsync($"a{n}"))!.QueryAsync(new Balance()));
            case ["load", var clients, .. var rest]:
                int pause = rest is [var milliseconds] ? int.Parse(milliseconds) : 0;
                _isLoading = true;
                _load = Task.WhenAll(Enumerable.Range(0, int.Parse(clients)).Select(_ => Task.Run(() => WriteAsync(pause))));
                return true;
            case ["phase"]:
                double[] latencies = [.. Enumerable.Range(0, _latencies.Count).Select(_ => _latencies.TryDequeue(out double ms) ? ms : 0)];
                long before = Interlocked.Exchange(ref _leaderChanges, LeaderChanges.Count);
                return new Phase(latencies, Interlocked.Exchange(ref _failures, 0), _leaderChanges - before);
            default:
                _isLoading = false;
                await _load;
                return new Writes(_acknowledged, _unknown);
        }
    }

    // The first call after a start, which can take longer than the catalog's calls wait. The benchmark has the time limit.
    private async Task<IReadOnlyList<CatalogStream<Deposit>>> ListAsync()
    {
        while (true)
        {
            try
            {
                return await catalog.ListAsync();
            }
            catch (TimeoutException e)
            {
                await Console.Error.WriteLineAsync(e.Message);
            }
        }
    }

    private async Task<long[]> EachAsync(Func<int, Task<long>> call)
    {
        long[] results = new long[streams];
        ParallelOptions options = new() { MaxDegreeOfParallelism = 32 };
        await Parallel.ForAsync(0, streams, options, async (n, _) => results[n] = await call(n));
        return results;
    }

    private async Task WriteAsync(int pauseMilliseconds)
    {
        for (; _isLoading; await Task.Delay(pauseMilliseconds))
        {
            int n = Random.Shared.Next(streams);
            long began = Stopwatch.GetTimestamp();
            try
            {
                await (await catalog.FindAsync($"a{n}"))!.ProposeAsync(new Deposit(1));
                Interlocked.Increment(ref _acknowledged[n]);
                _latencies.Enqueue(Stopwatch.GetElapsedTime(began).TotalMilliseconds);
            }
            catch (ProposalFailedException e)
            {
                Interlocked.Increment(ref _failures);
                Interlocked.Add(ref _unknown[n], e.IsCertainlyNotApplied ? 0 : 1);
            }
            catch (TimeoutException)
            {
                // The stream could not be found in time, so nothing was sent.
                Interlocked.Increment(ref _failures);
            }
        }
    }

    internal sealed record Phase(double[] Latencies, int Failures, long LeaderChanges);

    internal sealed record Writes(long[] Acknowledged, long[] Unknown);
}
