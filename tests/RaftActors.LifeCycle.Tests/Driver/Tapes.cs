using Akka.Actor;
using RaftActors.Hosting;
using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Model;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>The callers of the stream of bytes. They get answers instead of exceptions, and nothing repeats a plain proposal.</summary>
internal sealed class Tapes(Cluster cluster, Func<long> nextNumber)
{
    public Task WriteAsync() => CallAsync(async (tape, model) =>
    {
        long number = nextNumber();
        byte[] data = BitConverter.GetBytes(number);
        model.Begin(number, setsTimer: false);
        tape.BroadcastMessage(data);
        ProposalAnswer answer = await (cluster.Random.Next(3) switch
        {
            0 => tape.ProposeAsync(data),
            1 => tape.ProposeValueAsync(data).AsTask(),
            _ => ProposeInSessionAsync(tape, data),
        });
        if (answer is NotLeader or Overloaded or ProposalRefused)
        {
            model.Refuse(number);
        }

        ProposalCommitted committed = answer as ProposalCommitted ?? throw new RaftActorsException($"{answer}");
        model.Acknowledge(number, BitConverter.ToInt32(committed.Result.Span));
    });

    public Task ReadAsync() => CallAsync(async (tape, model) =>
    {
        ReadConsistency consistency = cluster.OneOf(Enum.GetValues<ReadConsistency>());
        int least = consistency == ReadConsistency.Stale ? 0 : model.MinCount;
        model.VerifyPrefix(await ListAsync(tape, consistency), least);
    });

    public Task CheckAsync() => Cluster.RetryAsync("the stream of bytes does not serve", async () =>
    {
        await WriteAsync();
        await CallAsync(async (tape, model) =>
        {
            int least = model.MinCount;
            model.Verify(await ListAsync(tape, ReadConsistency.Linearizable), least);
        });
    });

    /// <summary>One member throws on an entry that the others apply. It must stop there, and be right after a restart.</summary>
    public async Task FailOnceAsync()
    {
        ServiceNode node = cluster.AnyNode();
        Stalls stalls = node.Get<Stalls>();
        stalls.FailsTapeOnce = true;
        await Cluster.UntilAsync("a member goes on after an exception", async () =>
        {
            await Cluster.TryAsync(WriteAsync);
            StreamStatus status = await node.Get<ActorSystem>().GetRaftStream(Tape.Name).GetStatusAsync();
            return status.Health == StreamHealth.Failed ? null : $"the tape of {node} is {status.Health}";
        });
        await node.RestartAsync(kill: false);
        await CheckAsync();
    }

    private static async Task<ProposalAnswer> ProposeInSessionAsync(RaftStream tape, byte[] data)
    {
        await using RaftSession session = await tape.OpenSessionAsync();
        return await session.ProposeAsync(data);
    }

    private static async Task<long[]> ListAsync(RaftStream tape, ReadConsistency consistency) =>
        await tape.QueryAsync(new byte[1], consistency) switch
        {
            ReadCompleted read => Tape.Decode(read.Result.Span),
            var failure => throw new RaftActorsException($"{failure}"),
        };

    private Task CallAsync(Func<RaftStream, StreamModel, Task> call)
    {
        ServiceNode node = cluster.AnyNode();
        return node.CallAsync(async _ =>
        {
            await call(node.Get<ActorSystem>().GetRaftStream(Tape.Name), cluster.Model.ListOf(Tape.Name));
            return node;
        });
    }
}
