using System.Text;
using System.Text.RegularExpressions;
using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Model;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>Runs the real <c>raftactors</c> program in this process, on a machine of its own.</summary>
internal sealed partial class Tool(Cluster cluster)
{
    /// <summary>A fault is under way or has just ended, so a command may fail. It must succeed when it is repeated.</summary>
    public bool MayFail => cluster.Turmoil is not null;

    /// <summary>The next command is killed while it runs.</summary>
    public bool KillsNext { get; set; }

    /// <summary>The output of the latest command that asked for a confirmation.</summary>
    public string Preview { get; private set; } = "";

    /// <summary>Runs a command once. For <c>restore</c>, <paramref name="offline"/> is the node whose disk and settings it gets.</summary>
    public async Task<Result> RunAsync(string[] words, ServiceNode? offline = null)
    {
        Machine machine = cluster.NewMachine(offline?.Disk);
        string[] arguments = [.. words, "--config", cluster.WriteSettings(machine, offline)];
        StringBuilder output = new();
        TimeSpan began = EventLoop.Current.Now;
        cluster.Trace.Note($"  raftactors {string.Join(' ', words)}");
        Task<int> run = ConsoleCapture.RunAsync(
            () => Node.Program.Main(offline is null ? [.. arguments, "--system", AppHost.SystemName] : arguments), output);
        if (KillsNext)
        {
            KillsNext = false;
            int writesLeft = 1 + cluster.Random.Next(20);
            machine.OnWrite = () =>
            {
                if (--writesLeft == 0)
                {
                    machine.Kill();
                }
            };
            await Task.WhenAny(run, EventLoop.DelayAsync(offline is null ? 0.01 + (cluster.Random.NextDouble() * 0.1) : 15));
            machine.Kill();
            cluster.Trace.Note("  the tool is killed");
            return new Result(137, string.Empty, TimeSpan.Zero);
        }

        await Task.WhenAny(run, EventLoop.DelayAsync(400));
        ViolationException.ThrowUnless(run.IsCompleted, "command hangs", () => $"{string.Join(' ', words)}: {output}");

        // A status is long, and has the memory of this process.
        IEnumerable<string> lines = output.ToString().TrimEnd().Split('\n').Where(line => words[0] != "status" || !line.StartsWith('{'));
        cluster.Trace.Note($"  exit code {run.Result}: {string.Join("\n             ", lines)}");
        return new Result(run.Result, output.ToString(), EventLoop.Current.Now - began);
    }

    /// <summary>Runs a command once, and again with the confirmation if it asks for one.</summary>
    public async Task<Result> RunConfirmedAsync(string[] words, ServiceNode? offline = null)
    {
        Result result = await RunAsync(words, offline);
        if (Confirmation().Match(result.Output) is not { Success: true } asked)
        {
            return result;
        }

        Preview = result.Output;
        return await RunAsync([.. words, "--confirm", asked.Groups[1].Value], offline);
    }

    /// <summary>Runs a command that needs neither settings nor a network, and returns its exit code.</summary>
    public async Task<int> RunOnFilesAsync(string[] words)
    {
        StringBuilder output = new();
        int code = await ConsoleCapture.RunAsync(() => Node.Program.Main(words), output);
        cluster.Trace.Note($"  raftactors {string.Join(' ', words)} ends with {code}: {output.ToString().TrimEnd()}");
        return code;
    }

    /// <summary>Runs a command until it succeeds, with the confirmation that it asks for if <paramref name="confirms"/> is set.</summary>
    public async Task<Result> DoAsync(
        string words, bool confirms = false, ServiceNode? offline = null, Func<Result, Task<bool>>? isDone = null)
    {
        for (int attempt = 1; ; attempt += cluster.Turmoil!.IsCompleted ? 1 : 0)
        {
            Result result = await (confirms ? RunConfirmedAsync(words.Split(' '), offline) : RunAsync(words.Split(' '), offline));
            if (result.ExitCode == 0 || (MayFail && isDone is not null && await isDone(result)))
            {
                return result;
            }

            ViolationException.ThrowUnless(MayFail && attempt < 8, $"{words.Split(" --")[0]} fails", () => $"{words}: {result.Output}");
            await EventLoop.DelayAsync(3);
        }
    }

    [GeneratedRegex("--confirm \"([^\"]+)\"")]
    private static partial Regex Confirmation();

    internal sealed record Result(int ExitCode, string Output, TimeSpan Duration);
}
