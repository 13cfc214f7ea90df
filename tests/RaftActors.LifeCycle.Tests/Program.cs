using System.CommandLine;
using System.Diagnostics;
using RaftActors.LifeCycle.Tests.Driver;
using RaftActors.LifeCycle.Tests.Soak;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.LifeCycle.Tests;

/// <summary>Runs lives of a service, one after the other, and prints a line for each. See docs/internals/testing.md.</summary>
internal static class Program
{
    public static int Main(string[] args)
    {
        Option<int> seed = new("--seed") { Description = "The first seed.", DefaultValueFactory = _ => 1 };
        Option<int> seeds = new("--seeds") { Description = "How many seeds.", DefaultValueFactory = _ => 1 };
        Option<string[]> plans = new("--plan") { Description = "Run this plan, as a failure prints it, instead of seeds." };
        Option<string> traces = new("--out") { Description = "Where traces go.", DefaultValueFactory = _ => "artifacts/simulation" };
        Option<bool> keepGoing = new("--keep-going") { Description = "Go on after a failure, and do not shrink it." };
        Option<bool> fromInput = new("--plans-from-input") { Description = "Read a plan from each line, up to an empty one." };
        RootCommand command = new("Takes a service through its whole life, in virtual time.")
        {
            seed, seeds, plans, fromInput, traces, keepGoing, SoakCommand.Create(),
        };
        command.SetAction(parsed =>
        {
            IEnumerable<Plan> all = parsed.GetValue(fromInput) ? ReadPlans()
                : parsed.GetValue(plans) is { Length: > 0 } texts ? [.. texts.Select(Plan.Parse)]
                : [.. Enumerable.Range(parsed.GetValue(seed), parsed.GetValue(seeds)).Select(Plan.Draw)];

            // Creating an actor system blocks a thread until its actors have run.
            ThreadPool.SetMinThreads(16, 16);
            return EventLoop.Instance.Run(() => RunAsync(all, parsed.GetValue(traces)!, parsed.GetValue(keepGoing)));
        });
        return command.Parse(args).Invoke(new InvocationConfiguration { ProcessTerminationTimeout = null, Error = Console.Error });
    }

    private static IEnumerable<Plan> ReadPlans()
    {
        while (Console.ReadLine() is { Length: > 0 } line)
        {
            yield return Plan.Parse(line);
        }
    }

    private static async Task<int> RunAsync(IEnumerable<Plan> plans, string folder, bool keepGoing)
    {
        (int passed, int failed) = (0, 0);
        foreach (Plan plan in plans)
        {
            long began = Stopwatch.GetTimestamp();
            Life.Outcome outcome = await Life.RunAsync(plan);
            await Console.Out.WriteLineAsync(
                $"{(outcome.Violation is null ? "passed" : "FAILED")} {plan} ({outcome.Commands} commands, "
                + $"{outcome.Duration.TotalSeconds:0} s of virtual time in {Stopwatch.GetElapsedTime(began).TotalSeconds:0.0} s)");
            if (outcome.Violation is null)
            {
                passed++;
                continue;
            }

            failed++;
            await ReportAsync(plan, outcome, folder);
            if (!keepGoing)
            {
                (Plan shortest, outcome) = await ShrinkAsync(plan, outcome);
                await ReportAsync(shortest, outcome, folder);
                await Console.Out.WriteLineAsync($"Repeat it with: ./build.sh simulate --life --plan=\"{shortest}\"");
                break;
            }
        }

        await Console.Out.WriteLineAsync($"{passed} of {passed + failed} lives passed.");
        return failed == 0 ? 0 : 1;
    }

    private static async Task ReportAsync(Plan plan, Life.Outcome outcome, string folder)
    {
        string path = Path.Combine(Directory.CreateDirectory(folder).FullName, $"life-{plan.Seed}-{plan.Steps.Length}.txt");
        await File.WriteAllLinesAsync(path, [$"{plan}", .. outcome.Trace, outcome.Violation!.Message]);
        await Console.Out.WriteLineAsync($"  {outcome.Violation.Message}\n  The trace is in {path}");
    }

    private static async Task<(Plan, Life.Outcome)> ShrinkAsync(Plan plan, Life.Outcome outcome)
    {
        foreach (Plan simpler in plan.Simpler())
        {
            if (await Life.RunAsync(simpler) is var again && again.Violation?.Rule == outcome.Violation!.Rule)
            {
                await Console.Out.WriteLineAsync($"  also fails: {simpler}");
                return await ShrinkAsync(simpler, again);
            }
        }

        return (plan, outcome);
    }
}
