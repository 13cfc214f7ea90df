using Akka.Actor;
using Akka.Event;

namespace RaftActors.Internal.Client.Sessions;

/// <summary>
/// What any thread has for one actor, with one message for all that arrives until the actor takes it. This object is that message. Nothing
/// waits for a timer: the busier the actor, the more it gets at once.
/// </summary>
internal sealed class Gathered<T>(IActorRef owner) : IDeadLetterSuppression, INoSerializationVerificationNeeded
{
    private readonly Lock _gate = new();
    private List<T> _items = [];
    private List<T> _taken = [];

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

    /// <summary>Only for the owner. The list is emptied after the action, and used again.</summary>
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
