using Xunit;

namespace RaftActors.Node.Tests;

/// <summary>A test of a script that needs python3 and reads /proc.</summary>
internal sealed class PythonFactAttribute : FactAttribute
{
    private static readonly string? Absence =
        OperatingSystem.IsLinux() && (Environment.GetEnvironmentVariable("PATH") ?? string.Empty).Split(Path.PathSeparator)
            .Any(folder => File.Exists(Path.Combine(folder, "python3")))
            ? null
            : "This test needs python3 on Linux.";

    public PythonFactAttribute() => Skip = Absence;
}
