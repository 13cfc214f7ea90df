using System.Text.RegularExpressions;
using Akka.Configuration;
using RaftActors.Configuration;
using RaftActors.Internal.Configuration;
using RaftActors.Journal;
using RaftActors.Protocol;
using RaftActors.TestKit;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit;

namespace RaftActors.Node.Tests.Documents;

/// <summary>What the documents print must be there, and programs must be those that tests run.</summary>
[Trait("Tier", "Quick")]
public sealed partial class DocumentsSpec
{
    [Fact]
    public void Every_program_must_be_part_of_one_that_a_test_runs()
    {
        string[] sources =
        [
            .. new[] { "tests", "examples", "src/RaftActors.Templates" }
                .SelectMany(folder => Directory.GetFiles(Path.Combine(Repository.Root, folder), "*.cs", SearchOption.AllDirectories))
                .Select(file => Code(File.ReadAllText(file))),
        ];
        (string File, string Block)[] programs = [.. Manual.Blocks("csharp")];
        Assert.NotEmpty(programs);
        Assert.All(programs, program =>
            Assert.True(
                sources.Any(source => source.Contains(Code(program.Block), StringComparison.Ordinal)),
                $"{program.File} has a program that no test runs:\n{program.Block}"));
    }

    [Fact]
    public async Task Every_configuration_must_be_read()
    {
        using TemporaryFolder folder = new();
        foreach ((string file, string block) in Manual.Blocks("hocon"))
        {
            // A block that names its file in a first comment may be included by a later one.
            string path = folder.File(ConfigName().Match(block) is { Success: true } name ? name.Value : "block.conf");
            await File.WriteAllTextAsync(path, block);
            Config config = await HoconFile.LoadAsync(path);
            Assert.False(config.IsEmpty, file);
        }
    }

    [Fact]
    [Trait("Tier", "Full")]
    public async Task Every_target_of_the_build_must_exist_with_its_options()
    {
        string[] commands = [.. Manual.Commands("./build.sh ")];
        Assert.NotEmpty(commands);
        foreach (string command in commands)
        {
            // What is in quotes is an option's value.
            string unquoted = string.Concat(command.Split('"').Where((_, i) => i % 2 == 0));
            string[] words = unquoted.Split(' ', StringSplitOptions.RemoveEmptyEntries);
            string script = Path.Combine(Repository.Root, "build.sh");
            string help = (await new TestProgram("bash", script, words[1], "--help").RunAsync()).MustBe(0).Output;

            Assert.All(words[2..], option => Assert.Contains(option.Split('=')[0], help, StringComparison.Ordinal));
        }
    }

    [Fact]
    [Trait("Tier", "Full")]
    public async Task Every_command_within_a_sentence_must_exist_with_its_options()
    {
        IEnumerable<Match> found = Manual.Files.SelectMany(file => Inline().Matches(Manual.Text(file)));
        IGrouping<string, string>[] commands = [.. found.GroupBy(m => m.Groups["command"].Value.Trim(), m => m.Groups["options"].Value)];
        Assert.Contains(commands, c => c.Key == "dashboard");
        foreach (IGrouping<string, string> command in commands)
        {
            TestProgram help = Tool.Program([.. command.Key.Split(' '), "--help"]).In(Repository.Root);
            ProcessResult run = (await help.RunAsync()).MustBe(ExitCode.Ok);
            Assert.Contains($"raftactors {command.Key} ", run.Output, StringComparison.Ordinal);
            Assert.All(
                command.SelectMany(options => Option().Matches(options)),
                option => Assert.Contains(option.Value, run.Output, StringComparison.Ordinal));
        }
    }

    [Fact]
    public void Every_project_that_is_to_be_run_must_exist()
    {
        string[] projects =
        [
            .. Manual.Files.SelectMany(file => Project().Matches(Manual.Text(file))).Select(m => m.Groups[1].Value).Distinct(),
        ];
        Assert.NotEmpty(projects);
        Assert.All(projects, project => Assert.NotEmpty(Directory.GetFiles(Path.Combine(Repository.Root, project), "*.csproj")));
    }

    [Fact]
    public void Every_setting_that_matters_must_exist()
    {
        string[] keys = [.. RaftSettings.Reference().GetConfig("raft-actors.stream-defaults").AsEnumerable().Select(p => p.Key)];
        string table = Manual.Text("docs/reference/configuration.md").Split("## Settings that matter")[1].Split("\n\n")[2];
        string[] named =
        [
            .. table.Split('\n').Skip(2).SelectMany(row => Setting().Matches(row.Split(" | ")[1])).Select(m => m.Groups[1].Value),
        ];
        Assert.NotEmpty(named);
        Assert.All(named, name => Assert.Contains(keys, key => key.StartsWith(name, StringComparison.Ordinal)));
    }

    [Fact]
    public void Every_method_must_exist()
    {
        Type[] ours =
        [
            typeof(RaftStream), typeof(RaftCore), typeof(Dcf.Dcf), typeof(JournalTool), typeof(LocalCluster),
            typeof(Hosting.RaftNodeOptions), typeof(Microsoft.EntityFrameworkCore.RelationalDatabaseFacadeExtensions),
            typeof(Coordination.RaftLocks), typeof(Sqlite.SqliteStateMachine), typeof(Persistence.RaftPersistence),
        ];
        IEnumerable<Type> types = ours.SelectMany(type => type.Assembly.GetExportedTypes());
        HashSet<string> methods = [.. types.SelectMany(type => type.GetMethods()).Select(method => method.Name)];
        foreach (string file in Manual.Files)
        {
            string[] named = [.. Method().Matches(Manual.Text(file)).Select(m => m.Groups[1].Value)];
            Assert.All(named, name => Assert.True(methods.Contains(name), $"{file} names {name}, which is nowhere"));
        }
    }

    // Without remarks, indentation and empty lines.
    private static string Code(string text) =>
        string.Join('\n', text.ReplaceLineEndings("\n").Split('\n')
            .Select(line => Remark().Replace(line, string.Empty).Trim())
            .Where(line => line.Length > 0));

    [GeneratedRegex(@"(^|\s)//.*$")]
    private static partial Regex Remark();

    [GeneratedRegex(@"(?<=[^\w`]`)raftactors(?<command>( [a-z]+)+)(?<options>[^`]*)`")]
    private static partial Regex Inline();

    [GeneratedRegex(@"(?<=^# )\w+\.conf(?=\n)")]
    private static partial Regex ConfigName();

    [GeneratedRegex("--[a-z-]+")]
    private static partial Regex Option();

    [GeneratedRegex(@"--project ([\w./]+)")]
    private static partial Regex Project();

    [GeneratedRegex(@"`(?:\w+\.)?([A-Z]\w+Async)\b")]
    private static partial Regex Method();

    [GeneratedRegex(@"`([a-z]+(?:-[a-z]+)+)")]
    private static partial Regex Setting();
}
