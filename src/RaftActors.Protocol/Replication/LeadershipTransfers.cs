namespace RaftActors.Protocol;

/// <summary>
/// Leadership transfer (thesis section 3.10). The leader waits until the target can serve, stops taking proposals, brings the target up to
/// date and tells it to campaign. If the target does not win in time, the leader continues.
/// </summary>
internal sealed class LeadershipTransfers(RaftState state, RoleTransitions roles, LeaderReplication replication, Succession succession)
{
    /// <summary>The logged reason for stepping down after the leader was removed or demoted.</summary>
    private const string NoLongerLeads = "the stream's membership no longer lets this member lead";

    /// <summary>
    /// Begins a leadership transfer that an operator, the balancer or a shutdown has requested, or answers that it is refused. Without a
    /// named target the leader chooses the best one. It keeps accepting proposals until the target is ready.
    /// </summary>
    public void OnTransfer(RaftInput.TransferLeadership input)
    {
        if (state.Leadership is not { } leadership)
        {
            state.Emit(new Effect.TransferEnded(input.Ticket, TransferOutcome.NotLeader, input.Target));
            return;
        }

        NodeId target = input.Target.IsNone ? succession.Best(leadership)?.Id ?? NodeId.None : input.Target;
        if (WhyRefuse(leadership, target) is { } refusal)
        {
            state.Emit(new Effect.TransferEnded(input.Ticket, refusal, target));
            return;
        }

        PendingTransfer transfer = new(input.Ticket, target, state.Now + input.Timeout) { IsToAny = input.Target.IsNone, IsWaiting = true };
        if (input.IsOptional)
        {
            transfer = StartProbe(leadership, transfer);
        }

        Advance(leadership, transfer, mayRepeat: false);
    }

    /// <summary>Returns why this leader cannot begin a transfer to <paramref name="target"/>; null if it can.</summary>
    private TransferOutcome? WhyRefuse(Leadership leadership, NodeId target)
    {
        if (leadership.Transfer is not null)
        {
            return TransferOutcome.Busy;
        }

        if (target == state.Self)
        {
            return TransferOutcome.LeadsAlready;
        }

        return leadership.Find(target) is { } peer && succession.MayLead(peer) ? null : TransferOutcome.NoTarget;
    }

    /// <summary>
    /// Begins a leadership transfer that clients must not notice, from a leader that still serves them. It proceeds only if the target
    /// confirms that it is fit, and only when all proposed entries are committed.
    /// </summary>
    public void Offer(Leadership leadership, PeerProgress target, string reason)
    {
        PendingTransfer transfer = new(0, target.Id, state.Now + state.Options.ElectionTimeoutMax) { Reason = reason, IsWaiting = true };
        transfer = StartProbe(leadership, transfer);
        Advance(leadership, transfer, mayRepeat: false);
    }

    /// <summary>Begins a transfer on the leader's own initiative. The leader refuses proposals from now on.</summary>
    /// <param name="leadership">This leader's state.</param>
    /// <param name="target">The successor.</param>
    /// <param name="reason">The reason, for the log.</param>
    /// <param name="drains">
    /// True to wait briefly for the uncommitted entries; false if their clients would get no result from this leader anyway.
    /// </param>
    public void Begin(Leadership leadership, PeerProgress target, string? reason = null, bool drains = true)
    {
        // The target may be shutting down too, and only its next acknowledgement says so.
        PendingTransfer transfer = new(0, target.Id, state.Now + state.Options.ElectionTimeoutMax)
        {
            Reason = reason,
            IsToAny = state.IsShuttingDown,
        };
        Advance(leadership, drains ? StartDraining(transfer) : transfer with { DrainsUntil = state.Now }, mayRepeat: false);
    }

    /// <summary>
    /// Steps down at once, and tells the best successor, if there is one, to campaign. It does not wait until that voter is up to date.
    /// </summary>
    public void HandOver(string reason)
    {
        if (state.Leadership is { } leadership && succession.Best(leadership) is { } next)
        {
            SendTimeoutNow(leadership, next.Id);
        }

        roles.BecomeFollower(state.Term, NodeId.None, NodeId.None, reason);
    }

