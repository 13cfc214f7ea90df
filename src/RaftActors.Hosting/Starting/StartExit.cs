using System.Diagnostics;
using Akka.Configuration;
using Akka.Remote;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Console;
using Microsoft.Extensions.Options;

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
            if (stopping.IsCancellationRequested && IsCancellation(e) && CameFromHost(e))
            {
                Environment.Exit(Environment.ExitCode);
            }
        },
        started);

    /// <summary>Exit code 1 for a node that cannot start. Only if the host logs to the console, so that the reason is never lost.</summary>
    public static void OnMistake(IServiceProvider services)
    {
        if (services.GetService<IHostApplicationLifetime>() is { } lifetime)
        {
            ExitOn(null, services, lifetime.ApplicationStarted);
        }
    }

    /// <summary>
    /// The same for a step that runs the callback of <c>AddAkka</c>, where a wrong option throws before there is an actor system. The
    /// exception passes unchanged, and is logged here only if it reaches neither the host nor a handler of the program.
    /// </summary>
    public static T Guard<T>(IServiceProvider services, Func<T> step)
    {
        try
        {
            return step();
        }
        catch (Exception e)
        {
            OnThrown(services, e);
            throw;
        }
    }

    /// <summary>As <see cref="Guard"/>, for an exception that is about to be thrown, such as by a migration that starts the node.</summary>
    public static void OnThrown(IServiceProvider services, Exception exception)
    {
        if (IsMistake(exception))
        {
            ExitOn(exception, services, CancellationToken.None);
        }
    }

    /// <summary>Handles the mistake that has been thrown, or with null any that the host will throw.</summary>
    private static void ExitOn(Exception? thrown, IServiceProvider services, CancellationToken started)
    {
        if (services.GetService<ILoggerFactory>() is not LoggerFactory factory
            || services.GetService<IOptions<LoggerFilterOptions>>()?.Value is not { } filters
            || services.GetServices<ILoggerProvider>().OfType<ConsoleLoggerProvider>().FirstOrDefault() is not { } console)
        {
            return;
        }

        ILogger? log = thrown is null ? null : factory.CreateLogger(HostCategory);
        Handle(
            e =>
            {
                bool matches = thrown is null ? IsMistake(e) && CameFromHost(e) : e == thrown;
                if (!matches || !ShowsErrors(console, filters))
                {
                    return;
                }

                if (!CameFromHost(e))
                {
                    // The host's own event for a start that fails.
                    log?.Log(LogLevel.Error, new(11, "HostedServiceStartupFaulted"), "Hosting failed to start", e, (text, _) => text);
                }

                // Writes the lines that are still queued.
                console.Dispose();
                Environment.Exit(1);
            },
            started);
    }

    // The host's logger is enabled if any provider is, so this asks the console alone. Only for a process that ends: it resets the scopes.
    private static bool ShowsErrors(ConsoleLoggerProvider console, LoggerFilterOptions filters)
    {
        using LoggerFactory alone = new([console], filters);
        return alone.CreateLogger(HostCategory).IsEnabled(LogLevel.Error);
    }

    private static void Handle(Action<Exception> onFailure, CancellationToken started)
    {
        UnhandledExceptionEventHandler handler = (_, unhandled) =>
        {
            if (unhandled.ExceptionObject is Exception e)
            {
                onFailure(e);
            }
        };
        AppDomain.CurrentDomain.UnhandledException += handler;
        started.Register(() => AppDomain.CurrentDomain.UnhandledException -= handler);
    }

    private static bool IsMistake(Exception e) =>
        e is RaftActorsException or RemoteTransportException or ConfigurationException && !IsCancellation(e);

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
