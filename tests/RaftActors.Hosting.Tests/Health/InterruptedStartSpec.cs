using RaftActors.Hosting.Tests.Operations;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Health;

/// <summary>SIGTERM arrives while a snapshot loads at the start.</summary>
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
    public Task Hosted_application_must_exit_with_0() => MustExitAsync(() => Programs.Start(
        _folder.Path,
        "RaftActors.Hosting.Tests.dll",
        nameof(StalledApplication),
        "--urls=http://127.0.0.1:0",
        "--Raft:NodeId=1",
        $"--Raft:Nodes:1=127.0.0.1:{_port}",
        $"--Raft:Hocon={SnapshotAtOnce}"));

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
