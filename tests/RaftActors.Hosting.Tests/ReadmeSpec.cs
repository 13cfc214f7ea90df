using RaftActors.Tests.Shared;
using Xunit.Abstractions;

namespace RaftActors.Hosting.Tests;

/// <summary>The first program of the README: it is printed as it is built, and does what the README says.</summary>
public sealed class ReadmeSpec(ITestOutputHelper output)
{
    [Fact]
    public void Program_must_be_printed_as_it_is()
    {
        string readme = File.ReadAllText(Path.Combine(Repository.Root, "README.md")).ReplaceLineEndings("\n");
        string program = Path.Combine(Repository.Root, "examples", "StateMachines", "WebCounter", "Program.cs");
        Assert.Contains(File.ReadAllText(program).ReplaceLineEndings("\n"), readme, StringComparison.Ordinal);
    }

    [Fact]
    public Task Three_processes_must_count_together_and_survive_the_loss_of_one() =>
        ReadmeCounter.MustCountTogetherAsync("WebCounter.dll", output);
}
