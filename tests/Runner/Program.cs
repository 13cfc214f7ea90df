using System.Collections.Concurrent;
using System.Globalization;
using System.Runtime.InteropServices;
using RaftActors.Runner;

if (args is not [string configuration, string tiers, string name, string filter, string jobsText])
{
    Console.Error.WriteLine("Run the tests with ./build.sh test.");
    return 2;
}

if (!int.TryParse(jobsText, CultureInfo.InvariantCulture, out int jobs) || jobs < 1)
{
    Console.Error.WriteLine($"--jobs={jobsText} is not allowed. It is the number of projects that run at once, 1 or more.");
    return 2;
}

Selection selection = new(Enum.Parse<Tiers>(tiers), name, filter);
TestProject[] known = TestProject.FindAll(configuration);
TestProject[] projects = [.. known.Where(selection.Includes)];
if (projects.Length == 0)
{
    Console.Error.WriteLine($"No project with '{name}' in its name has such tests. There are: {string.Join<TestProject>(", ", known)}.");
    return 2;
}

// The projects run in sessions of their own, which the terminal's signals do not reach.
using CancellationTokenSource stop = new();
using PosixSignalRegistration interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, _ => stop.Cancel());
using PosixSignalRegistration terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, _ => stop.Cancel());
using PosixSignalRegistration hangUp = PosixSignalRegistration.Create(PosixSignal.SIGHUP, _ => stop.Cancel());

Report report = new(Path.GetFullPath("artifacts/test-results"), projects.Length);
ConcurrentQueue<TestProject> computing = new(projects.Where(project => project.IsProcessorBound));
ConcurrentQueue<TestProject> waiting = new(projects.Where(project => !project.IsProcessorBound));

// One job computes while the others wait for elections, sockets and disks.
await Task.WhenAll(Enumerable.Range(0, jobs).Select(job => job == 0 ? WorkAsync(computing, waiting) : WorkAsync(waiting, computing)));
return report.Finish() ? 0 : 1;

async Task WorkAsync(ConcurrentQueue<TestProject> preferred, ConcurrentQueue<TestProject> others)
{
    while (!stop.IsCancellationRequested && (preferred.TryDequeue(out TestProject? project) || others.TryDequeue(out project)))
    {
        report.Started(project);
        report.Add(await project.RunAsync(selection, report.Folder, stop.Token));
    }
}
