namespace RaftActors.FaultInjection.Tests.Platforms;

/// <summary>What a Linux x64 machine can run besides its own runtime.</summary>
internal enum Platform
{
    /// <summary>win-x64 under Wine.</summary>
    Windows,

    /// <summary>linux-musl-x64, as in an Alpine image.</summary>
    Musl,

    /// <summary>linux-arm64 under qemu.</summary>
    Arm64,

    /// <summary>The next major version of .NET.</summary>
    NextRuntime,
}
