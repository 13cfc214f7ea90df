using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace RaftActors.Hosting.Leaders;

/// <summary>
/// Runs an ordinary hosted service as a leader service: it starts when this node gets the job, and stops when the run is cancelled.
/// </summary>
internal sealed class HostedServiceRunner<TService>(IServiceProvider root) : ILeaderService
    where TService : class, IHostedService
{
    private readonly HostOptions _options = root.GetRequiredService<IOptions<HostOptions>>().Value;

    public async Task RunAsync(LeaderContext leader, CancellationToken cancellationToken)
    {
        // Other code may use a service that is registered too, such as one with a queue. That instance belongs to the container.
        TService? shared = root.GetService<TService>();
        TService service = shared ?? ActivatorUtilities.CreateInstance<TService>(root);
        try
        {
            await StartAsync(service, cancellationToken).ConfigureAwait(false);
            await WaitForEndAsync(service, cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            try
            {
                await StopAsync(service).ConfigureAwait(false);
            }
            finally
            {
                await DisposeAsync(shared is null ? service : null).ConfigureAwait(false);
            }
        }
    }

    private static async Task StartAsync(TService service, CancellationToken lost)
    {
        IHostedLifecycleService? phases = service as IHostedLifecycleService;
        await (phases?.StartingAsync(lost) ?? Task.CompletedTask).ConfigureAwait(false);
        await service.StartAsync(lost).ConfigureAwait(false);
        await (phases?.StartedAsync(lost) ?? Task.CompletedTask).ConfigureAwait(false);
    }

    /// <summary>Throws the failure of a background service, or the cancellation. A service may also work on timers of its own.</summary>
    private static async Task WaitForEndAsync(TService service, CancellationToken lost)
    {
        if (service is BackgroundService { ExecuteTask: { } work })
        {
            await work.WaitAsync(lost).ConfigureAwait(false);
        }

        await Task.Delay(Timeout.Infinite, lost).ConfigureAwait(false);
    }

    private static async Task DisposeAsync(TService? service)
    {
        if (service is IAsyncDisposable asynchronous)
        {
            await asynchronous.DisposeAsync().ConfigureAwait(false);
        }
        else
        {
            (service as IDisposable)?.Dispose();
        }
    }

    private async Task StopAsync(TService service)
    {
        using CancellationTokenSource limit = new(_options.ShutdownTimeout);
        IHostedLifecycleService? phases = service as IHostedLifecycleService;
        await (phases?.StoppingAsync(limit.Token) ?? Task.CompletedTask).ConfigureAwait(false);
        await service.StopAsync(limit.Token).ConfigureAwait(false);
        await (phases?.StoppedAsync(limit.Token) ?? Task.CompletedTask).ConfigureAwait(false);

        // StopAsync gives up at the limit. This node must not start a second run beside one that ignores its token.
        if (service is BackgroundService { ExecuteTask: { } work })
        {
            await work.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
