using System.Diagnostics;

namespace RaftActors.Hosting.Tests;

/// <summary>Runs <c>raftactors</c> so that it can load the state machines of these tests.</summary>
internal static class ToolProcess
{
    public static Process Start(params string[] arguments)
    {
        string dependencies = Path.ChangeExtension(typeof(ToolProcess).Assembly.Location, "deps.json");
        string tool = Path.Combine(AppContext.BaseDirectory, "RaftActors.Node.dll");
        return Process.Start(new ProcessStartInfo("dotnet", ["exec", "--depsfile", dependencies, tool, .. arguments])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
    }

    public static async Task<(int Code, string Output)> RunAsync(string command, string? confirm = null)
    {
        using Process tool = Start([.. command.Split(' '), .. confirm is null ? (string[])[] : ["--confirm", confirm]]);
        string[] output = await Task.WhenAll(tool.StandardOutput.ReadToEndAsync(), tool.StandardError.ReadToEndAsync());
        await tool.WaitForExitAsync();
        return (tool.ExitCode, string.Concat(output));
    }
}
