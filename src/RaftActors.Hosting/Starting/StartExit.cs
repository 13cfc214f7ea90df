using System.Diagnostics;
using Akka.Configuration;
using Akka.Remote;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Console;

namespace RaftActors.Hosting.Starting;

/// <summary>Ends the process without a crash when its host does not start, and the program does not catch the exception.</summary>
/// <remarks>
/// Few programs catch what <c>Run</c> throws. .NET would print it again, and abort with exit code 134. The handlers refer to neither the
/// container nor the actor system, because they outlive a host that has never started.
/// </remarks>
internal static class StartExit
{
    private const string HostCategory = "Microsoft.Extensions.Hosting.Internal.Host";

    /// <summary>A host that is stopped during its start throws the cancellation of whichever service was starting.</summary>
    public static void OnInterruption(CancellationToken stopping, CancellationToken started) => Handle(
        e =>
        {
            if (stopping.IsCancellationRequested && IsCancellation(e))
            {
                Environment.Exit(Environment.ExitCode);
            }
        },
        started);

    /// <summary>Exit code 1 for a node that cannot start. Only if the host logs to the console, so that the reason is never lost.</summary>
    public static void OnMistake(IServiceProvider services)
    {
        if (services.GetService<IHostApplicationLifetime>() is not { } lifetime
            || services.GetService<ILoggerFactory>() is not LoggerFactory factory
            || !factory.CreateLogger(HostCategory).IsEnabled(LogLevel.Error)
            || services.GetServices<ILoggerProvider>().OfType<ConsoleLoggerProvider>().FirstOrDefault() is not { } console)
        {
            return;
        }

        Handle(
            e =>
            {
                if (e is RaftActorsException or RemoteTransportException or ConfigurationException && !IsCancellation(e))
                {
                    // Writes the lines that are still queued.
                    console.Dispose();
                    Environment.Exit(1);
                }
            },
            lifetime.ApplicationStarted);
    }

    private static void Handle(Action<Exception> onFailure, CancellationToken started)
    {
        UnhandledExceptionEventHandler handler = (_, unhandled) =>
        {
            if (unhandled.ExceptionObject is Exception e && CameFromHost(e))
            {
                onFailure(e);
            }
        };
        AppDomain.CurrentDomain.UnhandledException += handler;
        started.Register(() => AppDomain.CurrentDomain.UnhandledException -= handler);
    }

    // Any other exception that nobody catches is a crash, and must look like one. The state machine of an async method is a nested type.
    private static bool CameFromHost(Exception e) => new StackTrace(e).GetFrames()
        .Any(static frame => frame.GetMethod()?.DeclaringType?.DeclaringType?.IsAssignableTo(typeof(IHost)) == true);

    private static bool IsCancellation(Exception? e) => e switch
    {
        OperationCanceledException => true,
        AggregateException all => all.InnerExceptions.All(IsCancellation),
        _ => e is not null && IsCancellation(e.InnerException),
    };
}
