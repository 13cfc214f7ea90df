using System.Globalization;
using System.Text.Json;
using RaftActors.Hosting.Tests.Operations;

namespace RaftActors.Hosting.Tests.Health;

/// <summary>Starts the programs beside the tests so that their settings can name state machines of the tests.</summary>
internal static class Programs
{
    public static Child Start(string folder, string program, params string[] arguments) => new(
        folder,
        [
            // .NET aborts a process whose thread pool wants to grow while no file can be opened.
            "env", "DOTNET_ThreadPool_ForceMaxWorkerThreads=2", "DOTNET_ThreadPool_ThreadsToKeepAlive=-1",
            "dotnet", "exec", "--depsfile", Beside("RaftActors.Hosting.Tests.deps.json"), Beside(program), .. arguments,
        ]);

    /// <summary>The README's counter as a single node.</summary>
    public static Child StartCounter(string folder, int peerPort, int webPort, string hocon)
    {
        Dictionary<int, string> nodes = new() { [1] = $"127.0.0.1:{peerPort}" };
        File.WriteAllText(Path.Combine(folder, "appsettings.json"), JsonSerializer.Serialize(new
        {
            Raft = new { NodeId = 1, Nodes = nodes, DataPath = Path.Combine(folder, "data"), Hocon = hocon },
            Logging = new { LogLevel = new Dictionary<string, string> { ["Microsoft.AspNetCore"] = "Warning" } },
        }));
        return Start(folder, "WebCounter.dll", "--urls", $"http://127.0.0.1:{webPort}");
    }

    public static Task PrintsAsync(this Child child, string text) => Wait.UntilAsync(
        () =>
        {
            Assert.False(child.HasEnded, child.Output + child.Errors);
            return Task.FromResult(child.Output.Contains(text, StringComparison.Ordinal));
        },
        text);

    public static async Task<Outcome> TerminateAsync(this Child child)
    {
        (await Child.RunAsync(Path.GetTempPath(), "kill", "-TERM", child.Id.ToString(CultureInfo.InvariantCulture))).MustBe(0);
        return await child.WaitAsync().WaitAsync(TimeSpan.FromMinutes(1));
    }

    private static string Beside(string file) => Path.Combine(AppContext.BaseDirectory, file);
}
