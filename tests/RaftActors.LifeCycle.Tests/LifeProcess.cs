using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.LifeCycle.Tests;

/// <summary>The process in which tests run their lives. They share it, because the first life also pays for compiling the code.</summary>
public sealed class LifeProcess : IDisposable
{
    // A process keeps about 40 MB of each life.
    private const int MaxLives = 20;

    private TestProcess? _process;
    private int _lives;

    public async Task RunAsync(params IEnumerable<string> plans)
    {
        foreach (string plan in plans)
        {
            bool isReusable = false;
            try
            {
                TestProcess process = _process ??= Start();
                string answer = await process.AskAsync(plan);
                while (answer.Split(' ')[0] is not ("passed" or "FAILED"))
                {
                    answer = await process.ReadLineAsync();
                }

                if (answer.StartsWith("FAILED", StringComparison.Ordinal))
                {
                    await process.TypeAsync("\n");
                    Assert.Fail($"{answer}\n{await process.WaitAsync()}");
                }

                isReusable = ++_lives < MaxLives;
            }
            finally
            {
                if (!isReusable)
                {
                    Dispose();
                }
            }
        }
    }

    public void Dispose()
    {
        _process?.Dispose();
        (_process, _lives) = (null, 0);
    }

    private static TestProcess Start()
    {
        string traces = Path.Combine(Repository.Root, "artifacts", "simulation");
        return TestProgram.Dotnet(typeof(Program).Assembly.Location, "--plans-from-input", "--keep-going", "--out", traces)
            .LongRunning(TimeSpan.FromMinutes(8)).Start();
    }
}
