using System.Text.RegularExpressions;
using Microsoft.Extensions.Logging;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>What the operator did and what the nodes logged, in virtual time. It is part of the run's hash.</summary>
internal sealed partial class Trace
{
    public List<string> Lines { get; } = [];

    /// <summary>When each line was noted.</summary>
    public List<TimeSpan> Times { get; } = [];

    public TimeSpan Elapsed => EventLoop.Current.Now;

    public void Note(string line)
    {
        Times.Add(Elapsed);
        Lines.Add($"{Elapsed.TotalSeconds,8:0.000} {line.Replace(Path.GetTempPath(), string.Empty, StringComparison.Ordinal)}");

        // The frames of a stack trace depend on what the JIT compiler has inlined by then.
        EventLoop.Current.Hash.Add(Lines[^1].Split("   at ")[0]);
    }

    /// <param name="onLogged">Gets the event ID and the text of each line.</param>
    public ILoggerProvider LogOf(string node, Machine machine, Action<int, string> onLogged) => new NodeLog(this, node, machine, onLogged);

    // Akka's time, thread and source.
    [GeneratedRegex(@"^(\[[^\]]*\])+ ")]
    private static partial Regex Prefix();

    private sealed class NodeLog(Trace trace, string node, Machine machine, Action<int, string> onLogged) : ILoggerProvider, ILogger
    {
        public ILogger CreateLogger(string categoryName) => this;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Information && !machine.IsKilled;

        public void Log<TState>(LogLevel level, EventId id, TState state, Exception? error, Func<TState, Exception?, string> formatter)
        {
            if (IsEnabled(level))
            {
                trace.Note($"    {node} {level}: {Prefix().Replace(formatter(state, error), string.Empty)} {error?.Message}");

                // Akka's logger passes the product's event ID on as one of the values.
                IEnumerable<KeyValuePair<string, object?>> values = state as IEnumerable<KeyValuePair<string, object?>> ?? [];
                onLogged(values.FirstOrDefault(value => value.Key == nameof(EventId)).Value as int? ?? id.Id, trace.Lines[^1]);
            }
        }

        public void Dispose()
        {
        }
    }
}
