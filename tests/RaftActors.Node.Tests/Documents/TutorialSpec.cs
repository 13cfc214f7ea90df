using System.Text.RegularExpressions;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit;

namespace RaftActors.Node.Tests.Documents;

/// <summary>The tutorials print the files of their examples, and their shell commands give the output that they promise.</summary>
public sealed partial class TutorialSpec
{
    private const string Page = "docs/getting-started/state-machine.md";
    private const string WalletsPage = "docs/getting-started/persistent-actors.md";
    private const string CountersPage = "docs/getting-started/runtime.md";
    private const string Settings = "Version1/Tickets/appsettings.json";
    private static readonly string Example = Path.Combine(Repository.Root, "examples", "StateMachines", "Tutorial");
    private static readonly string WalletsExample =
        Path.Combine(Repository.Root, "examples", "PersistentActors", "PersistenceTutorial");
    private static readonly string CountersExample = Path.Combine(Repository.Root, "examples", "Runtime", "RuntimeTutorial");

    // Such as bin/Release/net10.0: the examples are built like this project.
    private static readonly string Output =
        Path.GetRelativePath(Path.Combine(Repository.Root, "tests", "RaftActors.Node.Tests"), AppContext.BaseDirectory);

    [Fact]
    public void Page_must_print_every_file_of_the_example_and_nothing_else()
    {
        string[] blocks = [.. Blocks("csharp"), .. Blocks("json")];
        string[] additions = [.. blocks.Where(block => !block.StartsWith("// ", StringComparison.Ordinal))];
        string[] files =
        [
            Settings,
            .. from version in Directory.GetDirectories(Example)
               from project in Directory.GetDirectories(version)
               from file in Directory.GetFiles(project, "*.cs")
               select Path.GetRelativePath(Example, file).Replace('\\', '/'),
        ];

        // The later programs are the first with some more lines, which the page prints by themselves.
        IEnumerable<string> expected = files.Select(file =>
            $"// {VersionFolder().Replace(file, "")}\n{additions.Aggregate(Text(file), (text, lines) => text.Replace(lines, ""))}");

        Assert.Equal(expected.Distinct().Order(), blocks.Except(additions).Order());
        Assert.EndsWith(additions[0] + "app.Run();\n", Text("Version2/Tickets/Program.cs"), StringComparison.Ordinal);
        Assert.All(additions, lines => Assert.Contains(lines, Text("Version3/Tickets/Program.cs"), StringComparison.Ordinal));
    }

    [Fact]
    public void Page_on_persistent_actors_must_print_every_file_of_its_example_and_nothing_else()
    {
        Assert.Equal(PrintedFiles(WalletsExample), Blocks("csharp", WalletsPage).Concat(Blocks("json", WalletsPage)).Order());
    }

    [Fact]
    public void Page_on_the_runtime_must_print_every_file_of_its_example_and_nothing_else()
    {
        Assert.Equal(PrintedFiles(CountersExample), Blocks("csharp", CountersPage).Order());
        Assert.Equal([$"# cluster.conf\n{Config("cluster")}", $"# node1.conf\n{Config("node1")}"], Blocks("hocon", CountersPage));
        Assert.Equal(Config("node1").Replace('1', '2'), Config("node2"));
        Assert.Equal(Config("node1").Replace('1', '3'), Config("node3"));

        static string Config(string name) => Manual.Text(Path.Combine(CountersExample, $"{name}.conf"));
    }

    [Theory]
    [InlineData("Counters")]
    [InlineData("Counters.Tests")]
    public void Page_on_the_runtime_must_add_the_packages_that_its_example_references(string project)
    {
        string command = $"dotnet add {project} package ";
        IEnumerable<string> added = Blocks("sh", CountersPage).First().Split('\n')
            .Where(line => line.StartsWith(command, StringComparison.Ordinal)).Select(line => line[command.Length..]);
        string references = Manual.Text(Path.Combine(CountersExample, project, $"{project}.csproj"));

        Assert.Equal(OurPackage().Matches(references).Select(package => package.Value).Order(), added.Order());
    }

