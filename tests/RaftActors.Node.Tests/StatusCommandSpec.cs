using System.Text.Json;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit;
using Xunit.Abstractions;

namespace RaftActors.Node.Tests;

/// <summary>
/// <c>raftactors status</c> for scripts: JSON on standard output and nothing else, and an exit code that says whether every node answered.
/// </summary>
public sealed class StatusCommandSpec(ITestOutputHelper log) : IDisposable
{
    private const int Streams = 1000;

    private readonly ProcessGroup _nodes = new(log);

    public void Dispose() => _nodes.Dispose();

    [Fact]
    public async Task A_thousand_streams_are_a_thousand_lines_of_JSON()
    {
        int port = _nodes.PortOf(1);
        const string Machine = "state-machine = \"RaftActors.ChainedHashStateMachine, RaftActors\"";
        string streams = string.Join('\n', Enumerable.Range(1, Streams).Select(id => $"{{ id = {id}, {Machine} }}"));
        TestProcess node = _nodes.StartNode(1, LoneNodeFile.Write(_nodes, streams));
        await node.PrintsAsync("is up");

        int silent = _nodes.PortOf(2);
        (int code, string output, string errors) = await Tool.RunAsync("status", "--nodes", $"127.0.0.1:{port}", "--timeout", "60");
        string both = $"127.0.0.1:{silent},127.0.0.1:{port}";
        (int codeOfTwo, string outputOfTwo, string errorsOfTwo) = await Tool.RunAsync("status", "--nodes", both, "--timeout", "20");

        Assert.Equal((ExitCode.Ok, string.Empty), (code, errors));
        Assert.Equal(Enumerable.Range(1, Streams), StreamsOf(output));
        Assert.Equal(ExitCode.Unreachable, codeOfTwo);
        Assert.Equal(Enumerable.Range(1, Streams), StreamsOf(outputOfTwo));
        Assert.Contains($"127.0.0.1:{silent} did not answer", errorsOfTwo, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("localhost")]
    [InlineData("127.0.0.1:70000")]
    [InlineData(":4711")]
    public async Task What_is_no_address_is_refused_before_anybody_is_asked(string address)
    {
        (int code, string output, string errors) = await Tool.RunAsync("status", "--nodes", address);

        Assert.Equal((ExitCode.Usage, string.Empty), (code, output));
        Assert.Contains($"'{address}' is not the address of a node", errors, StringComparison.Ordinal);
    }

    private static IEnumerable<int> StreamsOf(string output) =>
        output.Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => JsonDocument.Parse(line).RootElement.GetProperty("stream_id").GetInt32());
}
