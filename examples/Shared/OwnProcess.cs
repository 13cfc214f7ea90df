using System.Diagnostics;

namespace Examples.Shared;

/// <summary>
/// This program again, as a process of its own, with its output in a file. It ends with this one, however that comes about.
/// </summary>
internal sealed class OwnProcess : IDisposable
{
    private readonly Process _process;

    /// <param name="logFile">Gets the output.</param>
    /// <param name="arguments">The command line.</param>
    /// <param name="heard">Is told each line of the output; null for nobody.</param>
    public OwnProcess(string logFile, IEnumerable<string> arguments, Action<string>? heard = null)
    {
        // Started by `dotnet PROGRAM.dll`, the process is called dotnet.
        bool isHosted = Path.GetFileNameWithoutExtension(Environment.ProcessPath) == "dotnet";
        IEnumerable<string> program = isHosted ? [typeof(OwnProcess).Assembly.Location] : [];
        _process = Process.Start(new ProcessStartInfo(Environment.ProcessPath!, program.Concat(arguments))
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,

            // A demonstration deletes its data folders to start afresh, which a node of production takes for a lost disk.
            Environment = { ["DOTNET_ENVIRONMENT"] = "Development" },
        })!;
        _ = KeepLogAsync(logFile, heard);
    }

    /// <summary>Ends it at once, as a loss of power would.</summary>
    public void Kill()
    {
        _process.Kill();
        _process.WaitForExit();
    }

    /// <summary>Closes its standard input, which tells a node to stop, and returns its exit code.</summary>
    public async Task<int> StopAsync()
    {
        _process.StandardInput.Close();
        await _process.WaitForExitAsync();
        return _process.ExitCode;
    }

    public void Dispose()
    {
        if (!_process.HasExited)
        {
            Kill();
        }

        _process.Dispose();
    }

    private async Task KeepLogAsync(string file, Action<string>? heard)
    {
        await using StreamWriter log = new(file, append: true) { AutoFlush = true };
        while (await _process.StandardOutput.ReadLineAsync() is { } line)
        {
            await log.WriteLineAsync(line);
            heard?.Invoke(line);
        }
    }
}
