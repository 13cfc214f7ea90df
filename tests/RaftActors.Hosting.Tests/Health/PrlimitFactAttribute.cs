namespace RaftActors.Hosting.Tests.Health;

/// <summary>A test that changes the limits of a running process, which only Linux can do.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class PrlimitFactAttribute : FactAttribute
{
    public const string Program = "/usr/bin/prlimit";

    public PrlimitFactAttribute() => Skip = File.Exists(Program) ? null : $"{Program} of util-linux is not installed.";
}
