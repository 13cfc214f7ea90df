using System.Runtime.InteropServices;

namespace RaftActors.Tests.Shared;

/// <summary>A private installation of the next major version of .NET.</summary>
internal static class NextRuntime
{
    public const string Version = "11.0.0";

    /// <returns>Its <c>dotnet</c>, which finds no other runtime.</returns>
    public static async Task<string> InstallAsync(string folder)
    {
        await RuntimePacks.InstallAsync(folder, $"linux-{RuntimeInformation.ProcessArchitecture}".ToLowerInvariant(), Version);
        FileInfo host = new(Environment.ProcessPath!);
        return host.CopyTo(Path.Combine(folder, host.Name)).FullName;
    }
}
