using System.Diagnostics;
using RaftActors.LifeCycle.Tests.Driver;
using RaftActors.Tests.Shared.Virtual;
using Report = (string Summary, int Events, string? Rule, string? Message, string[] Trace);

namespace RaftActors.LifeCycle.Tests;

/// <summary>Runs plans in the <see cref="Sandbox"/>, reports on them, and shrinks one that fails.</summary>
internal sealed class LifeRunner(string folder, bool writesSteps)
{
    /// <summary>Returns whether all have passed.</summary>
    public bool Run(IEnumerable<Plan> plans, bool keepGoing)
    {
        (int passed, int failed, int events, long start) = (0, 0, 0, Stopwatch.GetTimestamp());
        foreach (Plan plan in plans)
        {
            long began = Stopwatch.GetTimestamp();
            using StreamWriter? steps = writesSteps ? new(PathOf(plan, "steps")) : null;
            Report report = Live(plan, steps);
            double seconds = Stopwatch.GetElapsedTime(began).TotalSeconds;
            Console.WriteLine($"{(report.Rule is null ? "passed" : "FAILED")} {plan} ({report.Summary}) in {seconds:0.0} s");
            events += report.Events;
            if (report.Rule is null)
            {
                passed++;
                continue;
            }

            failed++;
            Explain(plan, report);
            if (!keepGoing)
            {
                Plan simplest = Shrink(plan, report.Rule);
                Console.WriteLine($"Repeat it with: ./build.sh simulate --life --plan=\"{simplest}\"");
                break;
            }
        }

        double rate = events / Stopwatch.GetElapsedTime(start).TotalMinutes;
        Console.WriteLine($"{passed} of {passed + failed} lives passed, with {rate:0} procedures and faults a minute.");
        return failed == 0;
    }

    private static Report Live(Plan plan, TextWriter? steps)
    {
        Report report = Sandbox.CopyOf(LiveInside)($"{plan}", steps);
        if (report.Rule == Life.Abandoned)
        {
            Sandbox.Renew();
        }

        return report;
    }

    // Only types of the core library pass in and out of the sandbox.
    private static Report LiveInside(string plan, TextWriter? steps)
    {
        ConsoleCapture.DiscardOtherOutput();
        Outcome outcome = Life.Run(Plan.Parse(plan), steps);
        return (outcome.Summary, outcome.Events, outcome.Violation?.Rule, outcome.Violation?.Message, outcome.Trace);
    }

    private Plan Shrink(Plan plan, string rule)
    {
        foreach (Plan simpler in plan.Simpler())
        {
            if (Live(simpler, null) is var again && again.Rule == rule)
            {
                Console.WriteLine($"  also fails: {simpler}");
                Explain(simpler, again);
                return Shrink(simpler, rule);
            }
        }

        return plan;
    }

    private void Explain(Plan plan, Report report)
    {
        string path = PathOf(plan, "life");
        File.WriteAllLines(path, [$"{plan}", .. report.Trace, report.Message!]);
        Console.WriteLine($"  {report.Message}\n  The trace is in {path}");
    }

    private string PathOf(Plan plan, string kind)
    {
        TraceHash hash = new();
        hash.Add($"{plan}");
        return Path.Combine(Directory.CreateDirectory(folder).FullName, $"{kind}-{plan.Seed}-{hash.ToString()[..4]}.txt");
    }
}
