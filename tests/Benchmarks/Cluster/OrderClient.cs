using Akka.Actor;

namespace RaftActors.Bench;

/// <summary>Proposes an order, as an object or as bytes that it makes itself.</summary>
internal sealed class OrderClient(RaftStream stream, ActorSystem system, BenchOrder order, bool isTyped)
{
    private readonly RaftStream<BenchOrder, BenchReceipt>? _typed = isTyped ? stream.Typed<BenchOrder, BenchReceipt>(system) : null;

    /// <summary>False when it failed.</summary>
    public async ValueTask<bool> ProposeAsync()
    {
        if (_typed is null)
        {
            ProposalOutcome outcome = await stream.ProposeOutcomeAsync(OrderSerialization.Write(system, order)).ConfigureAwait(false);
            return outcome.IsCommitted && OrderSerialization.Read<BenchReceipt>(system, outcome.Result).Number > 0;
        }

        try
        {
            return (await _typed.ProposeAsync(order).ConfigureAwait(false)).Number > 0;
        }
        catch (ProposalFailedException)
        {
            return false;
        }
    }
}
