using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.CompilerServices;
using Xunit;

namespace RaftActors.Tests.Shared.Processes;

/// <summary>
/// A process that a test started. Every wait has a time limit, and fails with what the process printed. Disposing kills it and its
/// children.
/// </summary>
internal sealed class TestProcess : IDisposable
{
    private const int MaxLimitsOfWait = 5;

    /// <summary>A process that computes for less within <see cref="Poll.Limit"/> is not just short of a core.</summary>
    private static readonly TimeSpan MinProgress = TimeSpan.FromSeconds(3);

    private readonly TestProgram _program;
    private readonly Process _process;
    private readonly ProcessOutput _output;
    private readonly ProcessOutput _errors;
    private volatile bool _isDisposed;

    public TestProcess(TestProgram program, Action<string>? onLine)
    {
        ProcessStartInfo info = new(program.Words[0], program.Words[1..])
        {
            WorkingDirectory = program.Folder,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        foreach ((string name, string? value) in program.Variables)
        {
            info.Environment.Remove(name);
            if (value is not null)
            {
                info.Environment[name] = value;
            }
        }

        _program = program;
        _process = Process.Start(info)!;
        _output = new ProcessOutput(_process.StandardOutput, onLine);
        _errors = new ProcessOutput(_process.StandardError, onLine);
        Id = _process.Id;
    }

    public int Id { get; }

    public bool HasExited => _isDisposed || _process.HasExited;

    public string Output => _output.Text;

    public string Errors => _errors.Text;

    /// <summary>How long it has computed so far. Zero once it has exited.</summary>
    public TimeSpan ProcessorTime
    {
        get
        {
            try
            {
                return HasExited ? TimeSpan.Zero : _process.TotalProcessorTime;
            }
            catch (Exception e) when (e is InvalidOperationException or Win32Exception)
            {
                return TimeSpan.Zero;
            }
        }
    }

    /// <summary>
    /// Returns a function for one wait of <see cref="Poll"/>, which tells whether the process is still at work. On a busy machine, a start
    /// that computes for ten seconds can take minutes. A process that spins gets only a few more limits.
    /// </summary>
    public Func<bool> WatchProgress()
    {
        TimeSpan seen = ProcessorTime;
        int limits = 0;
        return () =>
        {
            TimeSpan before = seen;
            seen = ProcessorTime;
            return seen - before >= MinProgress && ++limits < MaxLimitsOfWait;
        };
    }

    public Task TypeAsync(string text) => _process.StandardInput.WriteAsync(text);

    /// <summary>The next line of its output. One call at a time.</summary>
    public async Task<string> ReadLineAsync() =>
        await WithinAsync(_output.ReadLineAsync(), "print a line")
        ?? throw new IOException($"Expected another line, but {await WaitAsync()}");

    /// <summary>Types a line and returns the next line of its output.</summary>
    public async Task<string> AskAsync(string line)
    {
        await TypeAsync(line + '\n');
        return await ReadLineAsync();
    }

    /// <summary>Waits until its output or its errors contain the text.</summary>
    public Task PrintsAsync(string text) => UntilAsync(
        () => Task.FromResult((Output + Errors).Contains(text, StringComparison.Ordinal)), $"it prints '{text}'");

    /// <summary>Waits for a condition, and fails at once if the process exits first.</summary>
    public async Task UntilAsync(Func<Task<bool>> condition, [CallerArgumentExpression(nameof(condition))] string what = "")
    {
        try
        {
            await Poll.UntilAsync(HoldsAsync, holds => holds, what: what, hasProgressed: WatchProgress());
        }
        catch (TimeoutException e)
        {
            throw new TimeoutException($"{e.Message}\n{this}", e);
        }

        async Task<bool> HoldsAsync()
        {
            ProcessResult? result = HasExited ? await WaitAsync() : null;
            bool holds = await condition();
            Assert.True(holds || result is null, $"Waited until {what}, but {result}");
            return holds;
        }
    }

    /// <summary>Waits until it has exited and all that it printed has been read.</summary>
    public Task<ProcessResult> WaitAsync()
    {
        return WithinAsync(ResultAsync(), "exit");

        async Task<ProcessResult> ResultAsync()
        {
            await Task.WhenAll(_process.WaitForExitAsync(), _output.Closed, _errors.Closed).ConfigureAwait(false);
            return new ProcessResult(_process.ExitCode, Output, Errors) { Program = _program };
        }
    }

    /// <summary>As kill -9. The signal is sent before this method returns.</summary>
    public Task<ProcessResult> KillAsync()
    {
        _process.Kill();
        return WaitAsync();
    }

    /// <summary>Sends SIGTERM and waits until it has exited.</summary>
    public Task<ProcessResult> TerminateAsync()
    {
        Assert.False(HasExited, $"It exited before SIGTERM: {this}");
        Signal("TERM");
        return WaitAsync();
    }

    /// <param name="name">As <c>kill</c> takes it: TERM, STOP or CONT.</param>
    public void Signal(string name)
    {
        // The ID of a process that has exited may be another's by now.
        if (!HasExited)
        {
            using Process kill = Process.Start("sh", ["-c", $"kill -{name} {Id}"]);
            kill.WaitForExit();
            Assert.True(kill.ExitCode == 0 || HasExited, $"SIG{name} was not delivered to '{_program}'.");
        }
    }

    public void Dispose()
    {
        if (_isDisposed)
        {
            return;
        }

        _process.Kill(entireProcessTree: true);
        _process.WaitForExit();
        _isDisposed = true;
        _process.StandardInput.BaseStream.Dispose();
        _process.Dispose();
    }

    public override string ToString() => $"'{_program}' printed:\n{Output}{Errors}";

    private async Task<T> WithinAsync<T>(Task<T> task, string what)
    {
        try
        {
            return await task.WaitAsync(_program.Limit).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            throw new TimeoutException($"The process did not {what} within {_program.Limit}. {this}");
        }
    }
}
