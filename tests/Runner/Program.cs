using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using RaftActors.Runner;
using RaftActors.Runner.Precompiling;
using RaftActors.Runner.Resuming;
using RaftActors.Runner.Scheduling;

Options options;
TimeTable times;
try
{
    options = Options.Parse(args);
    times = new TimeTable(File.ReadAllLines(TimeTable.File));
}
catch (FormatException e)
{
    Console.Error.WriteLine(e.Message);
    return 2;
}

TestProject[] known = [.. TestProject.FindAll(options.Configuration).ExceptBy(options.Unbuilt, project => project.Name)];
Dictionary<string, TestProject> selected = known
    .Where(project => project.Name.Contains(options.Project, StringComparison.OrdinalIgnoreCase) && (project.Tiers & options.Tiers) != 0)
    .ToDictionary(project => project.Name);
if (selected.Count == 0)
{
    string names = string.Join<TestProject>(", ", known);
    Console.Error.WriteLine($"No project with '{options.Project}' in its name has such tests. There are: {names}.");
    return 2;
}

Schedule schedule = new([.. selected.Values.Select(project => times.Of(project.Name, project.Tiers & options.Tiers))], options.Shard);
if (schedule.Projects.Length == 0)
{
    Console.Error.WriteLine($"This shard is empty: there are more shards than the {selected.Count} projects with such tests.");
    return 2;
}

string revision = await Revision.OfRunAsync(options);
if (options.Precompiles)
{
    await Precompiler.RunAsync(options.Configuration, [.. schedule.Projects.Select(time => selected[time.Project])]);
}

// The projects run in sessions of their own, which the terminal's signals do not reach.
using CancellationTokenSource stop = new();
using PosixSignalRegistration interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, _ => stop.Cancel());
using PosixSignalRegistration terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, _ => stop.Cancel());
using PosixSignalRegistration hangUp = PosixSignalRegistration.Create(PosixSignal.SIGHUP, _ => stop.Cancel());

Report report = new(Path.GetFullPath("artifacts/test-results"), schedule.Projects.Length, revision);
ConcurrentQueue<ProjectTime> queue = new(schedule.Projects);
await Task.WhenAll(Enumerable.Range(0, options.Jobs).Select(_ => WorkAsync()));
if (options.RecordsTimes)
{
    RecordTimes();
}

return report.Finish() ? 0 : 1;

async Task WorkAsync()
{
    while (!stop.IsCancellationRequested && queue.TryDequeue(out ProjectTime? next))
    {
        TestProject project = selected[next.Project];
        ProjectRecord record = ProjectRecord.Of(project.Name, options, revision);
        ProjectRun run = new(project, options, record, report.Folder) { HasLowPriority = schedule.HasLowPriority(next) };
        report.Started(project);
        report.Add(await run.RunAsync(stop.Token), record.Tests);
    }
}

// A project that has failed may have ended early, or waited for a timeout.
void RecordTimes()
{
    foreach (ProjectResult result in report.Results.Where(result => result.Failed == 0))
    {
        double wall = result.Wall.TotalSeconds;
        double processor = ProcessorUsage.IsMeasured ? result.Usage.Seconds : times.Of(result.Name, options.Tiers).Processor;
        times.Record(options.Tiers, result.Name, wall, processor);
    }

    File.WriteAllText(TimeTable.File, string.Concat(times.Lines.Select(line => $"{line}\n")));
}
