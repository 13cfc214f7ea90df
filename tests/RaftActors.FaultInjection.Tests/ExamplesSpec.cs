using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.FaultInjection.Tests;

/// <summary>The examples run, and end as their READMEs say.</summary>
public sealed class ExamplesSpec
{
    [Fact]
    public async Task Counter_must_still_have_its_count()
    {
        string output = await RunAsync(TestProgram.Dotnet("Counter.dll"));
        Assert.Equal(
            """
            1000 increments are committed
            500 more are committed without the first leader
            the member that came back reads 1500
            count: 1500
            """,
            output.TrimEnd(),
            ignoreLineEndingDifferences: true);
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Demo_must_lose_nothing_and_continue_on_its_data()
    {
        // A repository in small: what the demo looks for, and something to load.
        using TemporaryFolder folder = new();
        File.WriteAllText(folder.File("RaftActors.sln"), "");
        string config = Directory.CreateDirectory(folder.File("config/demo")).FullName;
        foreach (string file in Directory.GetFiles(Path.Combine(Repository.Root, "config", "demo")))
        {
            File.Copy(file, Path.Combine(config, Path.GetFileName(file)));
        }

        File.WriteAllLines(
            folder.File("input.txt"),
            Enumerable.Range(1, 20_000).Select(i => $"line {i}: \u00e9\u00e8 \U0001F600 {new string('x', i % 100)}"));
        TestProgram demo = TestProgram.Dotnet("Demo.dll").In(folder.Path);
        string output = await RunAsync(demo);
        Assert.Matches(@"pause: \d+ ms; failed requests: 0 of \d+", output);
        Assert.Contains("each acknowledged request got a number of its own", output, StringComparison.Ordinal);
        Assert.Contains("kill -9 of node", output, StringComparison.Ordinal);
        Assert.Contains("Nothing lost", output, StringComparison.Ordinal);
        Assert.Contains("all 4 nodes have applied entry", output, StringComparison.Ordinal);
        Assert.Contains("the members are 1, 2, 3 again", output, StringComparison.Ordinal);
        Assert.NotEmpty(Directory.GetFiles(folder.File("data/demo/node1/1/wal")));

        Assert.Contains("Continuing on the data of 1 former run(s): all ", await RunAsync(demo), StringComparison.Ordinal);
    }

    private static async Task<string> RunAsync(TestProgram example) =>
        (await example.LongRunning(TimeSpan.FromMinutes(3)).RunAsync()).MustBe(0).Text;
}
