using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.Hosting.Tests;

/// <summary>The garbage collector's mode belongs to the process, so each case has its own.</summary>
[Trait("Tier", "Extended")]
public sealed class GcModeSpec(ITestOutputHelper output)
{
    [Theory]
    [InlineData("1", "SustainedLowLatency", "[EventId=911]")]
    [InlineData("0", "Batch", "[EventId=912]")]
    public async Task Large_state_must_change_only_the_default_mode_and_say_so(string isConcurrent, string mode, string line)
    {
        using ProcessGroup node = new(output);
        TestProgram program = TestProgram.Dotnet("RaftActors.Hosting.Tests.dll", nameof(BareHost), BareHost.LargeState, node.AddressOf(1));

        string[] printed = (await program.With("DOTNET_gcConcurrent", isConcurrent).In(node.Folder.Path).RunAsync()).MustBe(0).Lines;

        Assert.Contains(mode, printed);
        Assert.Single(printed, each => each.Contains(line, StringComparison.Ordinal));
    }
}
