using Akka.Actor;
using Akka.Event;
using RaftActors.Internal.Configuration;

namespace RaftActors.Internal.Client.Published;

/// <summary>
/// The term in which a member leads with an up-to-date state. The node and the state machine's actor each report their part, so a state
/// machine that hangs cannot delay the news that leadership is lost. Thread-safe.
/// </summary>
internal sealed class LeaderTerm(StreamContext stream)
{
    private readonly Lock _gate = new();
    private Term _elected;
    private Term _applied;

    /// <summary>Zero while the member does not lead, or has not yet applied the entries of earlier terms.</summary>
    public Term Current
    {
        get
        {
            lock (_gate)
            {
                return _elected == _applied ? _elected : Term.Zero;
            }
        }
    }

    /// <summary>Zero while the member does not lead, whatever its state machine does.</summary>
    public Term Elected
    {
        get
        {
            lock (_gate)
            {
                return _elected;
            }
        }
    }

    /// <summary>The term in which the node is the leader; zero for none.</summary>
    public void SetElected(Term term, EventStream events) => Set(ref _elected, term, events);

    /// <summary>The term for which the state machine was told to lead; zero for none.</summary>
    public void SetApplied(Term term, EventStream events) => Set(ref _applied, term, events);

    private void Set(ref Term part, Term term, EventStream events)
    {
        bool hasChanged;
        lock (_gate)
        {
            Term before = Current;
            part = term;
            hasChanged = Current != before;
        }

        if (hasChanged)
        {
            events.Publish(new Changed(stream, this));
        }
    }

    /// <summary>Published on the event stream. Two actors publish it, so read <see cref="Current"/> instead of counting events.</summary>
    internal sealed record Changed(StreamContext Stream, LeaderTerm Term) : INoSerializationVerificationNeeded;
}
