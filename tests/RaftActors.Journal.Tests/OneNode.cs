using System.Text;
using Akka.Actor;
using Akka.Configuration;
using RaftActors.Protocol;
using RaftActors.Tests.Shared;

namespace RaftActors.Journal.Tests;

/// <summary>One node with one stream and no peers, in an application that uses the library alone.</summary>
internal sealed class OneNode : IAsyncDisposable
{
    private readonly InProcessCluster _cluster = new(1) { Settings = "raft-actors.stream-defaults.restart-backoff-max = 500ms" };

    public ActorSystem System => _cluster.System(1);

    public RaftStream Stream { get; private set; } = null!;

    public static async Task<OneNode> StartAsync(Config plugins, Func<IStateMachine>? machine = null)
    {
        OneNode node = new();
        try
        {
            NodeId me = new(1);
            node.Stream = await RaftStreams.Get(node._cluster.StartSystem(1, plugins)).StartStreamAsync(new StreamDefinition
            {
                Id = new StreamId(1),
                NodeId = me,

                // The same in every run on these files, whatever the port is.
                Members = [new Member(me, MemberKind.Voter, "127.0.0.1:1")],
                StateMachine = machine ?? (() => new ChainedHashStateMachine()),
                FirstLeader = me,
            });
            await Elections.LeaderAsync([node.Stream]);
            return node;
        }
        catch
        {
            await node.DisposeAsync();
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
        status => status.Health == StreamHealth.Failed);

    public Task<StreamStatus> UntilAsync(string what, Func<StreamStatus, bool> holds) => Stream.UntilAsync(holds, what);

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();
}
