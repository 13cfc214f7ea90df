using RaftActors.Hosting.Tests.Operations;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Health;

/// <summary>SIGTERM arrives during the start, for instance while a snapshot loads.</summary>
[Trait("Tier", "Full")]
public sealed class InterruptedStartSpec : IDisposable
{
    private const string SnapshotAtOnce = "raft-actors.stream-defaults.snapshot-every-entries = 1";
    private const string SnapshotTaken = "[EventId=22]";

    private readonly TemporaryFolder _folder = new();
    private readonly int _port = FreePort.Next();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Node_program_must_exit_with_0()
    {
        await File.WriteAllTextAsync(_folder.File("node.conf"), $$"""
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{_port}} }
            {{SnapshotAtOnce}}
            raft-actors {
              node-id = 1
              nodes { 1 = "127.0.0.1:{{_port}}" }
              journal { plugin = raft-actors.journal.wal, snapshot-plugin = raft-actors.snapshot-store.file }
              streams = [{ id = 1, state-machine = "{{typeof(StalledStateMachine).FullName}}, RaftActors.Hosting.Tests" }]
            }
            """);
        await MustExitAsync(() => Programs.Start(_folder.Path, "RaftActors.Node.dll", "node", "--config", "node.conf"));
    }

    [Fact]
    public Task Hosted_application_must_exit_with_0() => MustExitAsync(() => StartApplication($"--Raft:Hocon={SnapshotAtOnce}"));

    [Theory]
    [InlineData(StalledApplication.BeforeAkka)]
    [InlineData(StalledApplication.InAkka)]
    [InlineData(StalledApplication.BeforeKestrel)]
    public async Task Hosted_application_must_exit_with_0_wherever_its_start_waits(string place)
    {
        using Child application = StartApplication($"--Stall={place}");
        await application.PrintsAsync(StalledApplication.Waiting);
        Assert.Empty((await application.TerminateAsync()).MustBe(0).Errors);
    }

    private Child StartApplication(string option) => Programs.Start(
        _folder.Path,
        "RaftActors.Hosting.Tests.dll",
        nameof(StalledApplication),
        "--urls=http://127.0.0.1:0",
        "--Raft:NodeId=1",
        $"--Raft:Nodes:1=127.0.0.1:{_port}",
        option);

    private static async Task MustExitAsync(Func<Child> start)
    {
        using (Child first = start())
        {
            await first.PrintsAsync(SnapshotTaken);
        }

        using Child second = start();
        await second.PrintsAsync(StalledStateMachine.Loading);
        Outcome outcome = (await second.TerminateAsync()).MustBe(0);
        Assert.Empty(outcome.Errors);
    }
}
