using System.Text.Json;
using RaftActors.Internal.Operations.BackupFolder;
using RaftActors.Internal.Operations.Continuous;
using RaftActors.Sqlite.Tests.Limits;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.Sqlite.Tests.Libraries;

/// <summary>Processes of the <see cref="MeterProgram"/>. Nodes 1 to 3 are a cluster with backups, and any other is alone.</summary>
internal sealed class MeterNodes(ITestOutputHelper output) : WebProcesses(output)
{
    public static readonly int[] All = [1, 2, 3];

    public string Backups => field ??= Directory.CreateDirectory(Folder.File("backups")).FullName;

    public static string PathOf(string sql) => $"/sql?text={Uri.EscapeDataString(sql)}";

    public void Start(int node, string sqlite, params string[] settings)
    {
        string[] raft = All.Contains(node) ? [.. RaftArguments(node, All), $"--Raft:BackupPath={Backups}"] : RaftArguments(node, [node]);
        string[] arguments = [nameof(MeterProgram), .. raft, .. settings, "--Logging:LogLevel:Microsoft.EntityFrameworkCore=None"];
        Start(node, Application(node, ShopProgram.Assembly, arguments).WithSqlite(sqlite));
    }

    /// <summary>One step of a rolling deployment, which waits only for the node that it has replaced.</summary>
    public async Task DeployAsync(int node, string sqlite)
    {
        Note($"node {node} gets SQLite {sqlite}");
        await this[node].TerminateAsync();
        Start(node, sqlite);
        await GetAsync(node, "/status/meters", $"Healthy with {sqlite}");
    }

    /// <summary>Whether a log file names a whole backup of the database that was taken after this time.</summary>
    public bool HasWholeBackupAfter(DateTimeOffset time) => FolderLayout.NodesIn(Backups).Any(node =>
    {
        NodeRows latest = new(Path.Combine(Backups, node.Name), node.Node);
        latest.Refresh();
        return latest.Rows.Values.Any(row => row.Name == "meters" && row.Chain.Whole?.Time > time.ToUnixTimeMilliseconds());
    });

    /// <summary>Restores the newest backups as a single node.</summary>
    public async Task<ProcessResult> RestoreAsync(int node)
    {
        string config = Folder.File("restored.json");
        var raft = new { NodeId = node, DataPath = DataOf(node), Nodes = new Dictionary<int, string> { [node] = AddressOf(node) } };
        await File.WriteAllTextAsync(config, JsonSerializer.Serialize(new { Raft = raft }));
        return await Tool.RunAsync("restore", "--from", Backups, "--config", config, "--as", "production");
    }

    /// <summary>Repeats SQL that does no harm twice until it is acknowledged.</summary>
    public Task ExecuteAsync(int node, string sql) => SendAsync(node, HttpMethod.Post, PathOf(sql));

    public async Task<string[]> QueryAsync(int node, string sql) => (await GetAsync(node, PathOf(sql))).As<string[]>();

    public Task<ProcessResult> ToolAsync(int node, params string[] arguments) =>
        Tool.RetryAsync([.. arguments, "--node", AddressOf(node), "--system", "app"]);
}
