using System.Text.RegularExpressions;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit;

namespace RaftActors.Node.Tests.Documents;

/// <summary>The tutorial prints the files of examples/Tutorial, and its shell commands give the output that it promises.</summary>
public sealed partial class TutorialSpec
{
    private const string Page = "docs/TUTORIAL.md";
    private const string LastChapter = "\n## 10. ";
    private const string Settings = "Version1/Tickets/appsettings.json";
    private static readonly string Example = Path.Combine(Repository.Root, "examples", "Tutorial");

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

    [Theory]
    [InlineData("Tutorial/Version1/Tickets.Tests", "Tickets1.Tests.dll")]
    [InlineData("Tutorial/Version2/Tickets.Tests", "Tickets2.Tests.dll")]
    [InlineData("StateMachineTests", "StateMachineTests.dll")]
    public async Task Tests_of_the_examples_must_pass(string project, string assembly)
    {
        string output = await RunAsync(Path.Combine(Repository.Root, "examples", project, Output), "dotnet", "test", assembly);

        Assert.Contains("Passed!", output, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Commands_must_give_the_output_that_the_page_shows()
    {
        using ProcessGroup nodes = new(output: null);
        TemporaryFolder folder = nodes.Folder;
        string WithFreePorts(string text) => RaftPort().Replace(text, address => $"localhost:{nodes.PortOf(0, address.Value)}");
        foreach (string name in (string[])["Tickets", "v1", "v2", "v3"])
        {
            Directory.CreateDirectory(folder.File(name));
            await File.WriteAllTextAsync(folder.File($"{name}/appsettings.json"), WithFreePorts(Text(Settings)));
        }

        foreach (int version in (int[])[1, 2, 3])
        {
            string program = Path.Combine(Example, $"Version{version}", "Tickets", Output, $"Tickets{version}.dll");
            File.CreateSymbolicLink(folder.File($"v{version}/Tickets.dll"), program);
        }

        // The first block installs the packages, and the lines that begin with "dotnet" build what is built already.
        IEnumerable<string> lines = Blocks("sh").Skip(1).SelectMany(block => block.Split('\n'))
            .Where(line => !line.StartsWith("dotnet ", StringComparison.Ordinal))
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

        Assert.Contains("expect 'Seat A1 is taken.'", await RunAsync(folder.Path, "bash", "-c", script), StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Commands_of_the_last_chapter_must_give_the_output_that_the_page_shows()
    {
        using ProcessGroup nodes = new(output: null);
        string folder = nodes.FolderOf(0);
        string project = Path.Combine(Repository.Root, "examples", "Reservations");
        string program = Path.Combine(project, Output, "Reservations.dll");
        string WithFreePorts(string text) => AnyPort().Replace(text, address => $"localhost:{nodes.PortOf(0, address.Value)}");
        await File.WriteAllTextAsync($"{folder}/appsettings.json", WithFreePorts(Text(Path.Combine(project, "appsettings.json"))));
        IEnumerable<string> lines = Blocks("sh", ofLastChapter: true).SelectMany(block => block.Split('\n'))
            .Select(line => Promise().Replace(WithFreePorts(line), "{ ${command}; } > output || true; expect '${output}'"))
            .Select(line => line.Replace("run --project examples/Reservations", $"'{program}' &"));

        // The nodes inherit the output, so RunAsync returns only if they stop when their launcher is killed.
        string script = $$"""
            set -ex
            trap 'kill -9 $(jobs -p)' EXIT
            expect() { cat output; [[ $(< output) == *"$1"* ]]; }
            {{string.Join('\n', lines)}}
            """;

        Assert.Contains("Node 3 is process", await RunAsync(folder, "bash", "-c", script), StringComparison.Ordinal);
    }

    // The last chapter is about examples/Reservations, and prints only excerpts of it.
    private static IEnumerable<string> Blocks(string language, bool ofLastChapter = false) =>
        Manual.BlocksOf(Manual.Text(Page).Split(LastChapter)[ofLastChapter ? 1 : 0], language);

    private static string Text(string file) => Manual.Text(Path.Combine(Example, file));

    private static async Task<string> RunAsync(string folder, string program, params string[] arguments)
    {
        TestProgram command = new TestProgram([program, .. arguments]).In(folder).LongRunning(TimeSpan.FromMinutes(5));
        ProcessResult result = (await command.RunAsync()).MustBe(0);
        return result.Errors + result.Output;
    }

    [GeneratedRegex(@"^Version\d/")]
    private static partial Regex VersionFolder();

    [GeneratedRegex(@"^(?<command>.+?) +# (?<output>.+)$")]
    private static partial Regex Promise();

    [GeneratedRegex(@"localhost:\d+")]
    private static partial Regex AnyPort();

    [GeneratedRegex(@"localhost:400\d")]
    private static partial Regex RaftPort();

    [GeneratedRegex(@"localhost:500(\$?\d)")]
    private static partial Regex WebPort();
}
