using System.IO.Compression;
using System.Net;
using System.Text;
using System.Xml.Linq;
using RaftActors.Hosting.Tests.Starting;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.Hosting.Tests.Packages;

/// <summary>What <c>./build.sh pack</c> makes, used by somebody who has no clone of the repository.</summary>
/// <remarks>Alone, because its builds take both cores and would stall the elections of other tests.</remarks>
[Collection(Alone.Name)]
public sealed class PackagesSpec(PackagesFixture made, ITestOutputHelper log) : IClassFixture<PackagesFixture>
{
    [Fact]
    public void Packages_must_say_what_they_are_and_nothing_of_the_machine_that_made_them()
    {
        string[] files = Directory.GetFiles(PackagesFixture.Packages, $"*.{made.Version}.nupkg");
        Assert.Contains(files, f => Path.GetFileName(f).StartsWith("RaftActors.TestKit.", StringComparison.Ordinal));
        Assert.Contains(files, f => Path.GetFileName(f).StartsWith("RaftActors.Clustering.", StringComparison.Ordinal));
        Assert.Contains(files, f => Path.GetFileName(f).StartsWith("RaftActors.Coordination.", StringComparison.Ordinal));
        Assert.Contains(files, f => Path.GetFileName(f).StartsWith("RaftActors.Persistence.", StringComparison.Ordinal));
        Assert.Contains(files, f => Path.GetFileName(f).StartsWith("RaftActors.Sqlite.", StringComparison.Ordinal));
        Assert.Contains(files, f => Path.GetFileName(f).StartsWith("RaftActors.EntityFrameworkCore.", StringComparison.Ordinal));
        foreach (string file in files)
        {
            using ZipArchive package = ZipFile.OpenRead(file);
            ZipArchiveEntry nuspec = package.Entries.Single(e => e.Name.EndsWith(".nuspec", StringComparison.Ordinal));
            XElement about = XDocument.Load(nuspec.Open()).Root!.Elements().First();
            string? Of(string name) => about.Elements().FirstOrDefault(e => e.Name.LocalName == name)?.Value;
            Assert.Equal("Apache-2.0", Of("license"));
            Assert.Equal("icon.png", Of("icon"));
            Assert.Equal("README.md", Of("readme"));
            Assert.Contains("raft", Of("tags"), StringComparison.Ordinal);
            Assert.NotEmpty(Of("description")!);
            Assert.NotNull(about.Elements().Single(e => e.Name.LocalName == "repository").Attribute("commit"));
            Assert.DoesNotContain("](docs/", Text(package.GetEntry("README.md")!), StringComparison.Ordinal);

            // They use each other's internals.
            IEnumerable<XElement> dependencies = about.Descendants().Where(e => e.Name.LocalName == "dependency");
            Assert.All(
                dependencies.Where(e => e.Attribute("id")!.Value.StartsWith("RaftActors", StringComparison.Ordinal)),
                own => Assert.Equal($"[{made.Version}]", own.Attribute("version")!.Value));

            foreach (ZipArchiveEntry entry in package.Entries.Where(e => e.Name.StartsWith("RaftActors", StringComparison.Ordinal)))
            {
                bool namesFolder = Text(entry).Contains(Repository.Root, StringComparison.Ordinal);
                Assert.False(namesFolder, $"{Path.GetFileName(file)}: {entry.FullName} names {Repository.Root}");
            }
        }

        Assert.NotEmpty(Directory.GetFiles(PackagesFixture.Packages, $"RaftActors.{made.Version}.snupkg"));
    }

