using Akka.Actor;
using Akka.Configuration;
using RaftActors.Protocol;
using RaftActors.Remoting;
using RaftActors.Tests.Shared;
using RaftActors.Transport;
using Xunit;

namespace RaftActors.Node.Tests;

/// <summary><c>raftactors members --all-streams</c>, on nodes that are configured by HOCON.</summary>
[Trait("Tier", "Full")]
public sealed class AllStreamsSpec
{
    private const int Streams = 9;
    private readonly int[] _ports = [FreePort.Next(), FreePort.Next()];

    [Fact]
    public async Task One_command_must_grow_or_shrink_every_stream()
    {
        using ActorSystem first = Start(1);
        using ActorSystem second = Start(2);
        await UntilAsync(first, s => s.IsReady);
        await UntilAsync(second, s => s.HealthReason?.Contains("waits to be added", StringComparison.Ordinal) == true);

        await MembersAsync(1, $"add --all-streams --id 2 --address 127.0.0.1:{_ports[1]}", ExitCode.Ok, "voters 1,2");
        await MembersAsync(2, "remove --all-streams --id 1", ExitCode.Ok, "voters 2");
        await UntilAsync(second, s => s is { Role: Role.Leader, IsReady: true, Membership.Members.Length: 1 });
        await MembersAsync(2, "remove --all-streams --id 1", ExitCode.Ok, "voters 2");
        await MembersAsync(2, "remove --all-streams --id 2", ExitCode.Failure, $"0 of {Streams} streams were changed");
        await MembersAsync(2, "remove --id 2", ExitCode.Usage, "either --stream or --all-streams");
    }

    private static async Task UntilAsync(ActorSystem node, Func<StreamStatus, bool> holds)
    {
        using CancellationTokenSource late = new(TimeSpan.FromSeconds(90));
        while ((await RaftStreams.Get(node).GetStatusAsync()).Count(holds) < Streams)
        {
            await Task.Delay(20, late.Token);
        }
    }

    private async Task MembersAsync(int node, string command, int code, string text)
    {
        using Run run = Run.In(Repository.Root, ["members", .. command.Split(' '), "--node", $"127.0.0.1:{_ports[node - 1]}"]);
        Assert.True(await run.WaitAsync() == code, run.Output + run.Errors);
        Assert.Equal(code == ExitCode.Ok ? Streams : 1, (run.Output + run.Errors).Split(text).Length - 1);
    }

    private ActorSystem Start(int node)
    {
        IEnumerable<string> streams = Enumerable.Range(1, Streams)
            .Select(id => $"{{ id = {id}, state-machine = \"RaftActors.ChainedHashStateMachine, RaftActors\" }}");
        Config config = ConfigurationFactory.ParseString($$"""
            akka.loglevel = OFF
            akka.actor.provider = remote
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{_ports[node - 1]}} }
            akka.persistence.snapshot-store.plugin = akka.persistence.snapshot-store.inmem
            raft-actors {
              node-id = {{node}}
              join = {{(node == 1 ? "off" : "on")}}
              nodes { {{node}} = "127.0.0.1:{{_ports[node - 1]}}" }
              streams = [ {{string.Join(", ", streams)}} ]
            }
            """);
        return ActorSystem.Create("raftactors", MemberSystem.Setup(config.WithFallback(RaftTransport.Config)));
    }
}
