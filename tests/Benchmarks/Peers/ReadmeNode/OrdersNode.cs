using Akka.Actor;
using RaftActors;
using RaftActors.Protocol;

namespace Peers;

/// <summary>Writes orders through the stream, or through a <see cref="StreamClient"/> if there is one.</summary>
internal sealed class OrdersNode(RaftStream<Order> orders, IActorRef? client, bool passesToken) : IMeasuredNode
{
    public static async Task<NodeState> StateOfAsync(RaftStream<Order> orders)
    {
        StreamStatus status = await orders.Stream.GetStatusAsync();
        bool leads = status.Role == Role.Leader && status.CommitTerm == status.Term;
        return new NodeState(leads, status.Term.Value, status.CommitIndex.Value, status.AppliedIndex.Value);
    }

    public Task<long> EntriesAsync() => orders.QueryAsync(new Total(), ReadConsistency.Stale);

    public Task<NodeState> StateAsync() => StateOfAsync(orders);

    public Func<ValueTask> Writer(int bytes)
    {
        Order order = Order.OfSize(bytes);

        // Kestrel, too, reuses one token source for the requests of a connection.
        CancellationToken token = passesToken ? new CancellationTokenSource().Token : default;
        return () => new ValueTask(client is null ? orders.ProposeAsync(order, cancellationToken: token) : client.Ask<long>(order));
    }
}
