using System.Reflection;
using System.Reflection.PortableExecutable;
using System.Xml.Linq;
using RaftActors.Tests.Shared.Processes;
using Xunit;

namespace RaftActors.Tests.Shared;

/// <summary>Runs tests of this assembly on .NET for win-x64 under <see cref="Wine"/>, with xunit's console runner.</summary>
internal static class WineTestRun
{
    private static readonly Assembly Tests = typeof(WineTestRun).Assembly;

    /// <summary>Fails unless every test of these classes has run and passed, except for those of the extended tier.</summary>
    /// <param name="isWanted">Chooses the classes.</param>
    /// <param name="leftOut">Why a class, or a <c>Class.Method</c>, cannot apply there.</param>
    /// <returns>How many test cases have passed.</returns>
    public static async Task<int> PassAsync(Func<Type, bool> isWanted, Dictionary<string, string> leftOut)
    {
        (Type Class, string Method)[] all =
        [
            .. from type in Tests.GetExportedTypes()
               where !type.IsAbstract && isWanted(type) && !IsExtended(type)
               from method in type.GetMethods()
               where method.IsDefined(typeof(FactAttribute)) && !IsExtended(method)
               select (type, method.Name),
        ];
        Assert.Empty(leftOut.Keys.Except(all.SelectMany(NamesOf)));
        string[] expected = [.. all.Where(test => !NamesOf(test).Any(leftOut.ContainsKey)).Select(test => $"{test.Class}.{test.Method}")];

        using TemporaryFolder folder = new();
        await InstallAsync(folder);
        await using Wine wine = await Wine.StartAsync();
        string[] arguments = [Path.GetFileName(Tests.Location), "-parallel", "none", "-noautoreporters", "-xml", "results.xml"];

        // A Windows command line is too short for the names of all methods.
        string[] choice =
        [
            "-notrait", "Tier=Extended",
            .. all.Select(test => $"{test.Class}").Distinct().SelectMany(name => new[] { "-class", name }),
            .. all.Select(test => $"{test.Class}.{test.Method}").Except(expected).SelectMany(name => new[] { "-nomethod", name }),
        ];
        ProcessResult run = await wine
            .Logged(folder.File("run.log"), "xunit.console.exe", [.. arguments, "-verbose", .. choice])
            .With("DOTNET_ROOT", Wine.PathOf(folder.File("dotnet")))
            .In(folder.File("run"))
            .LongRunning(TimeSpan.FromMinutes(20))
            .RunAsync();

        // The report of a test run shows only the beginning of a message.
        string[] log = await File.ReadAllLinesAsync(folder.File("run.log"));
        IEnumerable<string> summary = log.Where(line => line.EndsWith("[FAIL]", StringComparison.Ordinal)).Concat(log.TakeLast(1));
        Assert.True(run.Code == 0, string.Join('\n', [$"The runner exited with {run.Code}:", .. summary, "Its output:", .. log]));
        XElement[] results = [.. XDocument.Load(folder.File("run/results.xml")).Descendants("test")];
        Assert.Empty(results.Where(test => (string?)test.Attribute("result") != "Pass").Select(test => (string?)test.Attribute("name")));
        Assert.Empty(expected.Except(results.Select(test => $"{test.Attribute("type")!.Value}.{test.Attribute("method")!.Value}")));
        return results.Length;
    }

    private static string[] NamesOf((Type Class, string Method) test) => [test.Class.Name, $"{test.Class.Name}.{test.Method}"];

    private static bool IsExtended(MemberInfo member) => member.CustomAttributes
        .Any(trait => trait.AttributeType == typeof(TraitAttribute) && trait.ConstructorArguments[1].Value is "Extended");

    private static async Task InstallAsync(TemporaryFolder folder)
    {
        await RuntimePacks.InstallAsync(folder.File("dotnet"), "win-x64", Environment.Version.ToString());
        string[] runner = await RuntimePacks.DownloadAsync(folder.File("runner"), ["xunit.runner.console"], "2.9.3");

        // Tests look for their samples in the repository above them.
        File.CreateSymbolicLink(folder.File("RaftActors.sln"), Path.Combine(Repository.Root, "RaftActors.sln"));
        Directory.CreateSymbolicLink(folder.File("tests"), Path.Combine(Repository.Root, "tests"));

        // Without a deps.json, the runner may load whatever is beside it. So the files for Windows go there too.
        string tests = folder.File("run"), built = AppContext.BaseDirectory;
        foreach (string file in Directory.GetFiles(built, "*", SearchOption.AllDirectories))
        {
            if (Path.GetRelativePath(built, Path.GetDirectoryName(file)!) is var place && place.Split('/')[0] != "runtimes")
            {
                Copy(file, Path.Combine(tests, place));
            }
        }

        string[] forWindows = [$"{runner[0]}/tools/net6.0", $"{built}/runtimes/win-x64/native"];
        foreach (string file in forWindows.SelectMany(Directory.GetFiles))
        {
            Copy(file, tests);
        }

        File.Delete(Path.Combine(tests, "xunit.console.deps.json"));
        string frameworks = Path.ChangeExtension(Tests.Location, "runtimeconfig.json");
        File.Copy(frameworks, Path.Combine(tests, "xunit.console.runtimeconfig.json"), overwrite: true);
    }

    // Windows cannot load what the build has precompiled for Linux. The build keeps the original beside it.
    private static string Portable(string file)
    {
        using PEReader? image = File.Exists($"{file}.il") ? new(File.OpenRead(file)) : null;
        return image?.PEHeaders.CorHeader?.ManagedNativeHeaderDirectory.Size > 0 ? $"{file}.il" : file;
    }

    private static void Copy(string file, string folder) =>
        File.Copy(Portable(file), Path.Combine(Directory.CreateDirectory(folder).FullName, Path.GetFileName(file)), overwrite: true);
}
