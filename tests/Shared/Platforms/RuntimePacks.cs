using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Tests.Shared;

/// <summary>Assembles .NET and ASP.NET Core, without the program <c>dotnet</c>, from the runtime packs on NuGet.</summary>
internal static class RuntimePacks
{
    private static readonly string[] Frameworks = ["Microsoft.NETCore.App", "Microsoft.AspNetCore.App"];

    /// <param name="root">An empty folder, which becomes the <c>DOTNET_ROOT</c>.</param>
    /// <param name="platform">A runtime identifier.</param>
    /// <param name="version">That of the runtime.</param>
    public static async Task InstallAsync(string root, string platform, string version)
    {
        string[] packs = [.. Frameworks.Select(framework => $"{framework}.Runtime.{platform}")];
        foreach ((string framework, string pack) in Frameworks.Zip(await DownloadAsync(root, packs, version)))
        {
            foreach (string file in Directory.GetFiles(Path.Combine(pack, "runtimes", platform), "*", SearchOption.AllDirectories))
            {
                string name = Path.GetFileName(file), place = name is "libhostfxr.so" or "hostfxr.dll" ? "host/fxr" : $"shared/{framework}";
                File.Copy(file, Path.Combine(Directory.CreateDirectory(Path.Combine(root, place, version)).FullName, name));
            }
        }
    }

    /// <returns>Where each package is unpacked, below the folder.</returns>
    public static async Task<string[]> DownloadAsync(string folder, string[] packages, string version)
    {
        await File.WriteAllTextAsync(Path.Combine(Directory.CreateDirectory(folder).FullName, "Packs.csproj"), $"""
            <Project Sdk="Microsoft.NET.Sdk">
              <PropertyGroup><TargetFramework>net10.0</TargetFramework><NuGetAudit>false</NuGetAudit></PropertyGroup>
              <ItemGroup><PackageDownload Include="{string.Join(';', packages)}" Version="[{version}]" /></ItemGroup>
            </Project>
            """);
        (await new TestProgram(TestProgram.DotnetHost, "restore", "--packages", "packs").In(folder).AsBuild().RunAsync()).MustBe(0);
        return [.. packages.Select(package => Path.Combine(folder, "packs", package.ToLowerInvariant(), version))];
    }
}