    /// <summary>
    /// Ends the leadership of a member whose removal or demotion is committed (thesis section 4.2.2). It refuses proposals, and tries for a
    /// limited time to bring a successor up to date before it steps down, so that uncommitted entries are not lost needlessly.
    /// </summary>
    public void EndLeadership(Leadership leadership)
    {
        if (leadership.Transfer is { Leaves: true })
        {
            return;
        }

        if (leadership.Transfer is { } open)
        {
            leadership.Transfer = StartDraining(open with { Leaves = true, ProbeToken = null });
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

    /// <summary>
    /// Advances a pending transfer after a reply from its target, which may be up to date now. A caretaker (a log-only leader, which leads
    /// only to find a successor) does so after a reply from any peer.
    /// </summary>
    public void OnAcknowledged(Leadership leadership, NodeId from)
    {
        if (leadership.Transfer is { IsCaretaker: true } caretaking)
        {
            AskSuccessor(leadership, caretaking);
        }
        else if (leadership.Transfer is { } transfer && transfer.Target == from)
        {
            Advance(leadership, transfer, mayRepeat: true);
        }
    }

    /// <summary>
    /// Advances a transfer whose target has not been told to campaign yet. Called at the end of every step of a leader, because any step
    /// may commit the last entry that the transfer waits for.
    /// </summary>
    public void Continue(Leadership leadership)
    {
        if (leadership.Transfer is { IsCaretaker: false, IsAsked: false } transfer)
        {
            Advance(leadership, transfer, mayRepeat: false);
        }
    }

    /// <summary>
    /// Advances a transfer at each heartbeat, repeating the request to campaign in case it was lost, or abandons it when its time is up. A
    /// caretaker (a log-only leader, which leads only to find a successor) never gives up.
    /// </summary>
    public void OnHeartbeat(Leadership leadership, PendingTransfer transfer)
    {
        if (transfer.IsCaretaker)
        {
            AskSuccessor(leadership, transfer);
            return;
        }

        transfer = AllowForDisks(leadership, transfer);
        if (state.Now >= transfer.EndsAt)
        {
            GiveUp(leadership, transfer, TransferOutcome.TimedOut);
        }
        else
        {
            Advance(leadership, transfer, mayRepeat: true);
        }
    }

    /// <summary>
    /// Returns the transfer with a later end if its target may still be writing its vote. Entries that the leader accepted meanwhile would
    /// make the target lose, after it has deposed the leader. A slow target is as silent as a dead one, so shortly before the end the
    /// leader stores its term once more, to learn how fast the disks are now. It does not if its own disk is known to lag behind theirs,
    /// or if it steps down at the end anyway.
    /// </summary>
    private PendingTransfer AllowForDisks(Leadership leadership, PendingTransfer transfer)
    {
        DiskAllowance allowance = state.DiskAllowance;
        bool endsSoon = transfer.EndsAt - state.Now <= 2 * allowance.SlowFrom;
        if (!transfer.IsAsked || leadership.Writes.IsOverdue || transfer.Leaves || !endsSoon)
        {
            return transfer;
        }

        // Slow disks may have used up the transfer's time before the target could be asked.
        bool isTargetSlow = leadership.Find(transfer.Target) is { } target && succession.IsTooSlowToElect(target);
        if (!transfer.TimesDisk && (state.Now < transfer.EndsAt || isTargetSlow))
        {
            state.Persist(state.TermState);
            allowance.Begin();
        }
        else if (!transfer.TimesDisk || !allowance.IsRunning)
        {
            return transfer;
        }

        TimeSpan earliestEnd = state.Now + allowance.SlowFrom;
        return transfer with { TimesDisk = true, EndsAt = earliestEnd > transfer.EndsAt ? earliestEnd : transfer.EndsAt };
    }

    /// <summary>
    /// Takes a transfer as far as it can go now, and stores it. The leader waits until the target is ready, refuses proposals while the
    /// uncommitted entries drain, and tells the target to campaign once it has the whole log. A target that may no longer lead is replaced
    /// if the leader chose it; otherwise the transfer fails.
    /// </summary>
    /// <param name="leadership">This leader's state.</param>
    /// <param name="transfer">The transfer so far.</param>
    /// <param name="mayRepeat">True to send <see cref="TimeoutNow"/> again if it was sent before.</param>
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

        // The target was prompt when the draining began, but the drained entries may show that its disk has become slow.
        if (transfer is { ProbeToken: not null, IsWaiting: false, IsAsked: false } && succession.IsTooSlowToElect(target))
        {
            GiveUp(leadership, transfer, TransferOutcome.TimedOut);
            return;
        }

        if (transfer.IsWaiting && IsReady(leadership, transfer, target))
        {
            transfer = StartDraining(transfer);
        }

        bool hasDeliveredAll = state.DeliveredIndex == state.Log.Last.Index;
        bool isDrainTimeOver = transfer.ProbeToken is null && state.Now >= transfer.DrainsUntil;
        bool mayCampaign = !transfer.IsWaiting && (hasDeliveredAll || isDrainTimeOver) && succession.HasWholeLog(target);
        if (mayCampaign && (mayRepeat || !transfer.IsAsked))
        {
            // The target may win at any moment now, so new proposals would have unknown outcomes. An optional transfer, whose time may be
            // nearly up, therefore gets another election timeout.
            bool needsTime = transfer is { ProbeToken: not null, IsAsked: false };
            TimeSpan endsAt = needsTime ? state.Now + state.Options.ElectionTimeoutMax : transfer.EndsAt;
            transfer = transfer with { IsAsked = true, EndsAt = endsAt };
            SendTimeoutNow(leadership, target.Id);
        }

        leadership.Transfer = transfer;
    }

    /// <summary>
    /// Sends heartbeats now, and returns the transfer marked to wait for the target's answer to them. A leadership transfer that clients
    /// must not notice begins so, because older replies say nothing about whether the target is still fit.
    /// </summary>
    private PendingTransfer StartProbe(Leadership leadership, PendingTransfer transfer)
    {
        transfer = transfer with { ProbeToken = leadership.NextToken };
        replication.Sender.SendHeartbeats(leadership);
        return transfer;
    }

    /// <summary>
    /// True if the target is ready enough for the leader to stop accepting proposals. For a transfer that clients must not notice, such as
    /// one for balancing, it must have answered a message that was sent since the request, and be fit and fast. A named target must be able
    /// to serve. A leader that chooses the target itself takes the best there is.
    /// </summary>
    private bool IsReady(Leadership leadership, PendingTransfer transfer, PeerProgress target)
    {
        if (transfer.ProbeToken is { } probe)
        {
            return target.Flow.LastToken >= probe && succession.IsFit(leadership, target) && succession.IsPrompt(leadership, target);
        }

        return transfer.IsToAny || succession.CanServe(leadership, target);
    }

    /// <summary>
    /// Returns the transfer in its draining phase, in which the leader refuses proposals and waits briefly for its uncommitted entries. A
    /// shutdown is routine, so it waits longer, instead of leaving its clients with unknown outcomes after a slow write.
    /// </summary>
    private PendingTransfer StartDraining(PendingTransfer transfer) => transfer with
    {
        IsWaiting = false,
        DrainsUntil = state.Now + (state.IsShuttingDown ? state.Options.ElectionTimeoutMin : 2 * state.Options.HeartbeatInterval),
    };

    /// <summary>
    /// Abandons a transfer and reports the outcome. The leader continues, unless the membership no longer lets it lead; then it steps down.
    /// </summary>
    private void GiveUp(Leadership leadership, PendingTransfer transfer, TransferOutcome outcome)
    {
        leadership.Transfer = null;
        state.Emit(new Effect.TransferEnded(transfer.Ticket, outcome, transfer.Target));
        if (transfer.Leaves)
        {
            HandOver(NoLongerLeads);
        }
    }

    /// <summary>
    /// Tells the target to campaign at once. The read lease ends first, because voters elect a transfer's target without waiting for it.
    /// </summary>
    private void SendTimeoutNow(Leadership leadership, NodeId target)
    {
        leadership.Lease.End();
        state.Send(target, new TimeoutNow(state.Term));
    }

    /// <summary>
    /// Makes a caretaker (a log-only leader) tell a voter with its whole log to campaign, and another one if that has not taken over within
    /// an election timeout. While no voter is up to date, the caretaker keeps replicating.
    /// </summary>
    private void AskSuccessor(Leadership leadership, PendingTransfer caretaking)
    {
        if (state.Now < caretaking.EndsAt)
        {
            // A voter was asked a moment ago. Two candidates at once would only take votes from each other.
            return;
        }

        bool IsUpToDate(PeerProgress peer) => succession.HasWholeLog(peer) && state.IsHeard(peer);
        PeerProgress? next = succession.Best(leadership, p => IsUpToDate(p) && p.Id != caretaking.Target)
            ?? succession.Best(leadership, IsUpToDate);

        // Where every state machine has stopped, operators need a full voter as leader to skip an entry or change the membership.
        if (next is null && succession.Best(leadership, state.IsHeard) is null)
        {
            next = leadership.Peers.ToArray().FirstOrDefault(p => succession.IsElectable(p) && IsUpToDate(p));
        }

        if (next is not null)
        {
            leadership.Transfer = caretaking with { Target = next.Id, EndsAt = state.Now + state.Options.ElectionTimeoutMax };
            state.Send(next.Id, new TimeoutNow(state.Term));
        }
    }
}
