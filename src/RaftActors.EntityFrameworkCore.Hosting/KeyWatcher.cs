using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.AspNetCore.DataProtection.KeyManagement.Internal;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace RaftActors.EntityFrameworkCore.Hosting;

/// <summary>Keeps the <see cref="SharedKeyRing"/> up to date while the host runs, if the application uses one.</summary>
internal sealed class KeyWatcher(IServiceProvider services, ReplicatedKeyStore store) : BackgroundService
{
    // While nothing changes, a check only compares numbers in memory.
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);

    private SharedKeyRing? _ring;

    public override Task StartAsync(CancellationToken cancellationToken)
    {
        _ring = services.GetService<IKeyManager>() is null ? null : services.GetService<IKeyRingProvider>() as SharedKeyRing;
        if (_ring is null)
        {
            return Task.CompletedTask;
        }

        // ASP.NET Core's own service would only log a wrong setting, and start all the same.
        store.CheckSettings();
        return base.StartAsync(cancellationToken);
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using PeriodicTimer timer = new(Interval);
        try
        {
            while (await timer.WaitForNextTickAsync(stoppingToken).ConfigureAwait(false))
            {
                // ASP.NET Core reads the keys synchronously. That is quick once a barrier has shown that the database answers.
                if (_ring!.IsBehind && await store.CatchUpAsync().ConfigureAwait(false))
                {
                    _ring.Refresh();
                }
            }
        }
        catch (OperationCanceledException) when (stoppingToken.IsCancellationRequested)
        {
            // The host would log this as a failure if it is disposed without having stopped.
        }
    }
}
