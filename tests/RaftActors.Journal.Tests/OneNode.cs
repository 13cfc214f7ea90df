using System.Text;
using Akka.Actor;
using Akka.Configuration;
using RaftActors.Protocol;
using RaftActors.Tests.Shared;

namespace RaftActors.Journal.Tests;

/// <summary>One node with one stream and no peers, in an application that uses the library alone.</summary>
internal sealed class OneNode : IAsyncDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private OneNode(ActorSystem system, RaftStream stream)
    {
        System = system;
        Stream = stream;
    }

    public ActorSystem System { get; }

    public RaftStream Stream { get; }

    public static async Task<OneNode> StartAsync(Config plugins, Func<IStateMachine>? machine = null)
    {
        ActorSystem system = ActorSystem.Create("one", ConfigurationFactory.ParseString("""
            akka.loglevel = OFF
            akka.stdout-loglevel = OFF
            akka.coordinated-shutdown.exit-clr = off
            akka.actor.provider = remote
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
            raft-actors.stream-defaults {
              # The first is for quick starts; clients are patient with the disk by the second.
              election-timeout-min = 100ms, election-timeout-max = 3s
              heartbeat-interval = 20ms, vote-retry-interval = 50ms, restart-backoff-max = 500ms
            }
            """).WithFallback(plugins));
        try
        {
            NodeId me = new(1);
            RaftStream stream = await RaftStreams.Get(system).StartStreamAsync(new StreamDefinition
            {
                Id = new StreamId(1),
                NodeId = me,
                Members = [new Member(me, MemberKind.Voter, "127.0.0.1:1")],
                StateMachine = machine ?? (() => new ChainedHashStateMachine()),
                FirstLeader = me,
            });
            OneNode node = new(system, stream);
            await node.UntilAsync("it leads", s => s is { Role: Role.Leader, IsReady: true });
            return node;
        }
        catch
        {
            await system.Terminate();
            throw;
        }
    }

    public Task<ProposalAnswer> WriteAsync(int bytes = 100) => Stream.ProposeAsync(Encoding.UTF8.GetBytes(new string('x', bytes)));

    /// <summary>Writes until the status tells of a failure. One alone is easily missed: the stream soon restarts.</summary>
    public Task<StreamStatus> WriteUntilFailedAsync(int bytes) => Poll.UntilAsync(
        async () =>
        {
            ProposalAnswer answer;
            do
            {
                answer = await WriteAsync(bytes);
            }
            while (answer is ProposalCommitted);
            return await Stream.GetStatusAsync();
        },
        status => status.Health == StreamHealth.Failed,
        Patience);

    public Task<StreamStatus> UntilAsync(string what, Func<StreamStatus, bool> holds) =>
        Poll.UntilAsync(() => Stream.GetStatusAsync(), holds, Patience, what);

    public async ValueTask DisposeAsync() => await System.Terminate();
}
