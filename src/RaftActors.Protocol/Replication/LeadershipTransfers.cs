namespace RaftActors.Protocol;

/// <summary>
/// Leadership transfer (thesis section 3.10). The leader waits until the target can serve, stops taking proposals, brings the target up to
/// date and tells it to campaign. If the target does not win in time, the leader continues.
/// </summary>
internal sealed class LeadershipTransfers(RaftState state, RoleTransitions roles, LeaderReplication replication, Succession succession)
{
    private const string NoLongerLeads = "the stream's membership no longer lets this member lead";

    /// <summary>An operator, the balancer or a shutdown wants another leader.</summary>
    public void OnTransfer(RaftInput.TransferLeadership input)
    {
        Leadership? leadership = state.Leadership;
        NodeId target = input.Target.IsNone && leadership is not null ? succession.Best(leadership)?.Id ?? NodeId.None : input.Target;
        TransferOutcome? refusal = leadership switch
        {
            null => TransferOutcome.NotLeader,
            { Transfer: not null } => TransferOutcome.Busy,
            _ when target == state.Self => TransferOutcome.LeadsAlready,
            _ when leadership.Find(target) is not { } peer || !succession.MayLead(peer) => TransferOutcome.NoTarget,
            _ => null,
        };
        if (refusal is { } outcome)
        {
            state.Emit(new Effect.TransferEnded(input.Ticket, outcome, target));
            return;
        }

        PendingTransfer transfer = new(input.Ticket, target, state.Now + input.Timeout) { IsToAny = input.Target.IsNone, IsWaiting = true };
        Advance(leadership!, input.IsOptional ? Probing(leadership!, transfer) : transfer, mayRepeat: false);
    }

    /// <summary>The leader still serves, so it transfers only to a target that confirms that it is fit, and leaves no entry open.</summary>
    public void Offer(Leadership leadership, PeerProgress target, string reason)
    {
        PendingTransfer transfer = new(0, target.Id, state.Now + state.Options.ElectionTimeoutMax) { Reason = reason, IsWaiting = true };
        Advance(leadership, Probing(leadership, transfer), mayRepeat: false);
    }

    /// <summary>The leader itself has decided that this peer should lead.</summary>
    /// <param name="leadership">This leader's.</param>
    /// <param name="target">The successor.</param>
    /// <param name="reason">Why, in words.</param>
    /// <param name="drains">False if the open entries will get no result here anyway.</param>
    public void Begin(Leadership leadership, PeerProgress target, string? reason = null, bool drains = true)
    {
        // The target may be shutting down too, and only its next acknowledgement says so.
        PendingTransfer transfer = new(0, target.Id, state.Now + state.Options.ElectionTimeoutMax)
        {
            Reason = reason,
            IsToAny = state.IsShuttingDown,
        };
        Advance(leadership, drains ? Draining(transfer) : transfer with { DrainsUntil = state.Now }, mayRepeat: false);
    }

    /// <summary>Steps down at once, and tells the best successor to campaign.</summary>
    public void HandOver(string reason)
    {
        if (state.Leadership is { } leadership && succession.Best(leadership) is { } next)
        {
            Ask(leadership, next.Id);
        }

        roles.BecomeFollower(state.Term, NodeId.None, NodeId.None, reason);
    }

    /// <summary>
    /// The membership no longer lets this member lead, and that is committed (thesis section 4.2.2). It takes no more proposals and brings
    /// a successor up to date before it steps down, so that open entries are not lost needlessly; but not for long.
    /// </summary>
    public void EndLeadership(Leadership leadership)
    {
        if (leadership.Transfer is { Leaves: true })
        {
            return;
        }

        if (leadership.Transfer is { } open)
        {
            leadership.Transfer = Draining(open with { Leaves = true, ProbeToken = null });
        }
        else if (succession.Best(leadership) is { } next)
        {
            PendingTransfer transfer = new(0, next.Id, state.Now + (2 * state.Options.ElectionTimeoutMax), Leaves: true) { IsToAny = true };
            Advance(leadership, transfer, mayRepeat: false);
        }
        else
        {
            HandOver(NoLongerLeads);
        }
    }

    /// <summary>A peer has acknowledged something: it may be ready to take over now.</summary>
    public void OnAcknowledged(Leadership leadership, NodeId from)
    {
        if (leadership.Transfer is { TakesCare: true } care)
        {
            AskSuccessor(leadership, care);
        }
        else if (leadership.Transfer is { } transfer && transfer.Target == from)
        {
            Advance(leadership, transfer, mayRepeat: true);
        }
    }

    /// <summary>Called at the end of every step of a leader, since any of them may commit the last open entry.</summary>
    public void Continue(Leadership leadership)
    {
        if (leadership.Transfer is { TakesCare: false, IsAsked: false } transfer)
        {
            Advance(leadership, transfer, mayRepeat: false);
        }
    }

