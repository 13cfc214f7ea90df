using System.Runtime.ExceptionServices;
using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.Hosting.Applications;

namespace RaftActors.Hosting.Starting;

/// <summary>
/// Decorates Akka's hosted service, which logs a failed start and prints it to the console before the host logs it a third time. Here, the
/// exception of the actor system or of a stream goes only to the host. It also leaves the stop to <see cref="NodeHost"/>.
/// </summary>
internal sealed class AkkaStart(AkkaHostedService akka, IServiceProvider services) : IHostedService
{
    private static readonly AsyncLocal<bool> IsStarting = new();

    private readonly NodeHost? _host = Application.Of(services)?.Host;

    /// <summary>True if the actor system stops after the host, wherever this service stands among the others.</summary>
    public bool StopsLast => _host is not null;

    /// <summary>Does nothing before <c>AddAkka</c>, or if the application has its own subclass of Akka's service.</summary>
    public static void AddTo(IServiceCollection services)
    {
        // If a later Akka.Hosting takes part in more of the host's life cycle, this class would hide those calls from it.
        if (!typeof(AkkaHostedService).IsAssignableTo(typeof(IHostedLifecycleService)) && services.FirstOrDefault(IsAkka) is { } original)
        {
            services[services.IndexOf(original)] = ServiceDescriptor.Singleton<IHostedService, AkkaStart>();
            services.AddSingleton<AkkaHostedService>();
        }

        static bool IsAkka(ServiceDescriptor s) =>
            s.ServiceType == typeof(IHostedService) && s.ImplementationType == typeof(AkkaHostedService);
    }

    /// <summary>Runs one of our steps in Akka's start. If it fails, Akka stops the system as usual, but does not see the cause.</summary>
    public static async Task RunStepAsync(Func<Task> step)
    {
        try
        {
            await step().ConfigureAwait(false);
        }
        catch (Exception e) when (IsStarting.Value && e is not OperationCanceledException)
        {
            throw new StepFailedException(ExceptionDispatchInfo.Capture(e));
        }
    }

    /// <inheritdoc cref="RunStepAsync(Func{Task})"/>
    public static Task RunStepAsync(Action step) => RunStepAsync(() =>
    {
        step();
        return Task.CompletedTask;
    });

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        // Creates the system, which binds the port and reads the certificates.
        _ = services.GetRequiredService<ActorSystem>();
        IsStarting.Value = true;
        try
        {
            await akka.StartAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (StepFailedException e)
        {
            e.Cause.Throw();
        }
    }

    public Task StopAsync(CancellationToken cancellationToken) =>
        _host?.TryStopLast(() => akka.StopAsync(cancellationToken)) == true ? Task.CompletedTask : akka.StopAsync(cancellationToken);

    private sealed class StepFailedException(ExceptionDispatchInfo cause) : Exception("RaftActors has not started. The reason follows.")
    {
        public ExceptionDispatchInfo Cause => cause;

        public override string ToString() => Message;
    }
}
