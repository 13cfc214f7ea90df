using System.Collections.Concurrent;
using System.Globalization;
using System.Text.RegularExpressions;
using Akka.Event;
using RaftActors.TestKit.Replay;
using RaftActors.Tests.Shared;
using Xunit.Abstractions;

namespace RaftActors.TestKit.Tests.Faults;

/// <summary>The mistakes that the check finds only with faults, and how it reports them.</summary>
public sealed class FaultCheckSpec(ITestOutputHelper output)
{
    private static readonly IHotelCommand[] Commands = [new Hold("a"), new Hold("b"), new Release("a")];
    private static readonly object[] Queries = [new CountLapsed()];

    private static ulong Seed => (ulong)TestSeed.Or(1);

    [Theory]
    [InlineData(HotelFlaw.LeaderChangesState, "single instance", "becomes leader")]
    [InlineData(HotelFlaw.LeaderCallbackThrows, "The hotel is not empty.", "becomes leader")]
    [InlineData(HotelFlaw.OnlyLeaderEmits, "emits is [", "Hold")]
    [InlineData(HotelFlaw.OnlyLeaderSchedules, "single instance", "Hold")]
    [InlineData(HotelFlaw.TimerOutlivesHold, "from the timer 'a' throws KeyNotFoundException", "Release")]
    [InlineData(HotelFlaw.TimerCountIsNotSaved, "The answer to", "from the timer")]
    [InlineData(HotelFlaw.RepetitionIsNotSaved, "Save and Load must cover all", "takes a snapshot")]
    [InlineData(HotelFlaw.LoadThrowsAfterTimer, "Cannot load lapsed holds.", "from the timer")]
    public async Task A_mistake_that_passes_without_faults_must_be_told_in_a_short_story(HotelFlaw flaw, string finding, string step)
    {
        await StateMachineCheck.RunStrictAsync(() => new Hotel(flaw), Commands, Queries);

        AssertShortStory(await FailureAsync(CheckAsync(flaw, Seed)), finding, step);
    }

    [Fact]
    public Task A_null_query_must_be_refused() => Assert.ThrowsAsync<ArgumentException>(
        "queries", () => StateMachineCheck.RunWithFaultsAsync(() => new Invoices(true), [5], [null!]));

    [Fact]
    public async Task A_cache_that_survives_a_rollback_must_be_found_although_no_command_throws()
    {
        await StateMachineCheck.RunStrictAsync(() => new Invoices(cachesNumber: true), [5, 7]);

        string report = await FailureAsync(StateMachineCheck.RunWithFaultsAsync(() => new Invoices(true), [5, 7], seed: Seed));

        AssertShortStory(report, "single instance", "to force an undo");
    }

    [Fact]
    public async Task The_seed_in_a_report_must_give_the_same_report()
    {
        string report = await FailureAsync(CheckAsync(HotelFlaw.LeaderCallbackThrows, Seed));
        ulong seed = ulong.Parse(Regex.Match(report, @"pass seed: (\d+)").Groups[1].Value, CultureInfo.InvariantCulture);

        Assert.Equal(report, await FailureAsync(CheckAsync(HotelFlaw.LeaderCallbackThrows, seed)));
    }

    [Fact]
    public async Task A_failure_that_does_not_repeat_must_say_so() =>
        Assert.Matches("another outcome", await FailureAsync(StateMachineCheck.RunWithFaultsAsync(() => new Dice(), [1], seed: Seed)));

    [Fact]
    public async Task A_handler_that_hangs_must_be_named()
    {
        TaskCompletionSource released = new();
        try
        {
            string report = await FailureAsync(StateMachineCheck.WithSubjectAsync(
                () => new Hotel(HotelFlaw.None, released.Task.Wait),
                Commands,
                null,
                null,
                subject => new FaultCheck<IHotelCommand, object?>(subject) { HangTimeout = TimeSpan.FromSeconds(10) }.RunAsync(Seed)));

            Assert.Matches(@"(?s)\(Lapse on member \d\) has not returned for 10 s.*from the timer.*pass seed", report);
        }
        finally
        {
            released.SetResult();
        }
    }

