using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.FaultInjection.Tests.Platforms;

/// <summary>A test that runs programs of these platforms. Where something is missing for that, it is skipped and says why.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class PlatformFactAttribute : FactAttribute
{
    private static readonly string? CommonAbsence =
        OperatingSystem.IsLinux() && RuntimeInformation.OSArchitecture == Architecture.X64
            ? Probe("curl, iproute2 and the right to create network namespaces", EnterNetworkAsync)
            : "This test did not run. It needs Linux x64.";

    private static readonly ConcurrentDictionary<Platform, string?> Absences = new();

    public PlatformFactAttribute(params Platform[] platforms) =>
        Skip = CommonAbsence
            ?? platforms.Select(platform => Absences.GetOrAdd(platform, FindAbsence)).FirstOrDefault(why => why is not null);

    private static string? FindAbsence(Platform platform) => platform switch
    {
        Platform.Windows => WineFactAttribute.Absence,
        Platform.Musl => Probe("musl, a C compiler, and libstdc++ and OpenSSL as Debian 12 has them", LoadMuslAsync),
        Platform.Arm64 => Probe("qemu-user-static, and arm64's libraries, which .ci/run --extended fetches", EmulateAsync),
        _ => null,
    };

    private static string? Probe(string needs, Func<Task> attempt)
    {
        try
        {
            Task.Run(attempt).GetAwaiter().GetResult();
            return null;
        }
        catch (Exception e)
        {
            return $"This test did not run. It needs {needs}: {e.Message}";
        }
    }

    private static async Task EnterNetworkAsync()
    {
        using NetworkNamespace network = await NetworkNamespace.CreateOuterAsync();
        await network.RunAsync("curl --version");
    }

    private static async Task LoadMuslAsync()
    {
        using TemporaryFolder folder = new();
        await MuslLibraries.InstallAsync(folder.Path);
    }

    private static async Task EmulateAsync() =>
        (await new TestProgram(Machine.Qemu, Path.Combine(Machine.Arm64Root, "lib", "ld-linux-aarch64.so.1"), "--version").RunAsync())
            .MustBe(0);
}
