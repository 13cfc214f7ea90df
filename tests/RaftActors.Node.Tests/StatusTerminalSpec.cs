using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit;
using Xunit.Abstractions;

namespace RaftActors.Node.Tests;

/// <summary><c>raftactors status</c> on a terminal, which <c>script</c> makes.</summary>
public sealed class StatusTerminalSpec(ITestOutputHelper log) : IDisposable
{
    private const string ShowCursor = "\u001b[?25h";

    private readonly ProcessGroup _nodes = new(log);

    public void Dispose() => _nodes.Dispose();

    [Fact]
    public async Task Terminal_must_get_a_table_and_JSON_when_asked_and_a_watch_must_end_with_its_cursor()
    {
        TestProcess node = _nodes.StartNode(1, LoneNodeFile.Write(_nodes));
        await node.UntilAsync(async () => (await NodeStatus.AskAsync(_nodes.PortOf(1)))?.GetProperty("ready").GetBoolean() == true);

        // The default timeout includes the compilation of both sides. A port at which nobody listens is reported at once.
        (int code, string shown) = await OnTerminalAsync($"status --timeout 60 --nodes {_nodes.AddressOf(1)},{_nodes.AddressOf(2)}");
        Assert.Equal(ExitCode.Unreachable, code);
        Assert.Contains("orders", shown, StringComparison.Ordinal);
        Assert.Contains("leader", shown, StringComparison.Ordinal);
        Assert.Contains("Leader since", shown, StringComparison.Ordinal);
        Assert.Contains("did not", shown, StringComparison.Ordinal);
        Assert.DoesNotContain("{", shown, StringComparison.Ordinal);

        (code, shown) = await OnTerminalAsync($"status --json --timeout 60 --nodes {_nodes.AddressOf(1)}");
        Assert.Equal(ExitCode.Ok, code);
        Assert.Contains("{\"stream_id\":1,\"stream\":\"orders\",", shown, StringComparison.Ordinal);

        // Ctrl+C.
        (code, shown) = await OnTerminalAsync($"status --watch --nodes {_nodes.AddressOf(1)}", until: "Leader since", type: "\u0003");
        Assert.Equal(ExitCode.Ok, code);
        Assert.Contains(ShowCursor, shown, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Watch_must_be_refused_where_nobody_watches()
    {
        (int code, string output, string errors) = await Tool.RunAsync("status", "--watch", "--nodes", _nodes.AddressOf(2));

        Assert.Equal((ExitCode.Usage, ""), (code, output));
        Assert.Contains("--watch shows a table on a terminal", errors, StringComparison.Ordinal);
    }

    private static async Task<(int Code, string Shown)> OnTerminalAsync(string arguments, string? until = null, string type = "")
    {
        // A test run that a shell has started in the background ignores SIGINT, and its children would inherit that.
        string command = $"stty cols 160 rows 40; exec env --default-signal=INT dotnet '{Tool.Assembly}' {arguments}";
        using TestProcess terminal = new TestProgram("script", "--quiet", "--return", "--flush", "--command", command, "/dev/null")
            .With("TERM", "xterm-256color")
            .Start();
        if (until is not null)
        {
            await terminal.PrintsAsync(until);
            await terminal.TypeAsync(type);
        }

        (int code, string shown, _) = await terminal.WaitAsync();
        return (code, shown);
    }
}
