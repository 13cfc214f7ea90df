using Akka.Actor;
using Akka.Configuration;
using RaftActors;
using RaftActors.Journal;
using RaftActors.Protocol;
using RaftActors.Remoting;
using RaftActors.Transport;

namespace Counter;

/// <summary>One member: an actor system with remoting and a journal, and the stream on it.</summary>
internal sealed record CounterNode(ActorSystem System, RaftStream Stream)
{
    public static async Task<CounterNode> StartAsync(int id, string[] addresses, string folder)
    {
        string[] address = addresses[id - 1].Split(':');
        string data = Path.Combine(folder, $"node{id}").Replace('\\', '/');
        Config config = ConfigurationFactory.ParseString($$"""
            # This program stops members on purpose, which the others would report as warnings.
            akka.loglevel = ERROR
            akka.actor.provider = remote
            akka.remote.retry-gate-closed-for = 200 ms
            akka.remote.dot-netty.tcp { hostname = "{{address[0]}}", port = {{address[1]}} }
            raft-actors {
              development = on
              journal { plugin = {{RaftJournal.JournalPluginId}}, snapshot-plugin = {{RaftJournal.SnapshotStorePluginId}} }
              journal.wal.directory = "{{data}}/log"
              snapshot-store.file.directory = "{{data}}/snapshots"
            }
            """).WithFallback(RaftTransport.Config).WithFallback(RaftJournal.DefaultConfig());
        ActorSystem system = ActorSystem.Create("counter", MemberSystem.Setup(config));
        RaftStream stream = await RaftStreams.Get(system).StartStreamAsync(new StreamDefinition
        {
            Id = new StreamId(1),
            NodeId = new NodeId((uint)id),
            Members = [.. addresses.Select((a, i) => new Member(new NodeId((uint)i + 1), MemberKind.Voter, a))],
            StateMachine = () => new CounterStateMachine(),
        });
        return new CounterNode(system, stream);
    }

    /// <summary>Adds 1 so many times; any member takes writes and passes them on to the leader.</summary>
    /// <returns>How many are committed.</returns>
    public async Task<int> IncrementAsync(int times)
    {
        // A session repeats a write whose leader leaves, and still has it applied only once.
        await using RaftSession session = await Stream.OpenSessionAsync();
        ProposalAnswer[] answers = await Task.WhenAll(
            Enumerable.Range(0, times).Select(_ => session.ProposeAsync(BitConverter.GetBytes(1L))));
        return answers.OfType<ProposalCommitted>().Count();
    }

    /// <summary>Returns the id of the leader, as soon as this member knows one.</summary>
    public async Task<int> FindLeaderAsync()
    {
        NodeId leader;
        while ((leader = (await Stream.GetStatusAsync()).Leader).IsNone)
        {
            await Task.Delay(10);
        }

        return (int)leader.Value;
    }

    /// <summary>Reads the count on this member, with everything in it that was committed before.</summary>
    public async Task<long> ReadAsync() => await Stream.QueryAsync(default) is ReadCompleted read
        ? BitConverter.ToInt64(read.Result.Span)
        : throw new InvalidOperationException("The read was not served.");

    /// <summary>Hands over leadership, finishes what is open, leaves.</summary>
    public Task StopAsync() => CoordinatedShutdown.Get(System).Run(CoordinatedShutdown.ClrExitReason.Instance);
}
