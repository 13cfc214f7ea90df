using Akka.Actor;
using Akka.Event;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.Hosting.Catalog;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members.Node.Jobs;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Hosting.Leaders;

/// <summary>Offers a leader service as a <see cref="LeaderJob"/> while the host runs, and restarts it after an exception.</summary>
/// <remarks>It starts after all hosted services and stops before them, so the order of registration does not matter.</remarks>
internal sealed class LeaderServiceHost(
    ActorSystem system, IServiceScopeFactory scopes, HostOptions options, LeaderServiceKey key, CatalogLink? catalog)
    : IHostedLifecycleService, IDisposable
{
    private static readonly TimeSpan MinBackoff = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan SlowStop = TimeSpan.FromSeconds(10);

    /// <summary>How long a successor waits for a run of a host whose own stop has no time limit.</summary>
    private static readonly TimeSpan LongestStop = TimeSpan.FromMinutes(10);

    private readonly ILoggingAdapter _log = Logging.GetLogger(system, typeof(LeaderServiceHost));
    private readonly LeaderJob _job = LeaderJobs.Of(system).Declare(key.Name, key.JobName);

    public Task StartingAsync(CancellationToken cancellationToken)
    {
        if (key.Reader is { } reader)
        {
            catalog?.Readers.Add(reader);
        }

        return Task.CompletedTask;
    }

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken)
    {
        _job.Offer(RunAsync, options.ShutdownTimeout == Timeout.InfiniteTimeSpan ? LongestStop : options.ShutdownTimeout);
        if (RaftStreams.Get(system).All.FirstOrDefault(s => s.Definition.Name == key.Name) is not { } stream)
        {
            LeaderLogLines.NoSuchStream(_log, key.Service.Name, key.Name);
        }
        else if (catalog is not null)
        {
            stream.Link.Status.Work.Watch(new TenantCoverage(key.JobName, catalog, stream.Link.Status.Work.Jobs).WhyIncomplete);
        }

        return Task.CompletedTask;
    }

    public async Task StoppingAsync(CancellationToken cancellationToken) =>
        await _job.WithdrawAsync().WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public void Dispose() => _ = _job.WithdrawAsync();

    private async Task RunAsync(JobRun run)
    {
        LeaderContext leader = new(system, run.Stream, run.Term, catalog);
        ServiceProgress progress = new(key.Service.Name, run.Stream.Clock);
        Action stopWatching = run.Stream.Link.Status.Work.Watch(progress.WhyStuck);

        // Until it is cancelled, a reader is judged by its position.
        Task work = RepeatAsync(leader, key.Reader is null ? progress : null, run.Cancellation);
        await work.WaitAsync(run.Cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        progress.OnCancelled();
        await work.WaitAsync(SlowStop, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!work.IsCompleted)
        {
            LeaderLogLines.IgnoresCancellation(_log, key.Service.Name, leader, SlowStop);
            await work.ConfigureAwait(false);
        }

        stopWatching();
    }

    private async Task RepeatAsync(LeaderContext leader, ServiceProgress? progress, CancellationToken lost)
    {
        TimeSpan backoff = TimeSpan.Zero;
        while (!lost.IsCancellationRequested)
        {
            TimeSpan began = system.Scheduler.MonotonicClock;
            try
            {
                progress?.OnStarted();
                await Task.Run(() => RunOnceAsync(leader, lost), lost).ConfigureAwait(false);
                return;
            }
            catch (Exception e) when (e is OperationCanceledException or RaftActorsException && IsOver(leader, lost))
            {
                return;
            }
            catch (Exception e)
            {
                progress?.OnFailed(e);
                bool ranLong = system.Scheduler.MonotonicClock - began > MaxBackoff;
                backoff = ranLong || backoff == TimeSpan.Zero ? MinBackoff : Backoff.Doubled(backoff, MaxBackoff);
                LeaderLogLines.Failed(_log, e, key.Service.Name, leader, backoff);
            }

            await Task.Delay(backoff, lost).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    // A stream that is stopping refuses requests a moment before the token is cancelled.
    private static bool IsOver(LeaderContext leader, CancellationToken lost) =>
        lost.IsCancellationRequested || leader.Stream.Link.Gate.IsStopping;

    private async Task RunOnceAsync(LeaderContext leader, CancellationToken lost)
    {
        AsyncServiceScope scope = scopes.CreateAsyncScope();
        await using (scope.ConfigureAwait(false))
        {
            await scope.ServiceProvider.GetRequiredKeyedService<ILeaderService>(key).RunAsync(leader, lost).ConfigureAwait(false);
        }
    }
}