    [Theory]
    [InlineData("EfCore/DatabaseTutorial/Storefront.Tests", "Storefront.Tests.dll")]
    [InlineData("PersistentActors/PersistenceTutorial/Wallets.Tests", "Wallets.Tests.dll")]
    [InlineData("Runtime/RuntimeTutorial/Counters.Tests", "Counters.Tests.dll")]
    [InlineData("StateMachines/Tutorial/Version1/Tickets.Tests", "Tickets1.Tests.dll")]
    [InlineData("StateMachines/Tutorial/Version2/Tickets.Tests", "Tickets2.Tests.dll")]
    [InlineData("StateMachines/StateMachineTests", "StateMachineTests.dll")]
    public async Task Tests_of_the_examples_must_pass(string project, string assembly)
    {
        string output = await RunAsync(Path.Combine(Repository.Root, "examples", project, Output), "dotnet", "test", assembly);

        Assert.Contains("Passed!", output, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Commands_must_give_the_output_that_the_page_shows()
    {
        string ProgramOf(int version) => Path.Combine(Example, $"Version{version}", "Tickets", Output, $"Tickets{version}.dll");
        string output = await FollowAsync(
            Page, "Tickets", Text(Settings), new() { ["v1"] = ProgramOf(1), ["v2"] = ProgramOf(2), ["v3"] = ProgramOf(3) });

        Assert.Contains("expect 'Seat A1 is taken.'", output, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Commands_on_persistent_actors_must_give_the_output_that_the_page_shows()
    {
        string project = Path.Combine(WalletsExample, "Wallets");
        string settings = Manual.Text(Path.Combine(project, "appsettings.json"));
        string program = Path.Combine(project, Output, "Wallets.dll");
        string output = await FollowAsync(WalletsPage, "Wallets", settings, new() { ["app"] = program });

        Assert.Contains("expect wallet-bob", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Commands_on_the_runtime_must_give_the_output_that_the_page_shows()
    {
        string output = await FollowAsync(CountersPage, CountersConfigs(), new() { ["app/Counters.dll"] = CountersProgram() });

        Assert.Contains("expect 'node 1 has counted to'", output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Cluster_of_the_readme_must_start_with_one_command_and_count_on_after_a_restart()
    {
        const string Script = """
            export DOTNET_ENVIRONMENT=Development
            run() { dotnet Counters.dll > node$1.log & pid=$!; timeout 60 grep -m $2 counted <(tail -F --pid=$pid node$1.log) > $1; }
            run a 9; kill $pid; wait
            run b 1; kill $pid; wait
            read -r _ _ _ _ _ count _ < b
            [ "$count" -gt 9 ] && echo "the count has survived"
            """;

        string output = await RunScriptAsync(Script.Split('\n'), CountersConfigs(), new() { ["Counters.dll"] = CountersProgram() });

        Assert.Contains("run --project examples/Runtime/RuntimeTutorial/Counters`", Manual.Text("README.md"), StringComparison.Ordinal);
        Assert.Contains("echo 'the count has survived'", output, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Commands_of_the_complete_service_must_give_the_output_that_the_page_shows()
    {
        using ProcessGroup nodes = new(output: null);
        string folder = nodes.FolderOf(0);
        string project = Path.Combine(Repository.Root, "examples", "StateMachines", "Reservations");
        string program = Path.Combine(project, Output, "Reservations.dll");
        string WithFreePorts(string text) => AnyPort().Replace(text, address => $"localhost:{nodes.PortOf(0, address.Value)}");
        await File.WriteAllTextAsync($"{folder}/appsettings.json", WithFreePorts(Text(Path.Combine(project, "appsettings.json"))));
        IEnumerable<string> lines = Blocks("sh", "docs/guides/complete-service.md").SelectMany(block => block.Split('\n'))
            .Select(line => Promise().Replace(WithFreePorts(line), "{ ${command}; } > output || true; expect '${output}'"))
            .Select(line => line.Replace("run --project examples/StateMachines/Reservations", $"'{program}' &"));

        // The nodes inherit the output, so RunAsync returns only if they stop when their launcher is killed.
        string script = $$"""
            set -ex
            trap 'kill -9 $(jobs -p)' EXIT
            expect() { cat output; [[ $(< output) == *"$1"* ]]; }
            {{string.Join('\n', lines)}}
            """;

        Assert.Contains("Node 3 is process", await RunAsync(folder, "bash", "-c", script), StringComparison.Ordinal);
    }

    /// <summary>The sources and settings of an example's projects, sorted, each below a comment with its path.</summary>
    private static IEnumerable<string> PrintedFiles(string example) =>
        (from project in Directory.GetDirectories(example)
         from file in Directory.GetFiles(project, "*.cs").Concat(Directory.GetFiles(project, "*.json"))
         select $"// {Path.GetRelativePath(example, file).Replace('\\', '/')}\n{Manual.Text(file)}").Order();

    private static string CountersProgram() => Path.Combine(CountersExample, "Counters", Output, "Counters.dll");

    private static Dictionary<string, string> CountersConfigs() =>
        Directory.GetFiles(CountersExample, "*.conf").ToDictionary(file => Path.GetFileName(file), Manual.Text);

    /// <summary>Runs the commands of a page on a web application, with the programs that it would publish into these folders.</summary>
    private static Task<string> FollowAsync(string page, string project, string settings, Dictionary<string, string> published) =>
        FollowAsync(
            page,
            published.Keys.Append(project).ToDictionary(folder => $"{folder}/appsettings.json", _ => settings),
            published.ToDictionary(program => $"{program.Key}/{project}.dll", program => program.Value));

    // The first block installs the packages, and the lines that begin with "dotnet" build what is built already.
    private static Task<string> FollowAsync(string page, Dictionary<string, string> files, Dictionary<string, string> programs) =>
        RunScriptAsync(
            Blocks("sh", page).Skip(1).SelectMany(block => block.Split('\n'))
                .Where(line => !line.StartsWith("dotnet ", StringComparison.Ordinal)),
            files,
            programs);

    /// <summary>Runs shell commands in a new folder, on free ports. A comment after a command must be part of its output.</summary>
    /// <param name="commands">The lines of the script.</param>
    /// <param name="files">The texts of the folder's files, by their paths.</param>
    /// <param name="programs">The built programs, by the paths at which the commands expect them.</param>
    private static async Task<string> RunScriptAsync(
        IEnumerable<string> commands, Dictionary<string, string> files, Dictionary<string, string> programs)
    {
        using ProcessGroup nodes = new(output: null);
        TemporaryFolder folder = nodes.Folder;
        string WithFreePorts(string text) => RaftPort().Replace(text, port => $"{nodes.PortOf(0, port.Value)}");
        foreach (string path in files.Keys.Concat(programs.Keys))
        {
            Directory.CreateDirectory(Path.GetDirectoryName(folder.File(path))!);
        }

        foreach ((string path, string text) in files)
        {
            await File.WriteAllTextAsync(folder.File(path), WithFreePorts(text));
        }

        foreach ((string path, string program) in programs)
        {
            File.CreateSymbolicLink(folder.File(path), program);
        }

        IEnumerable<string> lines = commands
            .Select(line => line.Replace("raftactors status ", "raftactors status --timeout 60 ")) // The default is for an idle machine.
            .Select(line => Promise().Replace(line, "{ ${command}; } > output || true; expect '${output}'"))
            .Select(line => WebPort().Replace(WithFreePorts(line), "localhost:$${web[$1]}"));
        string script = $$"""
            set -ex
            trap 'kill -9 $(jobs -p) 2> /dev/null || true; tail -n 20 node?.log' EXIT
            web=(0 {{nodes.PortOf(1, "web")}} {{nodes.PortOf(2, "web")}} {{nodes.PortOf(3, "web")}})
            raftactors() { dotnet "{{typeof(ExitCode).Assembly.Location}}" "$@"; }
            expect() { cat output; [[ $(< output) == *"$1"* ]]; }
            {{string.Join('\n', lines)}}
            """;

        return await RunAsync(folder.Path, "bash", "-c", script);
    }

    private static IEnumerable<string> Blocks(string language, string page = Page) => Manual.BlocksOf(Manual.Text(page), language);

    private static string Text(string file) => Manual.Text(Path.Combine(Example, file));

    private static async Task<string> RunAsync(string folder, string program, params string[] arguments)
    {
        TestProgram command = new TestProgram([program, .. arguments]).In(folder).LongRunning(TimeSpan.FromMinutes(5));
        ProcessResult result = (await command.RunAsync()).MustBe(0);
        return result.Errors + result.Output;
    }

    [GeneratedRegex(@"(?<=/src/)[\w.]+")]
    private static partial Regex OurPackage();

    [GeneratedRegex(@"^Version\d/")]
    private static partial Regex VersionFolder();

    [GeneratedRegex(@"^(?<command>.+?) +# (?<output>.+)$")]
    private static partial Regex Promise();

    [GeneratedRegex(@"localhost:\d+")]
    private static partial Regex AnyPort();

    [GeneratedRegex(@"\b400\d\b")]
    private static partial Regex RaftPort();

    [GeneratedRegex(@"localhost:500(\$?\d)")]
    private static partial Regex WebPort();
}
