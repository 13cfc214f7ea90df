using System.ComponentModel;
using System.Diagnostics;

namespace RaftActors.Runner;

/// <summary>Runs the short programs that prepare a run.</summary>
internal static class Command
{
    /// <returns>Its exit code, which is -1 if it is not installed, and its standard output.</returns>
    public static async Task<(int ExitCode, string Output)> RunAsync(string program, params string[] arguments)
    {
        try
        {
            using Process process = Process.Start(new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true })!;
            string output = await process.StandardOutput.ReadToEndAsync();
            await process.WaitForExitAsync();
            return (process.ExitCode, output);
        }
        catch (Win32Exception e)
        {
            return (-1, e.Message);
        }
    }
}
