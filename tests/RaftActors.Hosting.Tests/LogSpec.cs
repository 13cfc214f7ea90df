using System.Collections.Concurrent;
using Akka.Hosting;
using Microsoft.Extensions.Logging;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests;

/// <summary>What an application's <see cref="ILogger"/> gets from the streams.</summary>
[Trait("Tier", "Quick")]
public sealed class LogSpec : IDisposable
{
    private const string JournalInMemory = "50";
    private const string ObserverFailed = "11";
    private const string JournalOpened = "101";

    private readonly Lines _lines = new();

    public void Dispose() => _lines.Dispose();

    [Fact]
    public async Task Lines_must_have_fields_and_numbers_and_a_journal_in_memory_be_told_once()
    {
        await using HostCluster host = await StartAsync(
            akka => akka.WithRaftStream<Counter>("first").WithRaftStream<Counter>("second"),
            "raft-actors.journal.plugin = akka.persistence.journal.inmem");

        Line role = await _lines.FirstAsync(l => l["Role"] == "Leader");
        Assert.Equal(("1", "1"), (role["Node"], role["EventId"]));
        Assert.Equal(RaftStreamOptions.IdOf(role["StreamName"]!).ToString(), role["Stream"]);
        Assert.Contains($"Stream {role["StreamName"]} node 1: Leader", role.Text, StringComparison.Ordinal);
        Line memory = await _lines.FirstAsync(l => l["EventId"] == JournalInMemory);
        Assert.Contains(memory["Stream"], new[] { "first", "second" }.Select(name => RaftStreamOptions.IdOf(name).ToString()));
        await host.StopAsync(1);
        Assert.Single(_lines.OfRaftActors, l => l["EventId"] == JournalInMemory);
        Assert.All(_lines.OfRaftActors, MustHaveNumberAndNames);
    }

    [Fact]
    public async Task What_happens_at_every_entry_must_be_told_once()
    {
        await using HostCluster host = await StartAsync(akka => akka.WithRaftStream<Counter>("watched", s => s.Observer = new Clumsy()));
        RaftStream<Add, long> counter = host.Counter(1, "watched");
        for (int i = 1; i <= 50; i++)
        {
            Assert.Equal(i, await counter.ProposeAsync(new Add(1)));
        }

        await _lines.FirstAsync(l => l["EventId"] == ObserverFailed);
        await host.StopAsync(1);
        Assert.Single(_lines.OfRaftActors, l => l["EventId"] == ObserverFailed);

        // The journal tells what it has found, so it must have something.
        await host.StartAsync(1);
        await _lines.FirstAsync(l => l["EventId"] == JournalOpened);
        await host.StopAsync(1);
        Assert.Single(_lines.OfRaftActors, l => l["EventId"] == JournalOpened);
        Assert.All(_lines.OfRaftActors, MustHaveNumberAndNames);
    }

    [Fact]
    public async Task Member_that_is_down_must_be_told_once_and_not_at_each_attempt()
    {
        await using HostCluster host = await StartAsync(akka => akka.WithRaftStream<Counter>("first"), founders: 2);

        await _lines.FirstAsync(l => l.Text.Contains("cannot be reached", StringComparison.Ordinal));
        await host.StopAsync(1);

        Assert.Single(_lines.All, l => l.Text.Contains("Connection refused", StringComparison.Ordinal));
    }

    // A field without a name has its place as one: {0}.
    private static void MustHaveNumberAndNames(Line line) => Assert.True(
        int.TryParse(line["EventId"], out _) && !line.Fields.Keys.Any(name => char.IsAsciiDigit(name[0])),
        line.Text);

    private async Task<HostCluster> StartAsync(Action<AkkaConfigurationBuilder> streams, string hocon = "", int founders = 1)
    {
        HostCluster cluster = new(
            founders,
            host => host.Logging.AddProvider(_lines),
            akka => streams(akka.ConfigureLoggers(loggers => loggers.AddLoggerFactory())))
        {
            // What is still on its way at the end is Akka's to tell.
            Settings = hocon + "\nakka.log-dead-letters = off",
        };
        await cluster.StartAsync(1);
        return cluster;
    }

    private sealed class Clumsy : IStreamObserver
    {
        public void OnLeaderWriteCompleted(CommittedEntry entry) => throw new InvalidOperationException("It cannot do this.");
    }

    private sealed record Line(string Text, IReadOnlyDictionary<string, object?> Fields)
    {
        public string? this[string field] => Fields.GetValueOrDefault(field)?.ToString();
    }

    private sealed class Lines : ILoggerProvider
    {
        private readonly ConcurrentQueue<Line> _all = new();

        public IEnumerable<Line> All => _all;

        /// <summary>Those that the product wrote, and neither Akka nor this test.</summary>
        public IEnumerable<Line> OfRaftActors =>
            _all.Where(l => l["LogSource"]?.Contains("raft", StringComparison.OrdinalIgnoreCase) == true);

        public async Task<Line> FirstAsync(Func<Line, bool> isIt) =>
            (await Poll.UntilAsync(() => Task.FromResult(All), all => all.Any(isIt))).First(isIt);

        public ILogger CreateLogger(string categoryName) => new Logger(_all);

        public void Dispose()
        {
        }
    }

    private sealed class Logger(ConcurrentQueue<Line> lines) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            IEnumerable<KeyValuePair<string, object?>> fields = state as IEnumerable<KeyValuePair<string, object?>> ?? [];
            lines.Enqueue(new Line(formatter(state, exception), fields.DistinctBy(f => f.Key).ToDictionary(f => f.Key, f => f.Value)));
        }
    }
}
