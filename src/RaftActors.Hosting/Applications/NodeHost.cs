using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.Hosting.Testing;
using RaftActors.Internal.Members;
using static RaftActors.Hosting.Applications.Application;

namespace RaftActors.Hosting.Applications;

/// <summary>
/// Decorates the host of an application that has an actor system. It tells the code of the hosted services from that of <c>Program.cs</c>,
/// and stops the node after the host's own stop, so that <c>StoppedAsync</c> and <c>ApplicationStopped</c> can still write.
/// </summary>
internal sealed class NodeHost : IHost, IAsyncDisposable
{
    private readonly IHost _host;
    private readonly HostPhase _phase;
    private readonly CancellationToken _stopped;
    private readonly TestNode? _testNode;

    /// <summary>True once <see cref="StopAsync"/> has been called.</summary>
    private volatile bool _isStopping;

    /// <summary>The stop of Akka's hosted service, which runs once; null until the host has reached that service.</summary>
    private Lazy<Task>? _akkaStop;

    private NodeHost(IHost host, Application application)
    {
        _host = host;
        _phase = application.Phase;
        _stopped = host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopped;
        _testNode = host.Services.GetService<TestNode>();
    }

    public IServiceProvider Services => _host.Services;

    /// <inheritdoc cref="_isStopping"/>
    public bool IsStopping => _isStopping;

    /// <summary>Call it when all services are registered.</summary>
    public static void AddTo(IServiceCollection services, Application application)
    {
        if (services.Any(IsFor<AkkaConfigurationBuilder>)
            && services.LastOrDefault(IsFor<IHost>) is { ImplementationFactory: { } create } own)
        {
            services[services.IndexOf(own)] =
                ServiceDescriptor.Singleton<IHost>(provider => new NodeHost((IHost)create(provider), application));
        }
    }

    public async Task StartAsync(CancellationToken cancellationToken = default)
    {
        _phase.EnterHostedServices();
        await _host.StartAsync(cancellationToken).ConfigureAwait(false);
    }

    public async Task StopAsync(CancellationToken cancellationToken = default)
    {
        _isStopping = true;
        try
        {
            await _host.StopAsync(cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            await StopNodeAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Puts off the stop of Akka's hosted service until the host has stopped. False if the host is not being stopped.</summary>
    public bool TryStopLast(Func<Task> stop)
    {
        if (!_isStopping)
        {
            return false;
        }

        Interlocked.CompareExchange(ref _akkaStop, new(stop), null);
        return true;
    }

    public void Dispose() => _host.Dispose();

    public ValueTask DisposeAsync()
    {
        if (_host is IAsyncDisposable asynchronous)
        {
            return asynchronous.DisposeAsync();
        }

        _host.Dispose();
        return ValueTask.CompletedTask;
    }

    private async Task StopNodeAsync()
    {
        if (_akkaStop is not { } stop)
        {
            return;
        }

        // Run and the program may both stop the host. The call that comes second does not wait for the callbacks by itself.
        if (_stopped.IsCancellationRequested)
        {
            await _phase.Stopped.ConfigureAwait(false);
        }

        await stop.Value.ConfigureAwait(false);

        // The container disposes it too, but WebApplicationFactory does not always wait for that.
        _testNode?.Dispose();
    }
}
