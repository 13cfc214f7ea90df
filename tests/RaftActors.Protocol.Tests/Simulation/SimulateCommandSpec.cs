using System.CommandLine;
using Xunit;

namespace RaftActors.Protocol.Tests.Simulation;

/// <summary>The program that <c>./build.sh simulate</c> starts.</summary>
public sealed class SimulateCommandSpec
{
    [Fact]
    public async Task Seeds_that_pass_are_counted_and_the_exit_code_is_0()
    {
        (int code, string output) = await RunAsync("--seeds 3 --seed 5 --nodes 3 --faults network");

        Assert.Equal(0, code);
        Assert.Contains("3 of 3 seeds from 5 on (network)", output, StringComparison.Ordinal);
        Assert.Contains("nothing broken", output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--faults earthquake", "earthquake")]
    [InlineData("--seeds 0", "--seeds must")]
    [InlineData("--nodes 10", "--nodes must")]
    [InlineData("--faults features --actors", "without --actors")]
    public async Task What_makes_no_sense_is_refused_and_named(string arguments, string named)
    {
        (int code, string output) = await RunAsync(arguments);

        Assert.NotEqual(0, code);
        Assert.Contains(named, output, StringComparison.Ordinal);
    }

    private static async Task<(int Code, string Output)> RunAsync(string arguments)
    {
        using StringWriter output = new();
        InvocationConfiguration quiet = new() { Output = output, Error = output, ProcessTerminationTimeout = null };
        int code = await SimulateCommand.Create(output).Parse(arguments).InvokeAsync(quiet);
        return (code, output.ToString());
    }
}
