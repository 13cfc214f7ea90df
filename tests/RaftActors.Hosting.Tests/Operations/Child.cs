using System.Collections.Concurrent;
using System.Diagnostics;
using System.Threading.Channels;

namespace RaftActors.Hosting.Tests.Operations;

/// <summary>A process that a test started, with what it has printed. Disposing kills it.</summary>
internal sealed class Child : IDisposable
{
    private readonly ConcurrentQueue<string?> _output = new();
    private readonly ConcurrentQueue<string?> _errors = new();
    private readonly Channel<string?> _unread = Channel.CreateUnbounded<string?>();
    private readonly Process _process;

    public Child(string folder, params string[] command)
    {
        ProcessStartInfo info = new(command[0], command[1..])
        {
            WorkingDirectory = folder,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };

        // These processes live for seconds, and recompiling hot code would take half of their processor time. Hexadecimal.
        info.Environment["DOTNET_TieredPGO"] = "0";
        info.Environment["DOTNET_TC_CallCountThreshold"] = "1000";
        info.Environment["DOTNET_TC_CallCountingDelayMs"] = "100";
        _process = new Process { StartInfo = info };
        _process.OutputDataReceived += (_, e) => _output.Enqueue(e.Data);
        _process.OutputDataReceived += (_, e) => _unread.Writer.TryWrite(e.Data);
        _process.ErrorDataReceived += (_, e) => _errors.Enqueue(e.Data);
        _process.Start();
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    /// <summary>The command that starts <c>raftactors</c>.</summary>
    public static string[] Tool { get; } = ["dotnet", Path.Combine(AppContext.BaseDirectory, "RaftActors.Node.dll")];

    public int Id => _process.Id;

    public bool HasEnded => _process.HasExited;

    public string Output => string.Join('\n', _output).Trim();

    public string Errors => string.Join('\n', _errors).Trim();

    public static async Task<Outcome> RunAsync(string folder, params string[] command)
    {
        using Child child = new(folder, command);
        return await child.WaitAsync();
    }

    public static Task<Outcome> ToolAsync(string folder, string arguments) => RunAsync(folder, [.. Tool, .. arguments.Split(' ')]);

    /// <summary>Writes a line to its input and returns the next line of its output. One call at a time.</summary>
    public async Task<string> AskAsync(string line)
    {
        await _process.StandardInput.WriteLineAsync(line);
        return await _unread.Reader.ReadAsync().AsTask().WaitAsync(TimeSpan.FromMinutes(3))
            ?? throw new IOException($"The process ended before it answered '{line}': {Errors}");
    }

    public async Task<Outcome> WaitAsync()
    {
        await _process.WaitForExitAsync().WaitAsync(TimeSpan.FromMinutes(5));
        return new Outcome(_process.ExitCode, Output, Errors);
    }

    public void Dispose()
    {
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
    }
}

/// <summary>How a process ended.</summary>
internal sealed record Outcome(int Code, string Output, string Errors)
{
    public bool Is(int code, string text = "") => Code == code && (Output + Errors).Contains(text, StringComparison.Ordinal);

    public Outcome MustBe(int code, string text = "")
    {
        Assert.True(Is(code, text), $"Expected exit code {code} and '{text}', but got {this}");
        return this;
    }
}