    /// <summary>With each heartbeat: asks again, or gives up.</summary>
    public void OnHeartbeat(Leadership leadership, PendingTransfer transfer)
    {
        if (transfer.TakesCare)
        {
            AskSuccessor(leadership, transfer);
        }
        else if (state.Now >= transfer.EndsAt)
        {
            GiveUp(leadership, transfer, TransferOutcome.TimedOut);
        }
        else
        {
            Advance(leadership, transfer, mayRepeat: true);
        }
    }

    private void Advance(Leadership leadership, PendingTransfer transfer, bool mayRepeat)
    {
        PeerProgress? target = leadership.Find(transfer.Target);
        if (target is null || !succession.MayLead(target))
        {
            target = transfer.IsToAny ? succession.Best(leadership) : null;
            if (target is null)
            {
                GiveUp(leadership, transfer, TransferOutcome.NoTarget);
                return;
            }

            transfer = transfer with { Target = target.Id, IsAsked = false };
        }

        if (transfer.IsWaiting && IsReady(leadership, transfer, target))
        {
            transfer = Draining(transfer);
        }

        bool isDrained = state.HandedOver == state.Log.Last.Index || (transfer.ProbeToken is null && state.Now >= transfer.DrainsUntil);
        if (!transfer.IsWaiting && isDrained && succession.HasWholeLog(target) && (mayRepeat || !transfer.IsAsked))
        {
            // The target may win at any moment now, and would take the outcome of new proposals with it.
            bool needsTime = transfer is { ProbeToken: not null, IsAsked: false };
            TimeSpan endsAt = needsTime ? state.Now + state.Options.ElectionTimeoutMax : transfer.EndsAt;
            transfer = transfer with { IsAsked = true, EndsAt = endsAt };
            Ask(leadership, target.Id);
        }

        leadership.Transfer = transfer;
    }

    private PendingTransfer Probing(Leadership leadership, PendingTransfer transfer)
    {
        transfer = transfer with { ProbeToken = leadership.NextToken };
        replication.Sender.SendHeartbeats(leadership);
        return transfer;
    }

    /// <summary>Whether clients may be made to wait for this target. A leader that has to go takes the best there is.</summary>
    private bool IsReady(Leadership leadership, PendingTransfer transfer, PeerProgress target) => transfer.ProbeToken is { } probe
        ? target.Flow.LastToken >= probe && succession.IsFit(leadership, target) && succession.IsPrompt(leadership, target)
        : transfer.IsToAny || succession.CanServe(leadership, target);

    /// <summary>A shutdown is routine, so it waits out a slow write instead of leaving its clients with unknown outcomes.</summary>
    private PendingTransfer Draining(PendingTransfer transfer) => transfer with
    {
        IsWaiting = false,
        DrainsUntil = state.Now + (state.IsShuttingDown ? state.Options.ElectionTimeoutMin : 2 * state.Options.HeartbeatInterval),
    };

    private void GiveUp(Leadership leadership, PendingTransfer transfer, TransferOutcome outcome)
    {
        leadership.Transfer = null;
        state.Emit(new Effect.TransferEnded(transfer.Ticket, outcome, transfer.Target));
        if (transfer.Leaves)
        {
            HandOver(NoLongerLeads);
        }
    }

    private void Ask(Leadership leadership, NodeId target)
    {
        leadership.Lease.End();
        state.Send(target, new TimeoutNow(state.Term));
    }

    /// <summary>
    /// A log-only leader asks a voter that has its whole log, and another one when that has not taken over within an election timeout. It
    /// never serves: while nobody can take over, it keeps replicating.
    /// </summary>
    private void AskSuccessor(Leadership leadership, PendingTransfer care)
    {
        if (state.Now < care.EndsAt)
        {
            // A voter was asked a moment ago. Two candidates at once would only take votes from each other.
            return;
        }

        bool IsUpToDate(PeerProgress peer) => succession.HasWholeLog(peer) && state.IsHeard(peer);
        PeerProgress? next = succession.Best(leadership, p => IsUpToDate(p) && p.Id != care.Target)
            ?? succession.Best(leadership, IsUpToDate);

        // Where every state machine has stopped, operators need a full voter as leader to skip an entry or change the membership.
        if (next is null && succession.Best(leadership, state.IsHeard) is null)
        {
            next = leadership.Peers.ToArray().FirstOrDefault(p => succession.IsElectable(p) && IsUpToDate(p));
        }

        if (next is not null)
        {
            leadership.Transfer = care with { Target = next.Id, EndsAt = state.Now + state.Options.ElectionTimeoutMax };
            state.Send(next.Id, new TimeoutNow(state.Term));
        }
    }
}
