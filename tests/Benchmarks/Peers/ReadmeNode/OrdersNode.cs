using System.Collections.Concurrent;
using System.Globalization;
using Akka.Actor;
using RaftActors;
using RaftActors.Protocol;

namespace Peers;

/// <summary>Writes orders through the stream, or through a <see cref="StreamClient"/> if there is one.</summary>
internal sealed class OrdersNode(RaftStream<Order> orders, IActorRef? client, NodeArguments arguments) : IMeasuredNode
{
    private readonly ConcurrentDictionary<int, Order[]> _varied = new();
    private Member? _removed;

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
        if (arguments.Has("--varied"))
        {
            Order[] all = _varied.GetOrAdd(bytes, Order.Varied);
            return () => new ValueTask(orders.ProposeAsync(all[Random.Shared.Next(all.Length)]));
        }

        Order order = Order.OfSize(bytes);

        // Kestrel, too, reuses one token source for the requests of a connection.
        CancellationToken token = arguments.Has("--token") ? new CancellationTokenSource().Token : default;
        return client is null
            ? () => new ValueTask(orders.ProposeAsync(order, cancellationToken: token))
            : new RemoteClient(client, arguments).Writer(bytes);
    }

    /// <summary><c>remove ID</c> removes a member, <c>add</c> adds it again, and <c>snapshot</c> takes one.</summary>
    public Task<string>? AnswerAsync(string command) => command.Split(' ') switch
    {
        ["remove", var id] => RemoveAsync(new NodeId(uint.Parse(id, CultureInfo.InvariantCulture) + 1)),
        ["add"] when _removed is not null => TextOfAsync(orders.Stream.AddMemberAsync(_removed, TimeSpan.FromMinutes(10))),
        ["snapshot"] => TextOfAsync(orders.Stream.TakeSnapshotAsync()),
        _ => null,
    };

    private static async Task<string> TextOfAsync<T>(Task<T> answer) => $"{await answer}".ReplaceLineEndings(" ");

    private async Task<string> RemoveAsync(NodeId id)
    {
        _removed = (await orders.Stream.GetStatusAsync()).Membership.Find(id);
        return await TextOfAsync(orders.Stream.RemoveMemberAsync(id));
    }
}
