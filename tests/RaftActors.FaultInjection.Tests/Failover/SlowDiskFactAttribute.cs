namespace RaftActors.FaultInjection.Tests.Failover;

/// <summary>A test that compiles tests/Shared/SlowDisk/slow_disk.c.</summary>
internal sealed class SlowDiskFactAttribute : FactAttribute
{
    public const string Compiler = "/usr/bin/cc";

    public SlowDiskFactAttribute() =>
        Skip = OperatingSystem.IsLinux() && File.Exists(Compiler) ? null : $"This test needs Linux and {Compiler}.";
}
