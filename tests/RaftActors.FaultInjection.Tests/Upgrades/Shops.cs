using System.Net;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.FaultInjection.Tests.Upgrades;

/// <summary>Processes of the template's web shop, each of which can run another build on its data.</summary>
internal sealed class Shops(int nodes, ITestOutputHelper output) : WebProcesses(output)
{
    public const int SnapshotEvery = 10;

    public void Start(int node, string program) => Start(node, Application(node, program,
    [
        .. RaftArguments(node, Enumerable.Range(1, nodes)),
        "--Logging:LogLevel:RaftActors=Information",
        $"--Raft:Hocon=raft-actors.stream-defaults {{ snapshot-every-entries = {SnapshotEvery}, snapshot-reserved-entries = 2 }}",
    ]));

    /// <summary>Repeats a command of today's <c>raftactors</c> program until it succeeds.</summary>
    public Task<ProcessResult> ToolAsync(int node, params string[] command)
    {
        string tool = Path.Combine(EarlierVersion.OutputOf("RaftActors.Node"), "RaftActors.Node.dll");
        TestProgram program = TestProgram.Dotnet(tool, [.. command, "--node", AddressOf(node), "--stream", "stock"]);
        return Poll.UntilAsync(() => program.RunAsync(), result => result.Code == 0, what: $"{command[0]} at node {node}");
    }

    /// <summary>Brings an item to this count, however often the request has to be repeated.</summary>
    public Task SetAsync(int node, string item, int count) => Poll.UntilAsync(
        async () => await TryAddAsync(node, 0, PathOf(item)) is { } before
            && await TryAddAsync(node, count - before, PathOf(item)) == count,
        what: $"node {node} sets {item}");

    public async Task<int> CountAsync(int node, string item) => (int)await TotalAsync(node, PathOf(item));

    /// <summary>Whether the node refuses to take more than there is, with the state machine's own reason.</summary>
    public async Task<bool> RejectsAsync(int node, string item)
    {
        WebReply answer = await SendAsync(
            node, HttpMethod.Post, $"{PathOf(item)}/-1000000", reply => reply.Status < HttpStatusCode.InternalServerError);
        return answer.Status == HttpStatusCode.UnprocessableEntity && answer.Body.Contains("not enough", StringComparison.Ordinal);
    }

    private static string PathOf(string item) => $"/stock/{Uri.EscapeDataString(item)}";
}
