using Akka.Actor;

namespace RaftActors.Internal.Members;

/// <summary>
/// How many streams of a node may have a page of their journals in memory at the same time: a node with a thousand streams starts within
/// the memory that a few need. Thread-safe.
/// </summary>
internal sealed class ReplayTurns(int most = 4)
{
    private readonly Lock _gate = new();
    private readonly HashSet<IActorRef> _reading = [];
    private readonly LinkedList<IActorRef> _waiting = [];

    /// <summary>True when the turn is there; otherwise a <see cref="ReplayTurn"/> comes.</summary>
    public bool TryEnter(IActorRef reader)
    {
        lock (_gate)
        {
            if (_reading.Count < most)
            {
                return _reading.Add(reader);
            }

            _waiting.AddLast(reader);
            return false;
        }
    }

    /// <summary>It has read its page, or has ended.</summary>
    public void Leave(IActorRef reader)
    {
        IActorRef? next = null;
        lock (_gate)
        {
            if (!_reading.Remove(reader))
            {
                _waiting.Remove(reader);
            }
            else if (_waiting.First is { } first)
            {
                next = first.Value;
                _waiting.RemoveFirst();
                _reading.Add(next);
            }
        }

        next?.Tell(ReplayTurn.Instance);
    }
}

/// <summary>To a stream's log: it may read its next page.</summary>
internal sealed record ReplayTurn
{
    public static ReplayTurn Instance { get; } = new();
}