    [Fact]
    public async Task A_factory_that_throws_or_shares_its_object_must_be_reported()
    {
        Hotel shared = new(HotelFlaw.None);
        Func<Hotel> broken = () => throw new InvalidOperationException("No such service.");

        Assert.Matches("must create a new", await FailureAsync(StateMachineCheck.RunWithFaultsAsync(() => shared, Commands)));
        Assert.Matches("No such service", await FailureAsync(StateMachineCheck.RunWithFaultsAsync(broken, Commands)));
    }

    [Fact]
    public async Task A_result_that_cannot_be_returned_must_name_its_command() => AssertShortStory(
        await FailureAsync(StateMachineCheck.RunWithFaultsAsync(() => new Divider(), [1, 0], seed: Seed)),
        "Int32 0: The command was applied, but its result cannot be returned.",
        "Int32 0 -> a value that cannot be returned");

    [Fact]
    public async Task An_answer_that_cannot_be_returned_must_name_its_query() => Assert.Matches(
        "(?s)^Int32 0: The answer to the query cannot be returned.*a lazy one must not throw",
        await FailureAsync(StateMachineCheck.RunWithFaultsAsync(() => new Divider(), [1], [1, 0], Seed)));

    [Fact]
    public async Task A_query_that_cannot_be_sent_must_be_reported_at_the_start() => Assert.Matches(
        "^At the start: .* cannot be stored",
        await FailureAsync(StateMachineCheck.RunWithFaultsAsync(() => new Divider(), [1], [new Func<int>(() => 1)], Seed)));

    [Fact]
    public async Task A_query_that_always_throws_must_be_named_in_a_warning()
    {
        string logger = $"akka.stdout-logger-class = \"{typeof(Warnings).AssemblyQualifiedName}\"";

        await StateMachineCheck.RunWithFaultsAsync(() => new Divider(), [1], [1, "no number", -1], Seed, logger);

        Assert.Matches(
            "^These queries always threw, .*:\n  String \"no number\": .*cast.*\n  Int32 -1: Negative.$", Assert.Single(Warnings.All));
    }

    [Fact]
    public async Task A_command_that_is_too_large_must_name_the_setting_that_allows_it()
    {
        const string Setting = "raft-actors.stream-defaults.max-entry-size";

        Assert.Contains(Setting, await FailureAsync(RunAsync("4KiB")), StringComparison.Ordinal);
        await RunAsync("16KiB");

        static Task RunAsync(string limit) =>
            StateMachineCheck.RunWithFaultsAsync(() => new Ruler(), [new string('x', 5000)], null, Seed, $"{Setting} = {limit}");
    }

    private static Task CheckAsync(HotelFlaw flaw, ulong seed) =>
        StateMachineCheck.RunWithFaultsAsync(() => new Hotel(flaw), Commands, Queries, seed);

    private static void AssertShortStory(string report, string finding, string step)
    {
        string[] lines = report.Split(Environment.NewLine);
        Assert.Contains(finding, lines[0], StringComparison.Ordinal);
        Assert.Equal("The shortest run found, with the results of a single instance:", lines[2]);
        Assert.Contains(lines[3..^1], line => line.Contains(step, StringComparison.Ordinal));
        Assert.InRange(lines[3..^1].Length, 1, 20);
    }

    private async Task<string> FailureAsync(Task check)
    {
        string report = (await Assert.ThrowsAsync<StateMachineCheckException>(() => check)).Message;
        output.WriteLine(report);
        return report;
    }

    private sealed class Warnings : MinimalLogger
    {
        public static ConcurrentQueue<string> All { get; } = [];

        protected override void Log(object message)
        {
            if (message is Warning { LogSource: nameof(StateMachineCheck), Message: string text })
            {
                All.Enqueue(text);
            }
        }
    }

    private sealed class Divider : IStateMachine<int, IEnumerable<int>>
    {
        public IEnumerable<int> Apply(int command) => Enumerable.Range(1, 2).Select(number => number / command);

        public object Query(object query) => query is -1 ? throw new CommandRejectedException("Negative.") : Apply((int)query);
    }

    private sealed class Ruler : IStateMachine<string, int>
    {
        public int Apply(string command) => command.Length;
    }

    private sealed class Dice : IStateMachine<int, Guid>
    {
        public Guid Apply(int command) => Guid.NewGuid();
    }
}
