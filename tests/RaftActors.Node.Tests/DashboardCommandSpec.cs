using System.Net;
using System.Net.ServerSentEvents;
using System.Net.Sockets;
using System.Text.Json;
using RaftActors.Hosting.Dashboard;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.Advice;
using RaftActors.Node.Watching;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit;
using Xunit.Abstractions;

namespace RaftActors.Node.Tests;

/// <summary><c>raftactors dashboard</c>: the page about nodes elsewhere.</summary>
public sealed class DashboardCommandSpec(ITestOutputHelper output) : IDisposable
{
    private readonly ProcessGroup _nodes = new(output);

    public void Dispose() => _nodes.Dispose();

    [Fact]
    public async Task Page_must_show_the_streams_of_a_node_and_who_is_silent_and_end_on_a_signal()
    {
        int port = _nodes.PortOf(1), silent = _nodes.PortOf(2), page = _nodes.PortOf(0, "page");
        TestProcess node = _nodes.StartNode(1, LoneNodeFile.Write(_nodes));
        using TestProcess dashboard =
            Tool.Start("dashboard", "--nodes", $"127.0.0.1:{port},127.0.0.1:{silent}", "--listen", $"localhost:{page}");
        using CancellationTokenSource late = new(TimeSpan.FromSeconds(120));
        await dashboard.PrintsAsync($"http://127.0.0.1:{page}/");

        using HttpClient client = new() { BaseAddress = new Uri($"http://127.0.0.1:{page}") };
        Assert.Contains("<title>Raft streams</title>", await client.GetStringAsync("/", late.Token), StringComparison.Ordinal);
        await using (Stream events = await client.GetStreamAsync("/events", late.Token))
        {
            await foreach (SseItem<string> item in SseParser.Create(events).EnumerateAsync(late.Token))
            {
                JsonElement state = JsonDocument.Parse(item.Data).RootElement;
                if (state.GetProperty("streams").EnumerateArray().FirstOrDefault() is { ValueKind: JsonValueKind.Object } stream
                    && stream.GetProperty("role").GetString() == "Leader"
                    && stream.GetProperty("ready").GetBoolean()
                    && state.GetProperty("troubles").EnumerateArray().Any(t => t.GetString()!.Contains("did not answer", StringComparison.Ordinal)))
                {
                    Assert.Equal(("orders", "Healthy", "1"), (Of("name"), Of("health"), Of("members")));
                    break;
                }

                string? Of(string name) => stream.GetProperty(name).GetString();
            }

            // The open page must not hold it up.
            (await dashboard.TerminateAsync()).MustBe(ExitCode.Ok);
        }
    }

    [Fact]
    public async Task Address_that_is_taken_or_none_must_be_told()
    {
        using Socket taken = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        taken.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        taken.Listen();
        (int code, _, string errors) =
            await Tool.RunAsync("dashboard", "--nodes", _nodes.AddressOf(1), "--listen", $"{taken.LocalEndPoint}");

        Assert.Equal(ExitCode.Address, code);
        Assert.Contains($"cannot be served at {taken.LocalEndPoint}", errors, StringComparison.Ordinal);
        await UsageError.MustNameAsync("dashboard", "--listen", "127.0.0.1");
        await UsageError.MustNameAsync("dashboard", "--listen", "somewhere:80");
    }

    [Fact]
    public void Elections_and_changes_of_members_must_be_found_between_two_looks()
    {
        ClusterChanges changes = new();
        NodeAnswer silent = new("b:1", [], "did not answer") { Silence = Silence.NotListening };
        NodeAnswer first = Leader("a:1", 1, 7, "1,2"), late = first, next = Leader("b:1", 2, 8, "1,2,3");

        Assert.Equal([("b:1", "Does not answer")], changes.Look([first, silent]));
        Assert.Empty(changes.Look([first, silent]));
        Assert.Equal(
            [("b:1", "Answers again"), ("orders", "Node 2 leads in term 8"), ("orders", "Members are 1, 2, 3")],
            changes.Look([late, next]));
        Assert.Empty(changes.Look([late, next]));
    }

    private static NodeAnswer Leader(string address, int node, int term, string voters)
    {
        string status = $$"""
            {"stream_id":1,"stream":"orders","node_id":{{node}},"role":"leader","term":{{term}},"membership":{"voters":[{{voters}}] } }
            """;
        return new NodeAnswer(address, [MemberReport.TryRead(status)!], null);
    }
}
