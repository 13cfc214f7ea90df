namespace RaftActors.Sqlite.Tests.Members;

/// <summary>A test of Windows' sharing rules.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class WindowsTheoryAttribute : TheoryAttribute
{
    public WindowsTheoryAttribute() =>
        Skip = OperatingSystem.IsWindows() ? null : "Only Windows protects open files. WineSpec runs this test in the extended tier.";
}
