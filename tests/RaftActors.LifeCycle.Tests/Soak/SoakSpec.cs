using System.Xml.Linq;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.LifeCycle.Tests.Soak;

/// <summary>Keeps <c>./build.sh soak</c> working. It is too short to say anything about growth.</summary>
[Trait("Tier", "Extended")]
public sealed class SoakSpec
{
    [Fact]
    public async Task A_short_soak_must_inject_faults_find_the_data_right_and_plot_every_measure()
    {
        using TemporaryFolder folder = new();
        TestProgram soak = Soak("--minutes", "2", "--fault-seconds", "10", "--seed", $"{TestSeed.Fresh()}", "--out", folder.Path);

        ProcessResult result = await soak.LongRunning(TimeSpan.FromMinutes(10)).RunAsync();

        Assert.Matches(@"The data is right after [1-9]\d* writes and [1-9]\d* faults", result.MustBe(0, "Growth is not judged").Output);
        string samples = await File.ReadAllTextAsync(folder.File("samples.csv"));
        Assert.All(Measure.Plotted, measure => Assert.Matches($@",{measure.Name},[^,]*,[1-9]", samples));
        Assert.Equal(
            Measure.Plotted.Length,
            XElement.Load(folder.File("plot.svg")).Elements().Count(panel => panel.Elements().Any(e => e.Name.LocalName == "polyline")));
    }

    [Fact]
    public async Task A_wrong_duration_must_be_refused() =>
        (await Soak("--minutes", "1h").RunAsync()).MustBe(1, "--minutes is '1h', and must be a whole number from 1 to 10080.");

    private static TestProgram Soak(params string[] options)
    {
        string configuration = new DirectoryInfo(AppContext.BaseDirectory).Parent!.Name;
        string service = Path.Combine(Repository.Root, "tests", "Benchmarks", "SoakNode", "bin", configuration, "net10.0", "SoakNode.dll");

        // The runner gives this project's session a small share of the processor, which is meant for tests in virtual time.
        return new(["setsid", TestProgram.DotnetHost, typeof(Program).Assembly.Location, "soak", "--service", service, .. options]);
    }
}
