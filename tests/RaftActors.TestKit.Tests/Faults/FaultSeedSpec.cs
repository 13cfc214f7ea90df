using System.Text.RegularExpressions;
using RaftActors.TestKit.Replay;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.TestKit.Tests.Faults;

/// <summary>What the seeds of the check with faults draw, and that they repeat.</summary>
public sealed class FaultSeedSpec(ITestOutputHelper output)
{
    [Fact]
    public async Task Seeds_must_draw_every_fault_in_memory_and_on_disk()
    {
        string[] steps =
        [
            @"member \d crashes", "members 1, 2, 3 crash", "is cut off", "takes a snapshot", "installs the snapshot", "from the timer",
            "to force an undo", @"an exception \(\w+Exception", "(?s)is cut off((?!heals).)*crash",
        ];
        foreach (string runs in await RunBothAsync())
        {
            output.WriteLine(string.Join(Environment.NewLine, TracesIn(runs)));
            Assert.All(steps, step => Assert.Matches(step, runs));
        }
    }

    [Fact]
    public async Task Seeds_must_give_the_same_traces_in_another_process()
    {
        string[] here = TracesIn(string.Concat(await RunBothAsync()));

        string assembly = typeof(FaultSeedSpec).Assembly.Location, test = nameof(Seeds_must_draw_every_fault_in_memory_and_on_disk);
        TestProgram other = new(TestProgram.DotnetHost, "test", assembly, "--filter", test, "--logger", "console;verbosity=detailed");
        ProcessResult there = await other.RunAsync();

        Assert.NotEmpty(here);
        Assert.Equal(here, TracesIn(there.Output));
    }

    private static string[] TracesIn(string text) => [.. Regex.Matches(text, @"trace \d+ \w{16}").Select(match => match.Value).Distinct()];

    private static async Task<string[]> RunBothAsync() =>
    [
        await RunAsync(() => new Hotel(HotelFlaw.None), [new Hold("a"), new Hold("b"), new Flood(), new Release("a")], new CountLapsed()),
        await RunAsync(() => new Invoices(), [5, 100, 7, 8, 9, -1], "SELECT sum(amount) FROM invoices"),
    ];

    /// <summary>The stories of some seeds, each with the hash of its trace.</summary>
    private static async Task<string> RunAsync<TCommand, TResult>(
        Func<IStateMachine<TCommand, TResult>> create, TCommand[] commands, object query)
        where TCommand : notnull
    {
        List<string> lines = [];
        await StateMachineCheck.WithSubjectAsync(create, commands, [query], null, subject => new FaultCheck<TCommand, TResult>(subject)
        {
            Seeds = TestSeed.CountOr(3),
            OnRun = run => lines.AddRange([$"trace {run.Schedule.Seed} {run.Trace.Hash:x16}", .. run.Record.Story]),
        }.RunAsync(1));
        return string.Join(Environment.NewLine, lines);
    }
}
