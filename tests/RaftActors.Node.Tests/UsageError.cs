using RaftActors.Tests.Shared.Processes;
using Xunit;

namespace RaftActors.Node.Tests;

internal static class UsageError
{
    /// <summary>The option must be refused by its name.</summary>
    public static async Task MustNameAsync(string command, string option, string value) =>
        Assert.Contains(option, (await Tool.RunAsync(command, option, value)).MustBe(ExitCode.Usage).Errors, StringComparison.Ordinal);
}
