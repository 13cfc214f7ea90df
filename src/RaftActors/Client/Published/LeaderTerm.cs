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

    /// <summary>
    /// The term in which the node's actor has reported that it leads; zero while it does not. Guarded by <see cref="_gate"/>.
    /// </summary>
    private Term _elected;

    /// <summary>
    /// The term for which the state machine was told that it leads, after applying the entries of earlier terms; zero for none. Guarded by
    /// <see cref="_gate"/>.
    /// </summary>
    private Term _applied;

    /// <summary>
    /// The term in which this member leads with an up-to-date state. Zero while it does not lead, or has not yet applied the entries of
    /// earlier terms.
    /// </summary>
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

    /// <summary>
    /// The term in which this member is the elected leader, even if its state machine has not caught up; zero while it does not lead.
    /// </summary>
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

    /// <summary>
    /// Records the term in which the node's actor leads, or zero when it does not, and publishes any change of <see cref="Current"/>.
    /// </summary>
    public void SetElected(Term term, EventStream events) => Set(ref _elected, term, events);

    /// <summary>
    /// Records the term for which the state machine was told that it leads, or zero for none, and publishes any change of
    /// <see cref="Current"/>.
    /// </summary>
    public void SetApplied(Term term, EventStream events) => Set(ref _applied, term, events);

    /// <summary>
    /// Sets the elected or the applied term. If that changes <see cref="Current"/>, a <see cref="Changed"/> event is published, outside the
    /// lock.
    /// </summary>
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

    /// <summary>
    /// Published on the event stream when <see cref="Current"/> has changed. Two actors publish it, in no fixed order, so read that
    /// property instead of counting events.
    /// </summary>
    internal sealed record Changed(StreamContext Stream, LeaderTerm Term) : INoSerializationVerificationNeeded;
}
