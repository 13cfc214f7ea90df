using System.Diagnostics;
using System.Text;
using System.Text.Json;
using Akka.Configuration;
using RaftActors.Node.Commands;
using RaftActors.Tests.Shared;
using Xunit;

namespace RaftActors.Node.Tests;

/// <summary>Runs the program as a process of its own, as a user would.</summary>
internal sealed class Run : IDisposable
{
    private readonly StringBuilder _output = new();
    private readonly StringBuilder _errors = new();
    private readonly Process _process;

    public Run(params string[] arguments)
        : this(null, arguments)
    {
    }

    private Run(string? folder, string[] arguments)
    {
        ProcessStartInfo info = new("dotnet") { RedirectStandardOutput = true, RedirectStandardError = true, UseShellExecute = false };
        info.WorkingDirectory = folder ?? info.WorkingDirectory;

        // These processes live for seconds. .NET prepares for hours: it observes code that runs often and compiles it once more, which is half
        // of the processor time that they take. The numbers are hexadecimal.
        info.Environment["DOTNET_TieredPGO"] = "0";
        info.Environment["DOTNET_TC_CallCountThreshold"] = "1000";
        info.Environment["DOTNET_TC_CallCountingDelayMs"] = "100";
        info.ArgumentList.Add(typeof(ExitCode).Assembly.Location);
        foreach (string argument in arguments)
        {
            info.ArgumentList.Add(argument);
        }

        _process = new Process { StartInfo = info };
        _process.OutputDataReceived += (_, e) => Add(_output, e.Data);
        _process.ErrorDataReceived += (_, e) => Add(_errors, e.Data);
        _process.Start();
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    public string Output => Text(_output);

    public string Errors => Text(_errors);

    public bool HasEnded => _process.HasExited;

    /// <summary>The program, started in a folder.</summary>
    public static Run In(string folder, params string[] arguments) => new(folder, arguments);

    public static async Task<(int Code, string Output, string Errors)> ToEndAsync(params string[] arguments)
    {
        using Run run = new(arguments);
        int code = await run.WaitAsync();
        return (code, run.Output, run.Errors);
    }

    /// <summary>The option must be refused by its name.</summary>
    public static async Task MustBeUsageErrorAsync(string command, string option, string value)
    {
        (int code, _, string errors) = await ToEndAsync(command, option, value);

        Assert.Equal(ExitCode.Usage, code);
        Assert.Contains(option, errors, StringComparison.Ordinal);
    }

    public async Task<int> WaitAsync()
    {
        using CancellationTokenSource timeout = new(TimeSpan.FromSeconds(180));
        await _process.WaitForExitAsync(timeout.Token);
        return _process.ExitCode;
    }

    /// <summary>Waits for a condition. Fails with the program's output if the program ends first or two minutes pass.</summary>
    public Task UntilAsync(Func<Task<bool>> condition) => Poll.UntilAsync(
        async () => (HasEnded, Holds: await condition(), Output, Errors),
        seen =>
        {
            Assert.True(seen.Holds || !seen.HasEnded, seen.Output + seen.Errors);
            return seen.Holds;
        },
        TimeSpan.FromMinutes(2),
        "the expected state of the program");

    public Task UntilOutputAsync(string text) => UntilAsync(() => Task.FromResult(Output.Contains(text, StringComparison.Ordinal)));

    public void Terminate() => Signal("TERM");

    public void Signal(string name)
    {
        using Process kill = Process.Start("kill", [$"-{name}", $"{_process.Id}"]);
        kill.WaitForExit();
    }

    public void Dispose()
    {
        if (!_process.HasExited)
        {
            _process.Kill(entireProcessTree: true);
            _process.WaitForExit();
        }

        _process.Dispose();
    }

    private static void Add(StringBuilder text, string? line)
    {
        lock (text)
        {
            if (line is not null)
            {
                text.AppendLine(line);
            }
        }
    }

    private static string Text(StringBuilder text)
    {
        lock (text)
        {
            return text.ToString();
        }
    }

    /// <summary>What a node with one stream says of it; null when it does not answer, or answers before its stream is there.</summary>
    /// <remarks>It asks from this process: a process for each poll would take the processors from the node that it waits for.</remarks>
    public static async Task<JsonElement?> StatusAsync(int port)
    {
        IReadOnlyList<string> lines = [];
        await AskingSystem.AskAsync(
            "raftactors-status",
            Config.Empty,
            async admin =>
            {
                try
                {
                    lines = await admin.GetStatusAsync($"127.0.0.1:{port}", "raftactors", TimeSpan.FromSeconds(30));
                }
                catch (NodeUnreachableException)
                {
                    // The caller asks again, and should not do so at once.
                    await Task.Delay(200);
                }

                return ExitCode.Ok;
            },
            CancellationToken.None);
        return lines is [{ } status] ? JsonDocument.Parse(status).RootElement : null;
    }
}
