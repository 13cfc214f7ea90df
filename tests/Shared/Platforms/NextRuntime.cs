using System.Runtime.InteropServices;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Tests.Shared;

/// <summary>A private installation of the next major version of .NET, assembled from its runtime packs on NuGet.</summary>
internal static class NextRuntime
{
    public const string Version = "11.0.0";

    private static readonly string[] Frameworks = ["Microsoft.NETCore.App", "Microsoft.AspNetCore.App"];
    private static readonly string Platform = $"linux-{RuntimeInformation.ProcessArchitecture}".ToLowerInvariant();

    /// <returns>Its <c>dotnet</c>, which finds no other runtime.</returns>
    public static async Task<string> InstallAsync(string folder)
    {
        await File.WriteAllTextAsync(Path.Combine(folder, "Packs.csproj"), $"""
            <Project Sdk="Microsoft.NET.Sdk">
              <PropertyGroup><TargetFramework>net10.0</TargetFramework><NuGetAudit>false</NuGetAudit></PropertyGroup>
              <ItemGroup><PackageDownload Include="{string.Join(';', Frameworks.Select(PackOf))}" Version="[{Version}]" /></ItemGroup>
            </Project>
            """);
        (await new TestProgram(TestProgram.DotnetHost, "restore", "--packages", "packs").In(folder).AsBuild().RunAsync()).MustBe(0);
        foreach (string framework in Frameworks)
        {
            string pack = Path.Combine(folder, "packs", PackOf(framework), Version, "runtimes", Platform);
            foreach (string file in Directory.GetFiles(pack, "*", SearchOption.AllDirectories))
            {
                Copy(file, Path.Combine(folder, Path.GetFileName(file) == "libhostfxr.so" ? "host/fxr" : $"shared/{framework}", Version));
            }
        }

        return Copy(Environment.ProcessPath!, folder);
    }

    private static string PackOf(string framework) => $"{framework}.Runtime.{Platform}".ToLowerInvariant();

    private static string Copy(string file, string folder) =>
        new FileInfo(file).CopyTo(Path.Combine(Directory.CreateDirectory(folder).FullName, Path.GetFileName(file))).FullName;
}
