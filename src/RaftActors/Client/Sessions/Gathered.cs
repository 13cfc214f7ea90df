using Akka.Actor;
using Akka.Event;

namespace RaftActors.Internal.Client.Sessions;

/// <summary>
/// A queue from any thread to one actor, which costs one message for all items that arrive until the actor takes them. The queue itself is
/// that message. Nothing waits for a timer: the busier the actor, the more items it gets at once.
/// </summary>
internal sealed class Gathered<T>(IActorRef owner) : IDeadLetterSuppression, INoSerializationVerificationNeeded
{
    private readonly Lock _gate = new();

    /// <summary>The items that were added since the last <see cref="Take"/>. Guarded by <see cref="_gate"/>.</summary>
    private List<T> _items = [];

    /// <summary>
    /// The items that the owner is handling during <see cref="Take"/>; otherwise empty. It swaps places with <see cref="_items"/>, to avoid
    /// allocations.
    /// </summary>
    private List<T> _taken = [];

    /// <summary>
    /// Adds an item, from any thread. The first item since the last <see cref="Take"/> sends this queue to its owner as a message.
    /// </summary>
    public void Add(in T item)
    {
        bool isFirst;
        lock (_gate)
        {
            isFirst = _items.Count == 0;
            _items.Add(item);
        }

        if (isFirst)
        {
            owner.Tell(this, ActorRefs.NoSender);
        }
    }

    /// <summary>
    /// Passes all queued items to <paramref name="action"/>, outside the lock. Only the owning actor calls this. The action must not keep
    /// the list, which is cleared and reused.
    /// </summary>
    public void Take(Action<List<T>> action)
    {
        lock (_gate)
        {
            (_items, _taken) = (_taken, _items);
        }

        try
        {
            action(_taken);
        }
        finally
        {
            _taken.Clear();
        }
    }
}
