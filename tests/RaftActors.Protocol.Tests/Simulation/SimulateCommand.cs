using System.CommandLine;
using System.CommandLine.Help;

namespace RaftActors.Protocol.Tests.Simulation;

/// <summary>The program behind <c>./build.sh simulate</c>: runs seeds of a simulated cluster, and explains the first that fails.</summary>
internal static class SimulateCommand
{
    private const int TraceLines = 40;

    public static Task<int> Main(string[] args) => Create(Console.Out).Parse(args).InvokeAsync();

    public static Command Create(TextWriter output)
    {
        Option<int> seeds = new("--seeds") { Description = "How many seeds to run.", DefaultValueFactory = _ => 1 };
        Option<ulong> seed = new("--seed") { Description = "The first seed.", DefaultValueFactory = _ => 1 };
        Option<int?> nodes = new("--nodes") { Description = "Voting members; as many as each seed says when not given." };
        Option<string> faults = new("--faults") { Description = "What goes wrong.", DefaultValueFactory = _ => "all" };
        Option<string> folder = new("--out") { Description = "Folder for the files of a failure.", DefaultValueFactory = _ => "." };
        Option<bool> actors = new("--actors") { Description = "Run the real actors instead of cores alone. Far fewer seeds per second." };
        faults.AcceptOnlyFromAmong([.. SimulationProfile.Names]);
        Command command = new("simulate", "Run simulated clusters under faults, one for each seed.")
        {
            new HelpOption(), seeds, seed, nodes, faults, folder, actors,
        };
        command.SetAction((parsed, cancellationToken) => RunAsync(
            new Request(
                parsed.GetValue(seed),
                parsed.GetValue(seeds),
                parsed.GetValue(nodes),
                parsed.GetValue(faults)!,
                parsed.GetValue(folder)!,
                parsed.GetValue(actors)),
            output,
            cancellationToken));
        return command;
    }

    private static async Task<int> RunAsync(Request request, TextWriter output, CancellationToken cancellationToken)
    {
        if (request.Mistake is { } mistake)
        {
            output.WriteLine(mistake);
            return 2;
        }

        SimulatedSeeds seeds = new(request.First, request.Count, seed => Run(seed, request), cancellationToken);
        Task<SimulatedSeeds.Outcome?> run = Task.Run(seeds.Run, CancellationToken.None);
        while (await Task.WhenAny(run, Task.Delay(TimeSpan.FromSeconds(5), CancellationToken.None)) != run)
        {
            output.WriteLine($"{seeds.Done} of {seeds.Count} seeds, {seeds.PerSecond:F0} seeds/s");
        }

        SimulatedSeeds.Outcome? failed = await run;
        output.WriteLine(seeds.Describe(request.Actors ? $"{request.Faults}, actors" : request.Faults));
        if (failed?.Failure is not { } failure)
        {
            return cancellationToken.IsCancellationRequested ? 1 : 0;
        }

        output.WriteLine($"seed {failed.Seed} FAILED: {failure.Invariant}: {failure.Message}");
        output.WriteLine("looking for the smallest run that shows it ...");
        Explain(failed, request, output);
        return 1;
    }

    private static SimulatedSeeds.Outcome Run(ulong seed, Request request)
    {
        if (request.Actors)
        {
            ActorSimulationResult actors = ActorSimulator.Run(ActorSchedule.Of(seed, request.Faults, request.Nodes));
            return new(seed, actors.Turns, actors.Acknowledged, actors.Failure, actors.Failure is null ? null : actors);
        }

        SimulationResult cores = Simulator.Run(SimulationSchedule.Of(seed, request.Faults, request.Nodes));
        int acknowledged = cores.Cluster.Writes.Count(w => w.State == WriteState.Acknowledged);
        return new(seed, cores.Cluster.Time.Steps, acknowledged, cores.Failure, cores.Failure is null ? null : cores);
    }

    private static void Explain(SimulatedSeeds.Outcome failed, Request request, TextWriter output)
    {
        (IReadOnlyList<string> description, IReadOnlyCollection<string> trace, string file) = Shrink(failed, request.Folder);
        string heading = $"the last {Math.Min(TraceLines, trace.Count)} of {trace.Count} events that led there:";
        foreach (string line in description.Skip(1).Append(heading).Concat(trace.TakeLast(TraceLines)))
        {
            output.WriteLine(line);
        }

        string nodes = request.Nodes is { } count ? $" --nodes={count}" : string.Empty;
        string actors = request.Actors ? " --actors" : string.Empty;
        output.WriteLine($"all of it: {file}");
        output.WriteLine($"again: ./build.sh simulate --seed={failed.Seed} --seeds=1 --faults={request.Faults}{nodes}{actors}");
    }

    private static (IReadOnlyList<string>, IReadOnlyCollection<string>, string) Shrink(SimulatedSeeds.Outcome failed, string folder)
    {
        if (failed.Result is ActorSimulationResult actors)
        {
            ActorFailureReport report = ActorFailureReport.Of(actors);
            return (report.Describe(), report.Trace, report.WriteTo(folder));
        }

        FailureReport cores = FailureReport.Of((SimulationResult)failed.Result!);
        return (cores.Describe(), cores.MinimalTrace(), cores.WriteTo(folder));
    }

    private sealed record Request(ulong First, int Count, int? Nodes, string Faults, string Folder, bool Actors)
    {
        /// <summary>Why such a run would check nothing; null if it makes sense.</summary>
        public string? Mistake => this switch
        {
            { Count: < 1 } => "--seeds must be at least 1.",
            { Nodes: < 1 or > 9 } => "--nodes must be from 1 to 9.",
            { Actors: true, Faults: "features" or "mistakes" } => $"--faults {Faults} runs without --actors.",
            _ => null,
        };
    }
}