    [Fact]
    public async Task Fresh_web_application_must_run_the_README_s_program_on_three_nodes()
    {
        await made.RunAsync(made.Folder, "dotnet", "new", "web", "-o", "Web");
        string web = Path.Combine(made.Folder, "Web");
        await made.RunAsync(web, "dotnet", "add", "package", "RaftActors.Hosting", "--version", made.Version);
        await WriteProgramAsync(Repository.Root, web);
        await made.RunAsync(web, "dotnet", "build", "-o", "out");

        await ReadmeCounter.MustCountTogetherAsync(Path.Combine(web, "out", "Web.dll"), log);
        await MustWarnAboutAClockAsync(web, "--no-restore");
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Fresh_console_application_must_run_three_nodes()
    {
        await made.RunAsync(made.Folder, "dotnet", "new", "console", "-o", "Counter");
        string console = Path.Combine(made.Folder, "Counter");
        foreach (string source in Directory.GetFiles(Path.Combine(Repository.Root, "examples", "Runtime", "Counter"), "*.cs"))
        {
            File.Copy(source, Path.Combine(console, Path.GetFileName(source)), overwrite: true);
        }

        foreach (string package in (string[])["RaftActors", "RaftActors.Journal", "RaftActors.Transport"])
        {
            await made.RunAsync(console, "dotnet", "add", "package", package, "--version", made.Version);
        }

        Assert.EndsWith("count: 1500", (await made.RunAsync(console, "dotnet", "run")).TrimEnd(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Program_for_operators_must_run_as_a_tool()
    {
        string tools = Path.Combine(made.Folder, "tools");
        await made.RunAsync(made.Folder, "dotnet", "tool", "install", "RaftActors.Node", "--version", made.Version, "--tool-path", tools);
        string help = await made.RunAsync(made.Folder, Path.Combine(tools, "raftactors"), "--help");

        Assert.Contains("dashboard", help, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Template_must_make_an_application_whose_tests_pass()
    {
        await made.RunTemplateAsync(made.Folder, "raft-app", "-n", "my-shop 2");
        string project = Path.Combine(made.Folder, "my-shop 2", "my-shop 2");
        string output = await made.RunAsync(Path.Combine(made.Folder, "my-shop 2"), "dotnet", "test");

        Assert.Contains("Passed!", output, StringComparison.Ordinal);
        Assert.Contains("my-shop 2.Tests.dll", output, StringComparison.Ordinal);

        // The template has the record of its own types, so a first change is found even if the tests have never run before it.
        Assert.Equal(2, Directory.GetFiles($"{project}.Tests/Samples").Length);

        // .NET runs it as it runs the benchmark.
        string runtime = Path.Combine(project, "bin", "Debug", "net10.0", "my-shop 2.runtimeconfig.json");
        Assert.Contains("CallCountingDelayMs", await File.ReadAllTextAsync(runtime), StringComparison.Ordinal);

        await MustRunAsOneDevelopmentNodeAsync(project);
        string solution = Path.GetDirectoryName(project)!;
        Assert.Equal(["data", "my-shop 2", "my-shop 2.Tests"], Directory.GetDirectories(solution).Select(Path.GetFileName).Order());
        Assert.DoesNotContain("AppHost", await File.ReadAllTextAsync(Path.Combine(solution, "README.md")), StringComparison.Ordinal);

        // Without the launch profile, as when it is deployed.
        TestProgram deployed = TestProgram.Dotnet(runtime.Replace(".runtimeconfig.json", ".dll", StringComparison.Ordinal)).In(project);
        (await deployed.RunAsync()).MustBe(FailedStartSpec.Unhandled, "Say which node this process is");
        (await deployed.With("Raft__NodeId", "1").RunAsync()).MustBe(FailedStartSpec.Unhandled, "Raft__Secret");

        // The project references RaftActors only through RaftActors.Hosting.
        foreach (string way in (string[])["PublishTrimmed", "PublishAot"])
        {
            TestProgram publish = new TestProgram("dotnet", "publish", "--no-restore", $"-p:{way}=true").In(project).AsBuild();
            (await publish.RunAsync()).MustBe(1, $"error RAFT100: RaftActors does not support {way}.");
        }
    }

    [Fact]
    public async Task Cluster_template_must_make_an_application_whose_tests_pass()
    {
        // The template has a class Wallet, and an actor system's name can have no dot or space.
        const string Name = "Wallet.my api";
        await made.RunTemplateAsync(made.Folder, "raft-cluster", "-n", Name);
        string solution = Path.Combine(made.Folder, Name);

        Assert.Contains("Passed!", await made.RunAsync(solution, "dotnet", "test"), StringComparison.Ordinal);

        Assert.Equal([Name, $"{Name}.Tests"], Directory.GetDirectories(solution).Select(Path.GetFileName).Order());
        Assert.Contains("namespace WalletApp.my_api;", Read($"{Name}/Wallet.cs"), StringComparison.Ordinal);
        Assert.Contains("AddAkka(\"wallet-my-api\"", Read($"{Name}/Program.cs"), StringComparison.Ordinal);
        Assert.Contains("/data/wallet-my-api/", Read($"{Name}/appsettings.Production.json"), StringComparison.Ordinal);
        Assert.Contains("/data/wallet-my-api/", Read(".gitignore"), StringComparison.Ordinal);
        Assert.Contains("/backups/wallet-my-api\"", Read($"{Name}/appsettings.Production.json"), StringComparison.Ordinal);
        Assert.Contains("/backups/wallet-my-api/", Read(".gitignore"), StringComparison.Ordinal);
        Assert.Contains("CallCountingDelayMs", Read($"{Name}/bin/Debug/net10.0/{Name}.runtimeconfig.json"), StringComparison.Ordinal);
        Assert.DoesNotContain("AppHost", Read("README.md"), StringComparison.Ordinal);

        string project = Path.Combine(solution, Name);
        TestProgram deployed = TestProgram.Dotnet(Path.Combine(project, "bin", "Debug", "net10.0", $"{Name}.dll")).In(project);
        (await deployed.RunAsync()).MustBe(FailedStartSpec.Unhandled, "Say which node this process is");

        string Read(string file) => File.ReadAllText(Path.Combine(solution, file));
    }

    [Theory]
    [Trait("Tier", "Extended")]
    [InlineData("raft-app", "Stock")]
    [InlineData("raft-app", "Stock.my-api")]
    [InlineData("raft-app", "data")]
    [InlineData("raft-cluster", "Wallets")]
    [InlineData("raft-database", "Shipping.my-api")]
    public async Task Template_must_take_a_name_that_it_also_uses_itself(string template, string name)
    {
        string folder = Directory.CreateDirectory(Path.Combine(made.Folder, $"named-{name}")).FullName;
        await made.RunTemplateAsync(folder, template, "-n", name, "-o", ".");
        await made.RunAsync(folder, "git", "init", "--quiet");

        Assert.Contains("Passed!", await made.RunAsync(folder, "dotnet", "test"), StringComparison.Ordinal);
        Assert.Contains($"{name}/Program.cs", await made.RunAsync(folder, "git", "status", "--short", "-uall"), StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Application_must_run_three_nodes_with_the_repository_as_its_submodule()
    {
        string folder = Path.Combine(made.Folder, "Outer");
        string web = Path.Combine(folder, "Web");
        await made.RunAsync(made.Folder, "git", "init", "--quiet", folder);
        await made.RunAsync(folder, "git", "-c", "protocol.file.allow=always", "submodule", "add", Repository.Root, "external/RaftActors");
        await made.RunAsync(folder, "dotnet", "new", "web", "-o", "Web");
        await made.RunAsync(folder, "dotnet", "add", "Web", "reference", "external/RaftActors/src/RaftActors.Hosting");
        await WriteProgramAsync(Path.Combine(folder, "external", "RaftActors"), web);
        await made.RunAsync(web, "dotnet", "build");

        // The line of docs/DETERMINISM.md.
        string manual = await File.ReadAllTextAsync(Path.Combine(Repository.Root, "docs", "DETERMINISM.md"));
        XDocument project = XDocument.Load(Path.Combine(web, "Web.csproj"));
        project.Root!.Add(XElement.Parse(manual.Split("```xml")[1].Split("```")[0]));
        project.Save(Path.Combine(web, "Web.csproj"));
        await MustWarnAboutAClockAsync(web, "--no-dependencies");

        await ReadmeCounter.MustCountTogetherAsync(Path.Combine(web, "bin", "Debug", "net10.0", "Web.dll"), log);
    }

    private async Task MustRunAsOneDevelopmentNodeAsync(string project)
    {
        using WebProcesses server = new(log) { Host = "localhost" };
        string profile = Path.Combine(project, "Properties", "launchSettings.json");
        await File.WriteAllTextAsync(profile, (await File.ReadAllTextAsync(profile))
            .Replace("http://localhost:5080", server.UrlOf(1), StringComparison.Ordinal)
            .Replace("localhost:4080", server.AddressOf(1), StringComparison.Ordinal));
        server.Start(1, new TestProgram("dotnet", "run", "--no-build").In(project).AsBuild());

        await server.GetAsync(1, "/health/ready");
        Assert.Equal(5, await server.TryAddAsync(1, 5, "/stock/nails"));
        Assert.Equal(HttpStatusCode.UnprocessableEntity, (await server.TrySendAsync(1, HttpMethod.Post, "/stock/nails/-6"))?.Status);
        Assert.Equal(HttpStatusCode.BadRequest, await PostAsync("""{"by":1}"""));
        Assert.Equal(HttpStatusCode.BadRequest, await PostAsync("""{"item":null,"by":1}"""));
        Assert.Equal(HttpStatusCode.BadRequest, await PostAsync("""{"item":"nails"}"""));
        Assert.Equal(HttpStatusCode.OK, await PostAsync("""{"item":"nails","by":1}"""));
        string program = await File.ReadAllTextAsync(Path.Combine(project, "Program.cs"));
        Assert.Contains("AddAkka(\"my-shop-2\"", program, StringComparison.Ordinal);

        async Task<HttpStatusCode> PostAsync(string json)
        {
            using StringContent body = new(json, Encoding.UTF8, "application/json");
            using HttpResponseMessage response = await server.Http.PostAsync(server.UrlOf(1, "/stock"), body);
            return response.StatusCode;
        }
    }

    // The README's program, as it is printed.
    private static async Task WriteProgramAsync(string repository, string folder)
    {
        string readme = await File.ReadAllTextAsync(Path.Combine(repository, "README.md"));
        string section = readme.Split("## Write a state machine")[1];
        await File.WriteAllTextAsync(Path.Combine(folder, "Program.cs"), section.Split("```csharp")[1].Split("```")[0]);
    }

    // The analyzer arrives, and does not break a build that treats warnings as errors.
    private async Task MustWarnAboutAClockAsync(string folder, string shortcut)
    {
        await File.WriteAllTextAsync(
            Path.Combine(folder, "Alarm.cs"),
            "class Alarm : RaftActors.IStateMachine<DateTime, bool> { public bool Apply(DateTime due) => DateTime.UtcNow < due; }");
        string output = await made.RunAsync(
            folder, "dotnet", "build", shortcut, "-warnaserror", "-p:TreatWarningsAsErrors=true", "-p:RunAnalyzers=true");

        string[] warnings = [.. output.Split('\n').Where(line => line.Contains(": warning RAFT", StringComparison.Ordinal))];
        Assert.NotEmpty(warnings);
        Assert.All(warnings, warning => Assert.Matches(@"Alarm\.cs.* RAFT001: DateTime\.UtcNow", warning));
    }

    private static string Text(ZipArchiveEntry entry)
    {
        using Stream content = entry.Open();
        using MemoryStream bytes = new();
        content.CopyTo(bytes);
        return Encoding.UTF8.GetString(bytes.ToArray());
    }
}
