using Xunit.Abstractions;
using static RaftActors.FaultInjection.Tests.Platforms.Platform;

namespace RaftActors.FaultInjection.Tests.Platforms;

/// <summary>One published service and the tool go through the same <see cref="ServiceLife"/> on each platform.</summary>
[Trait("Tier", "Extended")]
public sealed class PlatformsSpec(ITestOutputHelper output)
{
    [PlatformFact(Windows)]
    public Task A_service_must_lose_no_write_as_win_x64_under_Wine() => LiveAsync(Windows, Windows, Windows);

    [PlatformFact(Musl)]
    public Task A_service_must_lose_no_write_on_musl() => LiveAsync(Musl, Musl, Musl);

    [PlatformFact(Arm64)]
    public Task A_service_must_lose_no_write_as_linux_arm64_under_qemu() => LiveAsync(Arm64, Arm64, Arm64);

    [PlatformFact(NextRuntime)]
    public Task A_service_must_lose_no_write_on_the_next_runtime() => LiveAsync(NextRuntime, NextRuntime, NextRuntime);

    [PlatformFact(Windows, Musl, Arm64, NextRuntime)]
    public Task A_service_must_lose_no_write_in_a_mixed_cluster() => LiveAsync(Windows, Musl, Arm64, NextRuntime);

    private async Task LiveAsync(params Platform[] platforms)
    {
        await using Machine machine = new();
        await machine.PrepareAsync(platforms);
        using ServiceNodes nodes = new(output, machine, platforms);
        await new ServiceLife(nodes).RunAsync();
    }
}
