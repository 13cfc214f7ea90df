using System.Collections.Concurrent;
using System.Reflection;
using Akka.Actor;
using Akka.Configuration;
using Akka.DependencyInjection;
using Akka.Event;
using Akka.Hosting;
using Akka.Hosting.Logging;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using RaftActors.Internal.Diagnostics;
using AkkaLevel = Akka.Event.LogLevel;
using LogLevel = Microsoft.Extensions.Logging.LogLevel;

namespace RaftActors.Hosting.Logs;

/// <summary>Sends Akka's log to the host's <see cref="ILogger"/>, unless the application has chosen loggers. Thread-safe.</summary>
/// <remarks>
/// It replaces the console behind Akka's default logger, not that logger. So it also gets the lines of a stop, and leaves
/// <c>akka.loggers</c> to the application, even in HOCON that is appended after ours. Akka.Hosting's own logger would keep Akka's format,
/// with one category for all lines and no event ids. In a host whose log goes nowhere, the lines stay on Akka's console.
/// </remarks>
internal sealed class HostLogger : StandardOutLogger
{
    private const string OfAkka = "Akka";
    private const string Ours = "RaftActors";

    private static readonly Config Fallback = ConfigurationFactory.ParseString(
        $"""
        akka.stdout-logger-class = "{typeof(HostLogger).FullName}, RaftActors.Hosting"
        {FilteringLoggerMailbox.Setting}
        """);

    private static readonly TimeSpan MaxDelay = TimeSpan.FromSeconds(15);

    private readonly ConcurrentDictionary<Type, ILogger> _loggers = new();
    private volatile ILoggerFactory? _factory;

    // The logger without a category, unless the application has switched all logging off.
    private volatile ILogger? _default;

    // The outcome of the latest start of a stream that the host waits for: its exception, or null.
    private volatile Task<Exception?> _startFailure = Task.FromResult<Exception?>(null);

    /// <summary>May be called more than once.</summary>
    public static AkkaConfigurationBuilder AddTo(AkkaConfigurationBuilder builder) => builder.AddHocon(Fallback, HoconAddMode.Append);

    /// <summary>Akka creates this class without arguments. Call this before its loggers start, and before remoting does.</summary>
    public void Attach(ActorSystem system)
    {
        Config own = system.Settings.Setup.Get<BootstrapSetup>().GetOrElse(BootstrapSetup.Create()).Config.GetOrElse(Config.Empty);
        if (own.HasPath("akka.loggers") || system.Settings.Setup.Get<LoggerFactorySetup>() is not { HasValue: true } setup)
        {
            return;
        }

        bool isSwitchedOff = system.Settings.Setup.Get<DependencyResolverSetup>() is { HasValue: true } container
            && container.Value.DependencyResolver is ServiceProviderDependencyResolver resolver
            && resolver.ServiceProvider.GetService<IOptions<LoggerFilterOptions>>()?.Value is { } filters
            && (filters.MinLevel == LogLevel.None || filters.Rules.Any(rule => rule is { CategoryName: null, LogLevel: LogLevel.None }));
        ILoggerFactory factory = setup.Value.LoggerFactory;
        _default = isSwitchedOff ? null : factory.CreateLogger("");
        _factory = factory;
        if (!own.HasPath("akka.loglevel") && ((string[])[OfAkka, Ours]).Any(name => factory.CreateLogger(name).IsEnabled(LogLevel.Debug)))
        {
            system.EventStream.SetLogLevel(AkkaLevel.DebugLevel);
        }
    }

    /// <summary>The host logs the exception that ends its start, so our errors with the same cause are left out.</summary>
    public void LeaveToHost(Task<Exception?> startFailure) => _startFailure = startFailure;

    protected override void Log(object message)
    {
        if (message is Error { Cause: not null, LogClass.Namespace: { } area } error && area.StartsWith(Ours, StringComparison.Ordinal))
        {
            _ = WriteUnlessThrownAsync(error, _startFailure);
        }
        else
        {
            Write(message);
        }
    }

    /// <summary>A member logs its failure a moment before its start throws. Synchronous, except while a stream starts.</summary>
    private async Task WriteUnlessThrownAsync(Error error, Task<Exception?> startFailure)
    {
        await ((Task)startFailure).WaitAsync(MaxDelay).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Exception? thrown = startFailure.IsCompleted ? await startFailure.ConfigureAwait(false) : null;
        if (thrown?.GetBaseException() != error.Cause!.GetBaseException())
        {
            Write(error);
        }
    }

    private void Write(object message)
    {
        if (_factory is not { } factory || message is not LogEvent line)
        {
            base.Log(message);
            return;
        }

        try
        {
            Type source = line.LogClass ?? typeof(ActorSystem);
            ILogger logger = _loggers.GetOrAdd(source, static (type, f) => f.CreateLogger(CategoryOf(type)), factory);
            LogLevel level = LevelOf(line);

            // Asked each time, because a provider may be added later. A category that is off does not mean that there is none.
            if (!logger.IsEnabled(LogLevel.Critical) && _default?.IsEnabled(LogLevel.Critical) == false)
            {
                base.Log(message);
            }
            else if (logger.IsEnabled(level) && Filter.ShouldTryKeepMessage(line, out _))
            {
                LogState state = new(line);
                logger.Log(level, state.Id, state, line.Cause, static (s, _) => s.ToString());
            }
        }
        catch (Exception e) when (e is ObjectDisposedException or AggregateException)
        {
            // The host is gone, or a provider has failed. An exception would be logged in turn, or hit an actor that is stopping.
        }
    }

    // Our classes are internal and get renamed, so filters go by their area.
    private static string CategoryOf(Type source) =>
        source == typeof(DummyClassForStringSources) ? OfAkka
        : source.GetCustomAttribute<LogCategoryAttribute>() is { } category ? category.Name
        : source.Namespace is { } area && (area == Ours || area.StartsWith($"{Ours}.", StringComparison.Ordinal))
            ? area.Replace(".Internal", string.Empty, StringComparison.Ordinal)
        : (source.IsGenericType ? source.GetGenericTypeDefinition() : source).FullName!.Split('`')[0].Replace('+', '.');

    private static LogLevel LevelOf(LogEvent line) => line.LogLevel() switch
    {
        AkkaLevel.DebugLevel => LogLevel.Debug,
        AkkaLevel.InfoLevel => LogLevel.Information,
        AkkaLevel.WarningLevel => LogLevel.Warning,
        _ => LogLevel.Error,
    };
}
