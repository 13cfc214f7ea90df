using System.Net;
using System.Net.Sockets;
using RaftActors.Hosting.Tests.Starting;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.Hosting.Tests.Database;

/// <summary>A process of examples/EfCore/Accounts in <c>MigrateAsync</c>, which starts its node before the host has started.</summary>
public sealed class AccountsStartSpec(ITestOutputHelper output) : IDisposable
{
    private readonly AccountsNodes _nodes = new(output);

    public void Dispose() => _nodes.Dispose();

    [Fact]
    public Task Nodes_without_their_peer_must_say_why_they_wait_and_end_on_a_signal() =>
        Task.WhenAll(MustWaitAndEndAsync(1, "TERM", 143), MustWaitAndEndAsync(2, "INT", 130));

    [Fact]
    public async Task Port_in_use_must_be_reported_once()
    {
        using TcpListener other = new(IPAddress.Loopback, _nodes.PortOf(1));
        other.Start();

        await MustSayOnceAsync("another process listens there", _nodes.Program(1));
    }

    [Fact]
    public Task Missing_node_ID_must_be_reported_once() =>
        MustSayOnceAsync("Say which node this process is", _nodes.Application(1, "Accounts.dll", _nodes.NodeList(AccountsNodes.All)));

    [Fact]
    public async Task Data_folder_that_cannot_be_created_must_be_reported_once()
    {
        string file = _nodes.Folder.File("file");
        await File.WriteAllTextAsync(file, "");

        await MustSayOnceAsync("cannot be created: a part of its path is a file", _nodes.Program(1, $"--Raft:DataPath={file}/data"));
    }

    private async Task MustWaitAndEndAsync(int node, string signal, int code)
    {
        // A test run in the background of a shell ignores SIGINT, and its children would inherit that.
        TestProgram program = _nodes.Program(node);
        TestProcess process = _nodes.Start(node, program with { Words = ["env", "--default-signal=INT", .. program.Words] });
        await process.PrintsAsync(AccountsNodes.Waiting);
        await process.PrintsAsync(_nodes.AddressOf(3));

        process.Signal(signal);

        Assert.Empty((await process.WaitAsync()).MustBe(code).Errors);
    }

    private async Task MustSayOnceAsync(string message, TestProgram program) =>
        FailedStartSpec.MustSayOnce(message, await _nodes.Start(1, program).WaitAsync());
}
