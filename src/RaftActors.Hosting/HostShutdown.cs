using System.Diagnostics;
using Akka;
using Akka.Actor;
using Akka.DependencyInjection;
using Akka.Event;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using RaftActors.Configuration;
using RaftActors.Hosting.Health;
using RaftActors.Hosting.Logs;
using RaftActors.Hosting.Starting;
using RaftActors.Hosting.Testing;
using RaftActors.Internal.Client.Readers;
using RaftActors.Internal.Diagnostics;

namespace RaftActors.Hosting;

/// <summary>
/// Lets the .NET host decide the order of a stop: readiness fails and leaderships move when it is told to stop, then it stops Kestrel and
/// the other hosted services, and the actor system last: with <see cref="Applications.NodeHost"/>, even after <c>ApplicationStopped</c>.
/// </summary>
/// <remarks>
/// It is an extension of the actor system, not a hosted service, because <c>WithRaft</c> and <c>WithRaftClient</c> run when the container
/// has already been built.
/// </remarks>
internal sealed class HostShutdown : IExtension
{
    // Akka's own handler of SIGTERM would close remoting while requests are still open.
    private const string NoSignalHandler = "akka.coordinated-shutdown.run-by-clr-shutdown-hook = off";

    /// <summary>How long the steps of a stop still have their node after one of them has used up the host's timeout.</summary>
    private static readonly TimeSpan LastSteps = TimeSpan.FromSeconds(5);

    private readonly ActorSystem _system;
    private readonly IServiceProvider _services;
    private readonly HostOptions _options;
    private readonly Stopwatch _sinceStop = new();
    private bool _isOrdered;

    private HostShutdown(ActorSystem system)
    {
        _system = system;
        _services = ((ServiceProviderDependencyResolver)DependencyResolver.For(system).Resolver).ServiceProvider;
        IHostApplicationLifetime? lifetime = _services.GetService<IHostApplicationLifetime>();
        Stopping = lifetime?.ApplicationStopping ?? CancellationToken.None;
        Started = lifetime?.ApplicationStarted ?? CancellationToken.None;
        Start = new InterruptedStart(system, Stopping);
        _options = _services.GetService<IOptions<HostOptions>>()?.Value ?? new HostOptions();
        Stopping.Register(() => _ = StopAsync(_options.ShutdownTimeout));
    }

    /// <summary>The host has been told to stop. Streams still serve.</summary>
    public CancellationToken Stopping { get; }

    public CancellationToken Started { get; }

    public InterruptedStart Start { get; }

    // After its timeout, the host no longer waits for a service. Its timer cannot be read, and may have started before ours: with half
    // the time, a service that is only slow to stop is not reported as being in the wrong order.
    private bool IsStopOrdered => !_options.ServicesStopConcurrently
        && (_options.ShutdownTimeout == Timeout.InfiniteTimeSpan || _sinceStop.Elapsed < _options.ShutdownTimeout / 2);

    public static HostShutdown Of(ActorSystem system) => system.WithExtension<HostShutdown, Provider>();

    /// <summary>Also sends the log to the host. May be called more than once.</summary>
    public static AkkaConfigurationBuilder AddTo(AkkaConfigurationBuilder builder) =>
        HostLogger.AddTo(builder).AddHocon(NoSignalHandler, HoconAddMode.Append).WithActors((system, _) => Of(system).StopAkkaLast());

    /// <summary>
    /// The host stops its services in the reverse order of an array that the container has cached, and has no API to change that order.
    /// This runs while Akka starts, so the host has already passed the elements that move, and they still start as registered.
    /// Akka's own service is replaced with its decorator, which puts off the stop.
    /// </summary>
    private void StopAkkaLast()
    {
        if (Interlocked.Exchange(ref _isOrdered, true))
        {
            return;
        }

        IHostedService[] services = HostedServices();
        int akka = Array.FindIndex(services, service => service is AkkaHostedService or AkkaStart);
        if (akka < 0 || services[akka] is AkkaStart { StopsLast: true })
        {
            return;
        }

        if (ReferenceEquals(services, HostedServices()))
        {
            IHostedService last = services[akka] is AkkaHostedService own ? new AkkaStart(own, _services) : services[akka];
            IHostedService[] reordered = [last, .. services[..akka]];
            reordered.CopyTo(services, 0);
            CheckOrderOfStop(reordered[1..]);
        }
        else if (Array.FindAll(services[..akka], service => service is not TestHostScope) is [_, ..] tooLate)
        {
            HostLogLines.StopTooLate(Logging.GetLogger(_system, this), tooLate.Select(service => service.GetType().Name));
        }

        IHostedService[] HostedServices() => _services.GetServices<IHostedService>() is var all && all is IHostedService[] array
            ? array
            : [.. all];
    }

    /// <summary>For a host that does not follow the array. Only a background service shows whether it has been stopped.</summary>
    private void CheckOrderOfStop(IHostedService[] earlier)
    {
        CoordinatedShutdown shutdown = CoordinatedShutdown.Get(_system);
        shutdown.AddTask(CoordinatedShutdown.PhaseBeforeServiceUnbind, "raft-check-order-of-stop", () =>
        {
            if (Stopping.IsCancellationRequested && shutdown.ShutdownReason is CoordinatedShutdown.ClrExitReason && IsStopOrdered
                && Array.FindAll(earlier, service => service is BackgroundService { ExecuteTask.IsCompleted: false }) is [_, ..] running)
            {
                HostLogLines.StopTooLate(Logging.GetLogger(_system, this), running.Select(service => service.GetType().Name));
            }

            return Task.FromResult(Done.Instance);
        });
    }

    private async Task StopAsync(TimeSpan timeout)
    {
        _sinceStop.Start();

        // A process with only clients has no streams.
        if (_system.TryGetExtension(out RaftStreams streams))
        {
            streams.BeginShutdown();
        }

        WatchLimit.Of(_system).BeginShutdown(streams?.Settings.StreamDefaults.StopTimeout
            ?? _system.Settings.Config.WithFallback(RaftSettings.Reference()).GetTimeSpan("raft-actors.stream-defaults.stop-timeout"));

        // For a program that starts its host and then waits for the actor system, and so never stops the host.
        await _system.WhenTerminated.WaitAsync(timeout, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!_system.WhenTerminated.IsCompleted && _services.GetService<IHost>() is Applications.NodeHost { IsStopping: true })
        {
            await _system.WhenTerminated.WaitAsync(LastSteps, CancellationToken.None)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        if (!_system.WhenTerminated.IsCompleted)
        {
            await CoordinatedShutdown.Get(_system).Run(CoordinatedShutdown.ClrExitReason.Instance).ConfigureAwait(false);
        }
    }

    private sealed class Provider : ExtensionIdProvider<HostShutdown>
    {
        public override HostShutdown CreateExtension(ExtendedActorSystem system) => new(system);
    }
}
