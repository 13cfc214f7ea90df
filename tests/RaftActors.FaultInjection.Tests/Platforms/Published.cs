using System.Collections.Concurrent;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.FaultInjection.Tests.Platforms;

/// <summary>The service and the tool as <c>dotnet publish</c> makes them for a platform. Later runs publish incrementally.</summary>
/// <param name="Service">Its path without an extension.</param>
/// <param name="Tool">The same.</param>
internal sealed record Published(string Service, string Tool)
{
    private static readonly string Output = Path.Combine(Repository.Root, "artifacts", "platforms");
    private static readonly ConcurrentDictionary<Platform, Task<Published>> Done = new();

    public static string Sources { get; } = Path.Combine(Repository.Root, "tests", "RaftActors.FaultInjection.Tests", "Platforms");

    /// <summary>One call at a time, because all platforms share the libraries' build.</summary>
    public static Task<Published> ForAsync(Platform platform) => Done.GetOrAdd(platform, PublishAsync);

    /// <summary>Null for a portable build, which runs on an installed runtime.</summary>
    public static string? RuntimeIdentifierOf(Platform platform) => platform switch
    {
        Platform.Windows => "win-x64",
        Platform.Musl => "linux-musl-x64",
        Platform.Arm64 => "linux-arm64",
        _ => null,
    };

    private static async Task<Published> PublishAsync(Platform platform)
    {
        string? runtime = RuntimeIdentifierOf(platform);
        string service = await PublishAsync(runtime, Path.Combine(Sources, "Service"), "service");

        // Users get the tool as IL, but under qemu the JIT compiler would take most of the run.
        string tool = await PublishAsync(runtime, "src/RaftActors.Node", "tool", $"-p:PublishReadyToRun={platform == Platform.Arm64}");
        return new Published(Path.Combine(service, "Service"), Path.Combine(tool, runtime is null ? "RaftActors.Node" : "raftactors"));
    }

    // With a build folder of its own, because other tests are running from the projects' own.
    private static async Task<string> PublishAsync(string? runtime, string project, string name, params string[] options)
    {
        string folder = Path.Combine(Output, runtime ?? "portable", name);

        // Otherwise files of an earlier run would stay, and publishing replaces only older ones.
        TemporaryFolder.Delete(folder);
        string[] target = runtime is null ? [] : ["-r", runtime, "--self-contained"];
        TestProgram publish = new(
        [
            TestProgram.DotnetHost, "publish", project, "-c", "Release", .. target, .. options, "-v", "quiet", "-o", folder,
            "--artifacts-path", Path.Combine(Output, "build"), "-p:RunAnalyzers=false",
            $"-p:CustomAfterMicrosoftCommonTargets={Path.Combine(Sources, "Publish.targets")}",
        ]);
        (await publish.In(Repository.Root).AsBuild().LongRunning(TimeSpan.FromMinutes(20)).RunAsync()).MustBe(0);
        return folder;
    }
}
