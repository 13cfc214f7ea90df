using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.Hosting.Tests.Health;

/// <summary>SIGTERM arrives during the start, for instance while a snapshot loads.</summary>
[Trait("Tier", "Extended")]
public sealed class InterruptedStartSpec(ITestOutputHelper output) : IDisposable
{
    private const string SnapshotAtOnce = "raft-actors.stream-defaults.snapshot-every-entries = 1";
    private const string SnapshotTaken = "snapshot of entry";

    private readonly ProcessGroup _nodes = new(output);

    public void Dispose() => _nodes.Dispose();

    [Fact]
    public async Task Node_program_must_exit_with_0()
    {
        await File.WriteAllTextAsync(_nodes.Folder.File("node.conf"), $$"""
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{_nodes.PortOf(1)}} }
            {{SnapshotAtOnce}}
            raft-actors {
              development = on
              node-id = 1
              nodes { 1 = "{{_nodes.AddressOf(1)}}" }
              journal { plugin = raft-actors.journal.wal, snapshot-plugin = raft-actors.snapshot-store.file }
              streams = [{ id = 1, state-machine = "{{typeof(StalledStateMachine).FullName}}, RaftActors.Hosting.Tests" }]
            }
            """);
        await MustExitAsync(TestProgram.DotnetWithTestTypes(Tool.Assembly, "node", "--config", "node.conf").In(_nodes.Folder.Path));
    }

    [Fact]
    public Task Hosted_start_must_be_cancelled() => MustExitAsync(Application($"--Raft:Hocon={SnapshotAtOnce}"));

    [Theory]
    [InlineData(StalledApplication.BeforeAkka)]
    [InlineData(StalledApplication.InAkka)]
    [InlineData(StalledApplication.BeforeKestrel)]
    public async Task Hosted_start_must_be_cancelled_wherever_it_waits(string place)
    {
        TestProcess application = _nodes.Start(1, Application($"--Stall={place}"));
        await application.PrintsAsync(StalledApplication.Waiting);
        Assert.Empty((await application.TerminateAsync()).MustBe(0).Errors);
    }

    private TestProgram Application(params string[] options) => TestProgram.Dotnet(
        "RaftActors.Hosting.Tests.dll",
        [nameof(StalledApplication), "--urls=http://127.0.0.1:0", .. _nodes.RaftArguments(1, [1]), .. options])
        .In(_nodes.Folder.Path);

    private async Task MustExitAsync(TestProgram program)
    {
        using (TestProcess first = _nodes.Start(1, program))
        {
            await first.PrintsAsync(SnapshotTaken);
        }

        TestProcess second = _nodes.Start(1, program);
        await second.PrintsAsync(StalledStateMachine.Loading);
        Assert.Empty((await second.TerminateAsync()).MustBe(0).Errors);
    }
}
