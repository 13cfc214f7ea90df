using System.Diagnostics;
using Microsoft.AspNetCore.Builder;
using RaftActors.LifeCycle.Tests.Model;
using static RaftActors.LifeCycle.Tests.Soak.SoakOptions;

namespace RaftActors.LifeCycle.Tests.Soak;

/// <summary>One soak, from the start of the nodes to the verdict. docs/internals/testing.md describes it.</summary>
internal sealed class SoakRun(SoakOptions options) : IDisposable
{
    private readonly SoakNodes _nodes = new(options.Service, options.Folder);
    private readonly Pages _pages = new();
    private readonly Traffic _traffic = new();
    private readonly Stopwatch _clock = new();

    /// <summary>True if the data was right and nothing keeps growing.</summary>
    public async Task<bool> RunAsync()
    {
        (TimeSpan duration, _, TimeSpan faultInterval, int seed, _, string folder) = options;
        Console.WriteLine($"Soak for {duration:c} with --seed={seed}. Node {SoakNodes.Steady} gets no fault. The results go to {folder}");
        using Sampler sampler = new(_nodes, _traffic, _clock, Path.Combine(folder, "samples.csv"));
        Faults faults = new(_nodes, _clock, new Random(seed), faultInterval);
        List<string> failures = [];
        await using WebApplication broker = await _pages.ListenAsync(_nodes.BrokerUrl);
        try
        {
            await LoadAsync(sampler, faults).WaitAsync(broker.Lifetime.ApplicationStopping);
            Console.WriteLine($"The data is right after {_traffic.Writes} writes and {faults.Injected.Count} faults.");
        }
        catch (OperationCanceledException) when (broker.Lifetime.ApplicationStopping.IsCancellationRequested)
        {
            failures.Add("the soak was interrupted");
        }
        catch (Exception e)
        {
            failures.Add($"at {_clock.Elapsed:hh\\:mm\\:ss}, {(e is ViolationException or TimeoutException ? e.Message : e)}");
        }

        Sample[] samples = sampler.Samples;
        await File.WriteAllTextAsync(Path.Combine(folder, "plot.svg"), SoakPlot.Draw(samples, faults.Injected));
        Trend[] trends = Trend.Of(samples);
        Console.WriteLine(trends.Length == 0
            ? $"Growth is not judged, because that takes {Trend.ShortestRun.TotalMinutes} minutes."
            : $"Medians of three equal periods after the warm-up:\n  {string.Join("\n  ", trends.AsEnumerable())}");
        failures.AddRange(trends.Where(trend => trend.KeepsGrowing).Select(trend => $"it keeps growing: {trend}"));
        Console.WriteLine(failures.Count == 0 ? "The soak has passed." : $"FAILED with --seed={seed}:\n  {string.Join("\n  ", failures)}");
        return failures.Count == 0;
    }

    public void Dispose() => _nodes.Dispose();

    private async Task LoadAsync(Sampler sampler, Faults faults)
    {
        await _nodes.FoundAsync();
        string[] tenants = [.. Enumerable.Range(1, Tenants).Select(tenant => $"books/tenant{tenant}")];
        await Task.WhenAll(tenants.Select(tenant => _nodes.CallAsync(HttpMethod.Put, $"/{tenant}")));
        Writer[] writers =
        [
            .. tenants.SelectMany(tenant => Enumerable.Range(0, WritersPerTenant).Select(_ => Writer(WriterKind.Tenant, $"/{tenant}"))),
            .. Enumerable.Range(1, Accounts).Select(account => Writer(WriterKind.Account, $"/accounts/account{account}")),
            Writer(WriterKind.Guests, "/books/guest"),
        ];

        _clock.Start();
        using CancellationTokenSource end = new();
        using CancellationTokenSource done = new();
        Task watching = Task.WhenAny(
            sampler.RunAsync(options.Duration, done.Token),
            new LiveQuery(_nodes, _pages, Reader.LastingQuery).RunAsync(done.Token),
            new LiveQuery(_nodes, _pages, Reader.MovingQuery).RunAsync(done.Token)).Unwrap();
        try
        {
            await AllAsync([.. writers.Select(writer => writer.RunAsync(end.Token)), EndAsync()]);
            await AllAsync([.. writers.Select(writer => writer.CheckEverywhereAsync())]);
        }
        finally
        {
            await end.CancelAsync();
            await done.CancelAsync();
        }

        Writer Writer(WriterKind kind, string path) => new(_nodes, _pages, _traffic, kind, path, options);

        // The writes outlast the last fault, because idle members rarely compare their states.
        async Task EndAsync()
        {
            Task time = Task.Delay(options.Duration);
            await faults.RunAsync(options.Duration);
            await time;
            await end.CancelAsync();
        }

        // Unlike Task.WhenAll, it ends with the first failure.
        async Task AllAsync(List<Task> tasks)
        {
            while (tasks.Count > 0)
            {
                Task ended = await Task.WhenAny([watching, .. tasks]);
                await ended;
                tasks.Remove(ended);
            }
        }
    }
}
