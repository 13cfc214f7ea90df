using System.Text.RegularExpressions;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.Hosting.Tests.Packages;

/// <summary>
/// Takes the blocks of the tutorial in their order. Each host is a folder with a home folder of its own, and has ports of its own. Node 0
/// is the reader's machine.
/// </summary>
internal sealed partial class DatabaseTutorial : WebProcesses
{
    public const int Copy = 4;

    private readonly PackagesFixture _made;
    private readonly Queue<Match> _blocks = new(Block().Matches(Page));

    public DatabaseTutorial(PackagesFixture made, ITestOutputHelper output)
        : base(output)
    {
        (_made, Host) = (made, "localhost");
        Root = Directory.CreateDirectory(Path.Combine(made.Folder, "tutorial")).FullName;
    }

    public static string Page => File.ReadAllText(Path.Combine(Repository.Root, "docs", "getting-started", "database.md"));

    /// <summary>The reader's folder.</summary>
    public string Root { get; }

    public bool IsFinished => _blocks.Count == 0;

    /// <summary>The fixture has the source of packages.</summary>
    public async Task InstallTemplatesAsync() => (await ShellOf(Next("sh").Split('\n')[^2], 0).RunAsync()).MustBe(0);

    /// <summary>Runs the next block to its end.</summary>
    public async Task<string> RunAsync() => (await NextProgram().RunAsync()).MustBe(0).Text;

    /// <summary>The next block, whose last command keeps running.</summary>
    public TestProgram NextProgram()
    {
        string block = Next("sh");
        int host = block.StartsWith("# host", StringComparison.Ordinal) ? block["# host".Length] - '0' : 0;
        return ShellOf(block, host);
    }

    /// <summary>Applies the next block, which is a diff, to a file in <see cref="Root"/>.</summary>
    public void Patch(string file)
    {
        string[] lines = Localized(Next("diff"), 0).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        string Side(char other) => string.Concat(lines.Where(line => line[0] != other).Select(line => $"{line[1..]}\n"));
        string text = File.ReadAllText(Path.Combine(Root, file));

        Assert.Contains(Side(other: '+'), text);
        File.WriteAllText(Path.Combine(Root, file), text.Replace(Side(other: '+'), Side(other: '-')));
    }

    /// <summary>Saves the next block under the name in its first line.</summary>
    public void Save()
    {
        string block = Localized(Next("json"), 0);
        File.WriteAllText(Path.Combine(Root, block.Split('\n')[0]["// ".Length..]), block);
    }

    /// <summary>Commands as the host's user would type them. The last one replaces the shell, and so gets its signals.</summary>
    public TestProgram ShellOf(string commands, int host)
    {
        string[] lines = Localized(commands, host).TrimEnd().Split('\n');
        string script = string.Join('\n', ["set -e", .. lines[..^1], $"exec {lines[^1]}"]);
        TestProgram shell = new TestProgram("bash", "-c", script).AsBuild().With("RunAnalyzers", "false")
            .With("UseSharedCompilation", "false").With("PACKAGES", PackagesFixture.Packages).With("ASPNETCORE_URLS", null);
        return host == 0
            ? shell.In(Root).With("DOTNET_CLI_HOME", Folder.File("cli"))
            : shell.In(FolderOf(host)).With("HOME", FolderOf(host));
    }

    [GeneratedRegex(@"^```(?<language>sh|diff|json)\n(?<text>.*?)^```$", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex Block();

    [GeneratedRegex(@"host(?<node>\d):(?<port>4001)?")]
    private static partial Regex OtherHost();

    private string Next(string language)
    {
        Match block = _blocks.Dequeue();
        Assert.Equal(language, block.Groups["language"].Value);
        return block.Groups["text"].Value;
    }

    private string Localized(string text, int host) => OtherHost().Replace(text, AddressOrFolder)
        .Replace("scp ", "cp ")
        .Replace("http://0.0.0.0:5000", UrlOf(host))
        .Replace("http://localhost:5100", UrlOf(Copy))
        .Replace("localhost:4100", AddressOf(Copy))
        .Replace("/tmp/copy", DataOf(Copy))
        .Replace("/var/lib/shop", Folder.File("data{NodeId}"))
        .Replace("/mnt/backups/shop", Folder.File("backups"))
        .Replace("--project \"Shop\"", $"--project Shop -- --urls {UrlOf(0)}")
        .Replace("Templates.*.nupkg", $"Templates.{_made.Version}.nupkg")
        .Replace("install RaftActors.Node", $"install RaftActors.Node --version {_made.Version}")
        .Replace("package RaftActors.EntityFrameworkCore.Hosting", $"package RaftActors.EntityFrameworkCore.Hosting -v {_made.Version}");

    private string AddressOrFolder(Match host)
    {
        int node = host.Groups["node"].Value[0] - '0';
        return host.Groups["port"].Success ? AddressOf(node) : $"{FolderOf(node)}/";
    }
}
