using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members.Node.Health;
using RaftActors.Internal.Members.Node.Journaling;
using RaftActors.Internal.Members.Node.Writes;

namespace RaftActors.Internal.Members.Node;

/// <summary>
/// Looks after a node's requests until they are answered: at the latest two longest election timeouts after what they wait for is gone.
/// One timer serves all of them.
/// </summary>
internal sealed class RequestDeadlines(INode node, OpenProposals proposals, DiskWatch disk, MemberHealth health)
{
    private static readonly object SweepKey = new();

    private readonly TimeSpan _sweepEvery =
        TimeSpan.FromMilliseconds(Math.Clamp(node.Link.Settings.ClientTimeout.TotalMilliseconds / 50, 10, 100));

    // All but proposals. Those that are answered stay until the next sweep.
    private readonly List<ClientRequest> _requests = [];
    private TimeSpan _sweepAt = TimeSpan.MaxValue;

    public bool IsEmpty => _requests.Count == 0 && proposals.IsEmpty;

    public bool AwaitsQuery => _requests.Exists(static request => request is PendingRead { IsRunning: true });

    public void Add(ClientRequest request)
    {
        EnsureSweep();
        _requests.Add(request);
    }

    public void EnsureSweep() => SweepWithin(_sweepEvery);

    /// <summary>
    /// Nothing is due for a proposal on its way to a leader's log before its deadline, or the first inquiry. With many streams, a timer
    /// for each would cost as much as the proposal.
    /// </summary>
    public void EnsureSweep(PendingProposal proposal)
    {
        if (proposal.Deadline <= _sweepAt)
        {
            long ticks = Math.Min((proposal.Deadline - node.Now).Ticks, node.Link.Settings.ElectionTimeoutMax.Ticks / 2);
            SweepWithin(TimeSpan.FromTicks(Math.Max(ticks, _sweepEvery.Ticks)));
        }
    }

    /// <summary>The timer has elapsed: answers the requests whose time is up, or that wait for a stalled journal.</summary>
    public void Sweep()
    {
        _sweepAt = TimeSpan.MaxValue;
        TimeSpan now = node.Now;
        foreach (ClientRequest request in _requests)
        {
            if (!request.IsAnswered)
            {
                request.TryWaitForUndo(node.Link, now);
                request.Sweep(now);
            }
        }

        _requests.RemoveAll(TryRelease);
        AnswerWithStalledJournal();
    }

    public void ForgetAnswered()
    {
        _requests.RemoveAll(TryRelease);
        proposals.Sweep(static _ => { });
    }

    /// <summary>What lies in the mailbox of the state machine's actor when that ends is answered by nobody else.</summary>
    public void AbandonWhatNeedsState(string reason)
    {
        foreach (ClientRequest request in _requests)
        {
            switch (request)
            {
                case PendingRead or PendingStatePurge:
                    request.Abandon(reason, RefusalCode.StateMachineFailed);
                    break;
                case PendingStatus status:
                    status.TimeOut();
                    break;
            }
        }
    }

    public void AbandonAll(string reason, RefusalCode code)
    {
        proposals.Clear(request => request.Abandon(reason, code));
        ClientRequest[] all = [.. _requests];
        _requests.Clear();
        Array.ForEach(all, request => request.Abandon(reason, code));
        Array.ForEach(all, static request => request.EnsureDelivered());
        node.Timers.Cancel(SweepKey);
    }

    private static bool TryRelease(ClientRequest request)
    {
        bool isAnswered = request.IsAnswered;
        if (isAnswered)
        {
            request.EnsureDelivered();
        }

        return isAnswered;
    }

    private void SweepWithin(TimeSpan delay)
    {
        TimeSpan at = node.Now + delay;
        if (at < _sweepAt)
        {
            _sweepAt = at;
            node.Timers.StartSingleTimer(SweepKey, SweepRequests.Instance, delay);
        }
    }

    /// <summary>
    /// A member whose disk does not answer can apply nothing, so its clients would wait for nothing. The core transfers leadership if the
    /// others can elect a successor without this member.
    /// </summary>
    private void AnswerWithStalledJournal()
    {
        if (!disk.IsSilent)
        {
            return;
        }

        if (node.Core is { Role: Role.Leader, IsReplaceable: false })
        {
            proposals.AnswerInLogSince(node.Now - disk.Timeout, "this member leads, but its journal does not answer");
            health.LogChange();
        }

        foreach (ClientRequest request in _requests)
        {
            if (request is PendingRead { HasStarted: false } or PendingSnapshot or PendingMembershipChange)
            {
                request.Abandon("the journal does not answer", RefusalCode.Stopping);
            }
        }
    }
}
