using System.Diagnostics;
using System.Text;
using RaftActors.Tests.Shared;
using Xunit;

namespace RaftActors.Node.Tests;

/// <summary><c>raftactors status</c> on a terminal, which <c>script</c> makes.</summary>
public sealed class StatusTerminalSpec : IDisposable
{
    private const string ShowCursor = "\u001b[?25h";

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(120);

    private readonly TemporaryFolder _folder = new();
    private readonly int _port = FreePort.Next();
    private readonly int _silent = FreePort.Next();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Terminal_must_get_a_table_and_JSON_when_asked_and_a_watch_must_end_with_its_cursor()
    {
        using Run node = new("node", "--config", LoneNodeFile.Write(_folder, _port));
        using CancellationTokenSource late = new(Patience);
        await node.UntilAsync(async () => await Run.StatusAsync(_port) is { } status && status.GetProperty("ready").GetBoolean());

        // The default timeout includes the compilation of both sides. A port at which nobody listens is reported at once.
        (int code, string shown) = await OnTerminalAsync($"status --timeout 60 --nodes 127.0.0.1:{_port},127.0.0.1:{_silent}");
        Assert.Equal(ExitCode.Unreachable, code);
        Assert.Contains("orders", shown, StringComparison.Ordinal);
        Assert.Contains("leader", shown, StringComparison.Ordinal);
        Assert.Contains("Leader since", shown, StringComparison.Ordinal);
        Assert.Contains("did not", shown, StringComparison.Ordinal);
        Assert.DoesNotContain("{", shown, StringComparison.Ordinal);

        (code, shown) = await OnTerminalAsync($"status --json --timeout 60 --nodes 127.0.0.1:{_port}");
        Assert.Equal(ExitCode.Ok, code);
        Assert.Contains("{\"stream_id\":1,\"stream\":\"orders\",", shown, StringComparison.Ordinal);

        // Ctrl+C.
        (code, shown) = await OnTerminalAsync($"status --watch --nodes 127.0.0.1:{_port}", until: "Leader since", type: "\u0003");
        Assert.Equal(ExitCode.Ok, code);
        Assert.Contains(ShowCursor, shown, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Watch_must_be_refused_where_nobody_watches()
    {
        (int code, string output, string errors) = await Run.ToEndAsync("status", "--watch", "--nodes", $"127.0.0.1:{_silent}");

        Assert.Equal((ExitCode.Usage, ""), (code, output));
        Assert.Contains("--watch shows a table on a terminal", errors, StringComparison.Ordinal);
    }

    private static async Task<(int Code, string Shown)> OnTerminalAsync(string arguments, string? until = null, string type = "")
    {
        // A test run that a shell has started in the background ignores SIGINT, and its children would inherit that.
        string command = $"stty cols 160 rows 40; exec env --default-signal=INT dotnet '{typeof(ExitCode).Assembly.Location}' {arguments}";
        ProcessStartInfo info = new("script", ["--quiet", "--return", "--flush", "--command", command, "/dev/null"])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        };
        info.Environment["TERM"] = "xterm-256color";
        using Process terminal = Process.Start(info)!;
        using CancellationTokenSource late = new(Patience);
        try
        {
            StringBuilder shown = new();
            char[] buffer = new char[4096];
            bool hasTyped = until is null;
            while (await terminal.StandardOutput.ReadAsync(buffer, late.Token) is > 0 and int count)
            {
                shown.Append(buffer, 0, count);
                if (!hasTyped && shown.ToString().Contains(until!, StringComparison.Ordinal))
                {
                    hasTyped = true;
                    await terminal.StandardInput.WriteAsync(type);
                    await terminal.StandardInput.FlushAsync(late.Token);
                }
            }

            await terminal.WaitForExitAsync(late.Token);
            return (terminal.ExitCode, shown.ToString());
        }
        finally
        {
            terminal.Kill(entireProcessTree: true);
        }
    }
}
