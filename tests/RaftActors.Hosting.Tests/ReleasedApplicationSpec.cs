using System.Text.Json;
using System.Text.Json.Nodes;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.Hosting.Tests;

/// <summary>The data folders and the backup that a release has written, under their application.</summary>
/// <param name="commit">The release, as the archive's name has it.</param>
/// <param name="application">Its project in <c>ReleasedData</c>.</param>
public abstract class ReleasedApplicationSpec(string commit, string application, ITestOutputHelper output) : IDisposable
{
    protected static readonly int[] All = [1, 2, 3];

    private readonly ReleasedFolders _released = new($"{commit}-{application.ToLowerInvariant()}.tar.gz");

    private protected WebProcesses Nodes { get; } = new(output);

    protected JsonNode Expected => field ??= JsonNode.Parse(File.ReadAllText(Released("expected.json")))!;

    /// <summary>The backup file or folder.</summary>
    protected virtual string Backup => Released($"{application.ToLowerInvariant()}.backup");

    /// <summary>The source files that have been changed, by the upgrade steps of the changelog.</summary>
    protected virtual string[] PortedFiles => [];

    public void Dispose()
    {
        Nodes.Dispose();
        _released.Dispose();
    }

    [Fact]
    public Task Data_must_open_whole_on_every_node() => OpenDataAsync();

    [Fact]
    public async Task Restored_backup_must_answer_the_same()
    {
        await RestoreAsync();

        await StartAndCheckAsync([1]);
    }

    [Fact]
    public void Application_must_have_the_source_of_the_archive()
    {
        IEnumerable<string> unchanged = Directory.GetFiles(Released("app")).Select(file => Path.GetFileName(file)).Except(PortedFiles);

        Assert.All(unchanged, file => Assert.Equal(
            File.ReadLines(Released($"app/{file}")),
            File.ReadLines(Path.Combine(Repository.Root, "tests/Shared/ReleasedData", application, file))));
    }

    protected abstract Task StartAndCheckAsync(int[] nodes, params string[] options);

    protected Task OpenDataAsync(params string[] options)
    {
        TakeData();
        return StartAndCheckAsync(All, options);
    }

    /// <summary>Gives each node the data folder that the release has left.</summary>
    protected void TakeData() => Array.ForEach(All, node => Directory.Move(Released($"data/{node}"), Nodes.DataOf(node)));

    /// <summary>Restores the backup as a cluster of node 1.</summary>
    protected async Task RestoreAsync(params string[] options)
    {
        string settings = Nodes.Folder.File("appsettings.json");
        var raft = new { NodeId = 1, DataPath = Nodes.DataOf(1), Nodes = new Dictionary<int, string> { [1] = Nodes.AddressOf(1) } };
        await File.WriteAllTextAsync(settings, JsonSerializer.Serialize(new { Raft = raft }));
        (await Tool.RunAsync(["restore", "--from", Backup, "--config", settings, "--as", "production", .. options])).MustBe(0);
    }

    protected void Start(int[] nodes, string hocon, string[] options)
    {
        foreach (int node in nodes)
        {
            string[] arguments = [.. Nodes.RaftArguments(node, nodes), $"--Raft:Hocon={Expected["hocon"]}\n{hocon}", .. options];
            Nodes.Start(node, Nodes.Application(node, $"{application}.dll", arguments));
        }
    }

    protected async Task AssertAnswersAsync(int node, string section = "get")
    {
        foreach ((string path, JsonNode? answer) in Expected[section]!.AsObject())
        {
            Assert.Equal(answer!.ToJsonString(), AsRecorded(await AskAsync(node, path, answer)).ToJsonString());
        }
    }

    /// <summary>Gets the node's answer for one key of <c>expected.json</c>.</summary>
    protected virtual async Task<JsonNode> AskAsync(int node, string path, JsonNode expected) =>
        (await Nodes.GetAsync(node, $"/{path}")).As<JsonNode>();

    /// <summary>An answer in the form that <c>expected.json</c> has.</summary>
    protected virtual JsonNode AsRecorded(JsonNode answer) => answer;

    protected string Released(string path) => Path.Combine(_released.Path, path);
}
