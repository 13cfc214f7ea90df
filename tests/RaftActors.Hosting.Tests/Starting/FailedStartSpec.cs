using System.Net;
using System.Net.Sockets;
using Akka.Remote;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.Hosting.Tests.Starting;

/// <summary>What the README's program prints after a mistake at its start, and what a program can catch.</summary>
public sealed class FailedStartSpec(ITestOutputHelper output) : IDisposable
{
    /// <summary>The exit code with which .NET ends a program that does not catch an exception.</summary>
    internal const int Unhandled = 134;

    private const string PortInUse = "another process listens there";
    private const string NotListed = "must be one of Nodes";

    private readonly WebProcesses _nodes = new(output);

    public void Dispose() => _nodes.Dispose();

    [Fact]
    public async Task Node_that_is_started_twice_must_say_so_once()
    {
        _nodes.Start(1, Readme());
        await _nodes.TotalAsync(1);

        await MustSayOnceAsync(PortInUse, Readme());
        await MustSayOnceAsync(
            "has the lock", Readme($"--Raft:Nodes:1={_nodes.AddressOf(2)}", "--Raft:Hocon=raft-actors.journal.wal.lock-timeout = 10ms"));
    }

    [Theory]
    [InlineData("cannot be created: a part of its path is a file", "--Raft:DataPath=file/data", "--environment=Development")]
    [InlineData("it holds no certificate", "--Raft:Tls:Certificate=file", "--Raft:Tls:Authority=file")]
    [InlineData("must be a duration", "--Raft:Hocon=raft-actors.stream-defaults.election-timeout-min = x")]
    [InlineData("replay-filter.mode is [x]", "--Raft:Hocon=raft-actors.journal.wal.replay-filter.mode = x")]
    [InlineData("segment-size is [x]", "--Raft:Hocon=raft-actors.journal.wal.segment-size = x")]
    [InlineData("fsync is [x]", "--Raft:Hocon=raft-actors.snapshot-store.file.fsync = x")]
    [InlineData(NotListed, "--Raft:NodeId=7")]
    [InlineData("must be host:port", "--Raft:Nodes:1=nowhere")]
    [InlineData("NodeIdd", "--Raft:NodeIdd=1")]
    public async Task Wrong_setting_must_be_reported_once(string message, params string[] options)
    {
        await File.WriteAllTextAsync(_nodes.Folder.File("file"), "");
        await MustSayOnceAsync(message, Readme(options));
    }

    [Fact]
    public Task State_machine_that_cannot_be_created_must_be_reported_once() => MustSayOnceAsync(MistakenApplication.Reason, Mistaken());

    [Theory]
    [InlineData("none")]
    [InlineData("own")]
    [InlineData("raft")]
    public Task Program_must_catch_the_exception_of_a_wrong_option_itself(string health) => Assert.ThrowsAsync<RaftConfigurationException>(
        () => MistakenApplication.RunAsync([.. _nodes.RaftArguments(1, [1]), "--Raft:NodeId=7", $"--Health={health}"]));

    [Fact]
    public async Task Program_must_catch_the_exception_of_the_transport_itself()
    {
        using TcpListener other = new(IPAddress.Loopback, _nodes.PortOf(1));
        other.Start();

        Exception refused = await Assert.ThrowsAsync<RemoteTransportException>(RunInProcessAsync);

        Assert.Equal(SocketError.AddressAlreadyInUse, Assert.IsType<SocketException>(refused.InnerException).SocketErrorCode);
    }

    [Fact]
    public async Task Program_must_catch_the_exception_of_the_stream_itself() =>
        Assert.IsType<InvalidDataException>((await Assert.ThrowsAsync<StreamStartException>(RunInProcessAsync)).GetBaseException());

    /// <summary>.NET prints the uncaught exception once. The host may have logged it before, but nothing else repeats it.</summary>
    internal static void MustSayOnce(string message, ProcessResult end)
    {
        end.MustBe(Unhandled, message);
        Assert.True(ReportsIn(end.Errors) == 1 && ReportsIn(end.Output) <= 1, end.Text);
        Assert.DoesNotContain(nameof(AggregateException), end.Text, StringComparison.Ordinal);

        // One report includes the inner exceptions, each after an arrow.
        int ReportsIn(string text) => text.Split('\n').Count(line => line.Contains(message) && !line.Contains("--->"));
    }

    private Task RunInProcessAsync() =>
        MistakenApplication.RunAsync([.. _nodes.RaftArguments(1, [1]), $"--urls={_nodes.UrlOf(1)}", "--Logging:LogLevel:Default=None"]);

    private static async Task MustSayOnceAsync(string message, TestProgram program) => MustSayOnce(message, await program.RunAsync());

    private TestProgram Mistaken() =>
        _nodes.Application(1, "RaftActors.Hosting.Tests.dll", [nameof(MistakenApplication), .. _nodes.RaftArguments(1, [1])]);

    private TestProgram Readme(params string[] options) => _nodes
        .Application(1, "WebCounter.dll", [.. _nodes.RaftArguments(1, [1]), .. options]).In(_nodes.Folder.Path);
}
