using RaftActors.Tests.Shared;
using Xunit.Sdk;

namespace RaftActors.Hosting.Tests;

/// <summary>
/// Tests of <see cref="VirtualHosts"/>. They run on the <see cref="EventLoop"/> and must not block it, and <see cref="Poll"/> goes by its
/// clock. No other test runs meanwhile, because that clock waits for the whole thread pool.
/// </summary>
[CollectionDefinition(Name, DisableParallelization = true)]
public sealed class VirtualTime : ITestCollectionHost
{
    public const string Name = "virtual time";

    public Task<RunSummary> RunAsync(Func<Task<RunSummary>> tests) => Task.Factory.StartNew(
        () =>
        {
            Poll.Time = EventLoop.Current;
            return EventLoop.Current.Run(tests);
        },
        CancellationToken.None,
        TaskCreationOptions.LongRunning,
        TaskScheduler.Default);
}
