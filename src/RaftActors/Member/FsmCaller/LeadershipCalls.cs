using Akka.Event;
using RaftActors.Internal.Client.Published;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>
/// Makes the leadership callbacks to the state machine and the observer. Every start of leading or following is paired with a stop. On a
/// node that was restored as a copy, the state machine is never told that it leads, because applications start their side effects in that
/// callback.
/// </summary>
internal sealed class LeadershipCalls(NodeId self, ObserverCalls observer, LeaderTerm published, EventStream events, bool isInCopy)
{
    /// <summary>The term for which the start of leadership was announced, and its end was not; null while there is none.</summary>
    private Term? _leadingTerm;

    /// <summary>
    /// The leader and term for which the state machine got <c>OnStartFollowing</c>, and no <c>OnStopFollowing</c> yet; otherwise null.
    /// </summary>
    private (NodeId Leader, Term Term)? _following;

    /// <summary>
    /// True while a leader's state machine object is being replaced with a rebuilt one, from <see cref="Dismiss"/> until
    /// <see cref="Introduce"/>. The old object has had its <c>OnLeaderStop</c>, and the new one no <c>OnLeaderStart</c> yet, so neither may
    /// get another stop.
    /// </summary>
    private bool _isBeingReplaced;

    /// <summary>
    /// The member's role, term and leader according to the latest notice that the mailbox has delivered. It may lag behind the node.
    /// </summary>
    public RoleNotice Now { get; private set; } = new(Role.Follower, Term.Zero, NodeId.None, string.Empty);

    /// <summary>True if this member leads, and has appended the batch itself in its current term.</summary>
    public bool IsOwn(EntryBatch batch) => Now.Role == Role.Leader && batch.Term == Now.Term;

    /// <summary>Records a new role, term or leader, and tells the state machine and then the observer what has changed.</summary>
    /// <param name="notice">The member's new role, term and leader.</param>
    /// <param name="callMachine">Makes a callback to the state machine, unless that has failed.</param>
    public void Change(RoleNotice notice, Action<Action<IStateMachine>> callMachine)
    {
        RoleNotice before = Now;
        Now = notice;
        callMachine(NotifyStateMachine);
        if (before.Role != notice.Role)
        {
            observer.Call(o => o.OnRoleChanged(before.Role, notice.Role, notice.Term));
        }

        if (before.Leader != notice.Leader)
        {
            observer.Call(o => o.OnLeaderChanged(notice.Leader, notice.Term));
        }
    }

    /// <summary>
    /// Calls <c>OnLeaderStart</c> if this member leads in <paramref name="term"/> and has not announced it yet. It does nothing for a
    /// caretaker, a leader that serves no clients and only transfers its leadership. Called when a no-op of that term is applied, because
    /// the state then holds all entries of earlier terms.
    /// </summary>
    public void Begin(IStateMachine machine, Term term)
    {
        if (Now is { Role: Role.Leader, IsCaretaker: false } && term == Now.Term && _leadingTerm is null)
        {
            _leadingTerm = term;
            UnlessInCopy(machine)?.OnLeaderStart(term);
            observer.Call(o => o.OnLeaderStart(term));
            published.SetApplied(term, events);
        }
    }

    /// <summary>
    /// Calls <c>OnLeaderStop</c> on a leader's state machine object that is about to be replaced. The member keeps leading, so the observer
    /// is not told.
    /// </summary>
    public void Dismiss(IStateMachine machine, string reason)
    {
        if (_leadingTerm is { } term && !_isBeingReplaced)
        {
            _isBeingReplaced = true;
            UnlessInCopy(machine)?.OnLeaderStop(term, reason);
        }
    }

    /// <summary>
    /// Calls <c>OnLeaderStart</c> on a rebuilt state machine object that replaces the previous one, if the member leads. Called when the
    /// new object is up to date.
    /// </summary>
    public void Introduce(IStateMachine machine)
    {
        _isBeingReplaced = false;
        if (_leadingTerm is { } term)
        {
            UnlessInCopy(machine)?.OnLeaderStart(term);
        }
    }

    /// <summary>
    /// Makes the stop callbacks for leading or following that are still owed, because the state machine has failed or is shut down.
    /// </summary>
    /// <param name="reason">The reason that the callbacks get.</param>
    /// <param name="lastCall">Makes a callback even if the state machine has failed.</param>
    public void End(string reason, Action<Action<IStateMachine>> lastCall)
    {
        if (_leadingTerm is { } led)
        {
            _leadingTerm = null;
            published.SetApplied(Term.Zero, events);
            observer.Call(o => o.OnLeaderStop(led));
            lastCall(machine =>
            {
                if (!_isBeingReplaced)
                {
                    UnlessInCopy(machine)?.OnLeaderStop(led, reason);
                }
            });
        }

        if (_following is { } old)
        {
            _following = null;
            lastCall(machine => machine.OnStopFollowing(old.Leader, old.Term, reason));
        }
    }

    /// <summary>
    /// Returns the state machine, or null on a node that was restored as a copy. It gets no leader callbacks there, so that the copy does
    /// not repeat the original's side effects.
    /// </summary>
    private IStateMachine? UnlessInCopy(IStateMachine machine) => isInCopy ? null : machine;

    /// <summary>
    /// Brings the state machine in line with <see cref="Now"/>: stops leading if that term is over, and stops or starts following if the
    /// leader or term has changed. Leading starts later, in <see cref="Begin"/>.
    /// </summary>
    private void NotifyStateMachine(IStateMachine machine)
    {
        if (_leadingTerm is { } led && (Now.Role != Role.Leader || Now.Term != led))
        {
            _leadingTerm = null;
            published.SetApplied(Term.Zero, events);
            observer.Call(o => o.OnLeaderStop(led));
            UnlessInCopy(machine)?.OnLeaderStop(led, Now.Reason);
        }

        bool isFollowing = Now.Role == Role.Follower && !Now.Leader.IsNone && Now.Leader != self;
        (NodeId Leader, Term Term)? follows = isFollowing ? (Now.Leader, Now.Term) : null;
        if (_following is { } old && old != follows)
        {
            _following = null;
            machine.OnStopFollowing(old.Leader, old.Term, Now.Reason);
        }

        if (follows is { } next && _following is null)
        {
            _following = next;
            machine.OnStartFollowing(next.Leader, next.Term);
        }
    }
}
