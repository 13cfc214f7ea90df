using System.CommandLine;
using RaftActors.LifeCycle.Tests.Coverage;
using RaftActors.LifeCycle.Tests.Driver;
using RaftActors.LifeCycle.Tests.Soak;

namespace RaftActors.LifeCycle.Tests;

/// <summary>Runs lives of a service, and prints a line for each. See docs/internals/simulation.md.</summary>
internal static class Program
{
    public static int Main(string[] args)
    {
        Option<int> seed = new("--seed") { Description = "The first seed.", DefaultValueFactory = _ => 1 };
        Option<int> seeds = new("--seeds") { Description = "How many seeds.", DefaultValueFactory = _ => 1 };
        Option<string[]> plans = new("--plan") { Description = "Run this plan, as a failure prints it, instead of seeds." };
        Option<string> traces = new("--out") { Description = "Where traces go.", DefaultValueFactory = _ => "artifacts/simulation" };
        Option<bool> keepGoing = new("--keep-going") { Description = "Go on after a failure, and do not shrink it." };
        Option<bool> steps = new("--steps") { Description = "Write every step and packet to a file, to find where two runs part." };
        Option<bool> fromInput = new("--plans-from-input") { Description = "Read a plan or a seed from each line, up to an empty one." };
        Option<int> jobs = new("--jobs") { Description = "How many processes run the lives.", DefaultValueFactory = _ => 1 };
        Option<bool> list = new("--list") { Description = "Print the plans, and do not run them." };
        RootCommand command = new("Takes a service through its whole life, in virtual time.")
        {
            seed, seeds, plans, fromInput, traces, keepGoing, steps, jobs, list, SoakCommand.Create(), CoverageCommand.Create(),
        };
        command.SetAction(parsed =>
        {
            try
            {
                IEnumerable<Plan> all = parsed.GetValue(fromInput) ? ReadPlans()
                    : parsed.GetValue(plans) is { Length: > 0 } texts ? [.. texts.Select(Plan.Parse)]
                    : Draw(parsed.GetValue(seed), parsed.GetValue(seeds));
                if (parsed.GetValue(list))
                {
                    Console.WriteLine(string.Join('\n', all));
                    return 0;
                }

                if (parsed.GetValue(jobs) < 1)
                {
                    throw new FormatException("--jobs must be at least 1.");
                }

                string folder = parsed.GetValue(traces)!;
                LifeRunner runner = new(folder, parsed.GetValue(steps));

                // Only this process writes steps, and switches mutants on.
                if (parsed.GetValue(jobs) == 1 || parsed.GetValue(steps) || parsed.GetValue(fromInput))
                {
                    return runner.Run(all, parsed.GetValue(keepGoing)) ? 0 : 1;
                }

                LifePool pool = new(Console.Out, folder) { Jobs = parsed.GetValue(jobs), KeepsGoing = parsed.GetValue(keepGoing) };
                return RunInPool(all, pool, runner) ? 0 : 1;
            }
            catch (FormatException e)
            {
                Console.Error.WriteLine(e.Message);
                return 2;
            }
        });
        return command.Parse(args).Invoke(new InvocationConfiguration { ProcessTerminationTimeout = null, Error = Console.Error });
    }

    /// <summary>Returns whether all have passed. A failure that ends the run is repeated in this process, which shrinks it.</summary>
    private static bool RunInPool(IEnumerable<Plan> plans, LifePool pool, LifeRunner runner)
    {
        Plan[] failed = pool.RunAsync(plans).GetAwaiter().GetResult();
        if (failed.Length > 0 && !pool.KeepsGoing)
        {
            Console.WriteLine("The first failure is now repeated and shrunk.");
            runner.Run(failed[..1], keepGoing: false);
        }

        return failed.Length == 0;
    }

    private static IEnumerable<Plan> Draw(int first, int count) => count >= 1 && first <= int.MaxValue - count
        ? Enumerable.Range(first, count).Select(RandomPlans.Draw)
        : throw new FormatException($"--seeds must be at least 1, and the last seed below {int.MaxValue}.");

    // Each " with NAME" at the end of a line switches on a mutant for that life. Only the copy of RaftActors.Mutants.Tests has any.
    private static IEnumerable<Plan> ReadPlans()
    {
        while (Console.ReadLine() is { Length: > 0 } line)
        {
            string[] parts = line.Split(" with ");
            Array.ForEach(parts[1..], mutant => AppContext.SetData($"Mutant.{mutant}", true));
            yield return int.TryParse(parts[0], out int seed) ? RandomPlans.Draw(seed) : Plan.Parse(parts[0]);
            Array.ForEach(parts[1..], mutant => AppContext.SetData($"Mutant.{mutant}", false));
        }
    }
}
