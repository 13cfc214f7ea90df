using RaftActors.Sqlite.Tests.Engine;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Sqlite.Tests.Runtimes;

[Trait("Tier", "Extended")]
public sealed class NextRuntimeSpec
{
    [Fact]
    public async Task Engine_must_store_and_read_the_same_values_on_the_next_runtime()
    {
        using TemporaryFolder folder = new();
        string host = await NextRuntime.InstallAsync(folder.Path);
        TestProgram tests = new(
            TestProgram.DotnetHost, "test", typeof(DecimalSpec).Assembly.Location,
            "--filter", $"FullyQualifiedName~{typeof(DecimalSpec).Namespace}&Tier!=Extended",
            "--logger", "console;verbosity=normal", "--", $"RunConfiguration.DotNetHostPath={host}");

        ProcessResult run = await tests.In(folder.Path).With("DOTNET_ROLL_FORWARD", "Major").RunAsync();

        run.MustBe(0, $".NET {NextRuntime.Version}").MustBe(0, $"Passed {typeof(DecimalSpec).FullName}");
    }
}
