using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Hosting.Tests.Health;

/// <summary>SIGTERM arrives during the start, for instance while a snapshot loads.</summary>
[Trait("Tier", "Full")]
public sealed class InterruptedStartSpec : IDisposable
{
    private const string SnapshotAtOnce = "raft-actors.stream-defaults.snapshot-every-entries = 1";
    private const string SnapshotTaken = "snapshot of entry";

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
        await MustExitAsync(TestProgram.DotnetWithTestTypes(Tool.Assembly, "node", "--config", "node.conf").In(_folder.Path));
    }

    [Fact]
    public Task Hosted_application_must_exit_with_0() => MustExitAsync(Application($"--Raft:Hocon={SnapshotAtOnce}"));

    [Theory]
    [InlineData(StalledApplication.BeforeAkka)]
    [InlineData(StalledApplication.InAkka)]
    [InlineData(StalledApplication.BeforeKestrel)]
    public async Task Hosted_application_must_exit_with_0_wherever_its_start_waits(string place)
    {
        using TestProcess application = Application($"--Stall={place}").Start();
        await application.PrintsAsync(StalledApplication.Waiting);
        Assert.Empty((await application.TerminateAsync()).MustBe(0).Errors);
    }

    private TestProgram Application(string option) => TestProgram.Dotnet(
        "RaftActors.Hosting.Tests.dll",
        nameof(StalledApplication),
        "--urls=http://127.0.0.1:0",
        "--Raft:NodeId=1",
        $"--Raft:Nodes:1=127.0.0.1:{_port}",
        option).In(_folder.Path);

    private static async Task MustExitAsync(TestProgram program)
    {
        using (TestProcess first = program.Start())
        {
            await first.PrintsAsync(SnapshotTaken);
        }

        using TestProcess second = program.Start();
        await second.PrintsAsync(StalledStateMachine.Loading);
        Assert.Empty((await second.TerminateAsync()).MustBe(0).Errors);
    }
}
