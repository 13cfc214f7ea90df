using Akka.Event;
using RaftActors.Internal.Client.Published;

namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>
/// Tells the state machine and the observer who leads. What the state machine was told to begin, leading or following, it is told to end.
/// On a copy it is never told that it leads, because applications start their side effects there.
/// </summary>
internal sealed class LeadershipCalls(NodeId self, ObserverCalls observer, LeaderTerm published, EventStream events, bool isInCopy)
{
    private Term? _leading;
    private (NodeId Leader, Term Term)? _following;
    private bool _isDismissed;

    /// <summary>What this member is, as far as the state machine's actor has come.</summary>
    public RoleNotice Now { get; private set; } = new(Role.Follower, Term.Zero, NodeId.None, string.Empty);

    /// <summary>This member leads, and has written the batch as leader.</summary>
    public bool IsOwn(EntryBatch batch) => Now.Role == Role.Leader && batch.Term == Now.Term;

    /// <summary>The role has changed.</summary>
    /// <param name="notice">What this member is now.</param>
    /// <param name="callMachine">Calls the state machine while it works.</param>
    public void Change(RoleNotice notice, Action<Action<IStateMachine>> callMachine)
    {
        RoleNotice before = Now;
        Now = notice;
        callMachine(Tell);
        if (before.Role != notice.Role)
        {
            observer.Call(o => o.OnRoleChanged(before.Role, notice.Role, notice.Term));
        }

        if (before.Leader != notice.Leader)
        {
            observer.Call(o => o.OnLeaderChanged(notice.Leader, notice.Term));
        }
    }

    /// <summary>The first entry of a term is applied: with it, everything of earlier terms is, and the leader of this one may begin.</summary>
    public void Begin(IStateMachine machine, Term term)
    {
        if (Now is { Role: Role.Leader, TakesCare: false } && term == Now.Term && _leading is null)
        {
            _leading = term;
            UnlessInCopy(machine)?.OnLeaderStart(term);
            observer.Call(o => o.OnLeaderStart(term));
            published.SetApplied(term, events);
        }
    }

    /// <summary>The instance is being replaced. The member goes on leading, so the observer hears nothing.</summary>
    public void Dismiss(IStateMachine machine, string reason)
    {
        if (_leading is { } term && !_isDismissed)
        {
            _isDismissed = true;
            UnlessInCopy(machine)?.OnLeaderStop(term, reason);
        }
    }

    /// <summary>The instance that replaces a dismissed one is up to date.</summary>
    public void Introduce(IStateMachine machine)
    {
        _isDismissed = false;
        if (_leading is { } term)
        {
            UnlessInCopy(machine)?.OnLeaderStart(term);
        }
    }

    /// <summary>The state machine has failed or is shut down.</summary>
    /// <param name="reason">Why.</param>
    /// <param name="lastCall">Calls the state machine whatever has become of it.</param>
    public void End(string reason, Action<Action<IStateMachine>> lastCall)
    {
        if (_leading is { } led)
        {
            _leading = null;
            published.SetApplied(Term.Zero, events);
            observer.Call(o => o.OnLeaderStop(led));
            lastCall(machine => (_isDismissed ? null : UnlessInCopy(machine))?.OnLeaderStop(led, reason));
        }

        if (_following is { } old)
        {
            _following = null;
            lastCall(machine => machine.OnStopFollowing(old.Leader, old.Term, reason));
        }
    }

    private IStateMachine? UnlessInCopy(IStateMachine machine) => isInCopy ? null : machine;

    private void Tell(IStateMachine machine)
    {
        if (_leading is { } led && (Now.Role != Role.Leader || Now.Term != led))
        {
            _leading = null;
            published.SetApplied(Term.Zero, events);
            observer.Call(o => o.OnLeaderStop(led));
            UnlessInCopy(machine)?.OnLeaderStop(led, Now.Reason);
        }

        (NodeId Leader, Term Term)? follows =
            Now.Role == Role.Follower && !Now.Leader.IsNone && Now.Leader != self ? (Now.Leader, Now.Term) : null;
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
