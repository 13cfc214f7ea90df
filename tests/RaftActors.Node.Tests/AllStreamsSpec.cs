using Akka.Actor;
using Akka.Configuration;
using RaftActors.Protocol;
using RaftActors.Remoting;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using RaftActors.Transport;
using Xunit;

namespace RaftActors.Node.Tests;

/// <summary><c>raftactors members --all-streams</c>, on nodes that are configured by HOCON.</summary>
public sealed class AllStreamsSpec : IAsyncLifetime
{
    private const int Streams = 9;

    private readonly InProcessCluster _cluster = new(1) { Name = "raftactors" };

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    [Fact]
    public async Task One_command_must_grow_or_shrink_every_stream()
    {
        ActorSystem first = Start(1);
        ActorSystem second = Start(2);
        await UntilAsync(first, s => s.IsReady);
        await UntilAsync(second, s => s.HealthReason?.Contains("waits to be added", StringComparison.Ordinal) == true);

        await MembersAsync(1, $"add --all-streams --id 2 --address {_cluster.Address(2)}", ExitCode.Ok, "voters 1,2");
        await MembersAsync(2, "remove --all-streams --id 1", ExitCode.Ok, "voters 2");
        await UntilAsync(second, s => s is { Role: Role.Leader, IsReady: true, Membership.Members.Length: 1 });
        await MembersAsync(2, "remove --all-streams --id 1", ExitCode.Ok, "voters 2");
        await MembersAsync(2, "remove --all-streams --id 2", ExitCode.Failure, $"0 of {Streams} streams were changed");
        await MembersAsync(2, "remove --id 2", ExitCode.Usage, "either --stream or --all-streams");
    }

    private static Task UntilAsync(ActorSystem node, Func<StreamStatus, bool> holds) =>
        Poll.UntilAsync(() => RaftStreams.Get(node).GetStatusAsync(), all => all.Count(holds) >= Streams);

    private async Task MembersAsync(int node, string command, int code, string text)
    {
        TestProgram members = Tool.Program(["members", .. command.Split(' '), "--node", _cluster.Address(node)]);
        ProcessResult run = (await members.In(Repository.Root).RunAsync()).MustBe(code);
        Assert.Equal(code == ExitCode.Ok ? Streams : 1, run.Text.Split(text).Length - 1);
    }

    private ActorSystem Start(int node)
    {
        IEnumerable<string> streams = Enumerable.Range(1, Streams)
            .Select(id => $"{{ id = {id}, state-machine = \"RaftActors.ChainedHashStateMachine, RaftActors\" }}");
        Config config = ConfigurationFactory.ParseString($$"""
            akka.persistence.snapshot-store.plugin = akka.persistence.snapshot-store.inmem
            raft-actors {
              node-id = {{node}}
              join = {{(node == 1 ? "off" : "on")}}
              nodes { {{node}} = "{{_cluster.Address(node)}}" }
              streams = [ {{string.Join(", ", streams)}} ]
            }
            """);
        return _cluster.StartSystem(node, config.WithFallback(RaftTransport.Config), MemberSystem.Setup);
    }
}
