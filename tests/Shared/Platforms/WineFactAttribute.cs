using System.Runtime.InteropServices;
using RaftActors.Tests.Shared.Processes;
using Xunit;

namespace RaftActors.Tests.Shared;

/// <summary>A test that needs <see cref="Wine"/>. Where that is not available, it is skipped and says why.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class WineFactAttribute : FactAttribute
{
    public WineFactAttribute() => Skip = Absence;

    /// <summary>Why Wine cannot run here; null if it can.</summary>
    internal static string? Absence { get; } = Task.Run(FindAbsenceAsync).GetAwaiter().GetResult();

    private static async Task<string?> FindAbsenceAsync()
    {
        const string Needs = "This test did not run. It needs Linux x64 with Wine and iproute2, and the right to create network namespaces";
        if (!OperatingSystem.IsLinux() || RuntimeInformation.OSArchitecture != Architecture.X64)
        {
            return $"{Needs}.";
        }

        try
        {
            using NetworkNamespace probe = await NetworkNamespace.CreateOuterAsync();
            await probe.RunAsync("wineserver --version");
            return null;
        }
        catch (Exception e)
        {
            return $"{Needs}: {e.Message}";
        }
    }
}
