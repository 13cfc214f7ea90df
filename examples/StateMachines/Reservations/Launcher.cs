using System.Diagnostics;

namespace Reservations;

/// <summary>Runs all nodes on this machine, each in its own process. A deployment starts each with <c>--Raft:NodeId</c> instead.</summary>
public static class Launcher
{
    public static Task RunAsync(IConfiguration configuration, string[] args) =>
        Task.WhenAll(configuration.GetSection("Web").GetChildren().Select(async node =>
        {
            string[] arguments =
            [
                typeof(Launcher).Assembly.Location, .. args, $"--Raft:NodeId={node.Key}", $"--urls={node.Value}",
                $"--Raft:DataPath={Path.GetFullPath(configuration["Raft:DataPath"]!)}", "--Launched=true", "--environment=Development",
            ];
            using Process process = Process.Start(new ProcessStartInfo("dotnet", arguments) { RedirectStandardInput = true })!;
            Console.WriteLine($"Node {node.Key} is process {process.Id}, at {node.Value}");
            await process.WaitForExitAsync();
            Environment.ExitCode |= process.ExitCode;
        }));

    /// <summary>A node's standard input closes when the launcher ends, even if it is killed.</summary>
    public static void StopWithLauncher(this WebApplication app)
    {
        if (app.Configuration.GetValue<bool>("Launched"))
        {
            _ = Task.Factory.StartNew(Console.In.ReadToEnd, TaskCreationOptions.LongRunning)
                .ContinueWith(_ => app.Lifetime.StopApplication(), TaskScheduler.Default);
        }
    }
}
