using Akka.Actor;
using RaftActors.Protocol;

namespace RaftActors.Bench;

/// <summary>Gives each order a number. Who leads, the state machine for bytes remembers.</summary>
internal sealed class OrderStateMachine(BenchStateMachine bytes) : IStateMachine<BenchOrder, BenchReceipt>
{
    private long _orders;

    public BenchReceipt Apply(BenchOrder command) => new(++_orders);

    public void OnLeaderStart(Term term) => bytes.OnLeaderStart(term);

    public void OnLeaderStop(Term term, string reason) => bytes.OnLeaderStop(term, reason);
}

/// <summary>The same by hand, for <see cref="BenchPayload.Serialized"/>.</summary>
internal sealed class SerializedOrderStateMachine(BenchStateMachine bytes, ActorSystem system) : IStateMachine
{
    private readonly OrderStateMachine _orders = new(bytes);

    public void Apply(CommittedEntries entries)
    {
        foreach (CommittedEntry entry in entries)
        {
            BenchReceipt receipt = _orders.Apply(OrderSerialization.Read<BenchOrder>(system, entry.Data));
            if (entry.HasWaiter)
            {
                entry.Reply(OrderSerialization.Write(system, receipt));
            }
        }
    }

    public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => default;

    public void OnLeaderStart(Term term) => _orders.OnLeaderStart(term);

    public void OnLeaderStop(Term term, string reason) => _orders.OnLeaderStop(term, reason);
}
