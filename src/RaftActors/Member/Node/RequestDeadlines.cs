using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members.Node.Health;
using RaftActors.Internal.Members.Node.Journaling;
using RaftActors.Internal.Members.Node.Writes;

namespace RaftActors.Internal.Members.Node;

/// <summary>
/// Makes sure that each of a node's requests is answered: by its deadline, and at the latest twice <c>election-timeout-max</c> after the
/// leader or disk that it waits for is gone. One timer, the sweep, serves all requests. Runs in the node's actor.
/// </summary>
internal sealed class RequestDeadlines(INode node, OpenProposals proposals, DiskWatch disk, MemberHealth health)
{
    /// <summary>
    /// The key of the timer that checks the requests' deadlines. Starting the timer again with this key replaces the pending tick.
    /// </summary>
    private static readonly object SweepKey = new();

    /// <summary>
    /// The time between sweeps, which time out and retry open requests: a fiftieth of <c>client-timeout</c>, but between 10 and 100 ms.
    /// </summary>
    private readonly TimeSpan _sweepInterval =
        TimeSpan.FromMilliseconds(Math.Clamp(node.Link.Settings.ClientTimeout.TotalMilliseconds / 50, 10, 100));

    /// <summary>
    /// The open requests other than proposals, which <see cref="OpenProposals"/> holds. Answered ones stay until the next sweep.
    /// </summary>
    private readonly List<ClientRequest> _requests = [];

    /// <summary>
    /// When the timer elapses that times out and retries open requests; <c>MaxValue</c> while it is not set. A new request only ever moves
    /// it earlier.
    /// </summary>
    private TimeSpan _nextSweepAt = TimeSpan.MaxValue;

    /// <summary>True if the node holds no request or proposal. Answered ones count until a sweep has dropped them.</summary>
    public bool IsEmpty => _requests.Count == 0 && proposals.IsEmpty;

    /// <summary>
    /// True if a query is running whose caller still waits for the result. Only an endless query that nobody waits for makes the member's
    /// status ask for a restart.
    /// </summary>
    public bool AwaitsQuery => _requests.Exists(static request => request is PendingRead { IsRunning: true });

    /// <summary>Starts watching the deadline of a request other than a proposal.</summary>
    public void Add(ClientRequest request)
    {
        EnsureSweep();
        _requests.Add(request);
    }

    /// <summary>Makes sure that a sweep, which times out and retries open requests, runs within one sweep interval.</summary>
    public void EnsureSweep() => SweepWithin(_sweepInterval);

    /// <summary>
    /// Makes sure that a sweep, which times out and retries open requests, runs in time for a new proposal: at its deadline, or after half
    /// of <c>election-timeout-max</c>, when the leader of a forwarded one is first asked about it. Nothing is due earlier, and with many
    /// streams, a tick for each proposal would cost as much as the proposal itself.
    /// </summary>
    public void EnsureSweep(PendingProposal proposal)
    {
        if (proposal.Deadline <= _nextSweepAt)
        {
            long ticksToDeadline = (proposal.Deadline - node.Now).Ticks;
            long ticksToInquiry = node.Link.Settings.ElectionTimeoutMax.Ticks / 2;
            long ticks = Math.Min(ticksToDeadline, ticksToInquiry);
            SweepWithin(TimeSpan.FromTicks(Math.Max(ticks, _sweepInterval.Ticks)));
        }
    }

    /// <summary>
    /// Handles the timer's tick: times out overdue requests, drops answered ones, and fails those that wait for a stalled journal. A
    /// deadline is extended first if the member was busy undoing another client's command.
    /// </summary>
    public void Sweep()
    {
        _nextSweepAt = TimeSpan.MaxValue;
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

    /// <summary>
    /// Drops the answered requests and proposals without timing any out, so that <see cref="IsEmpty"/> is up to date for a graceful stop.
    /// </summary>
    public void ForgetAnswered()
    {
        _requests.RemoveAll(TryRelease);
        proposals.Sweep(static _ => { });
    }

    /// <summary>
    /// Answers the reads, purges and status requests, because the state machine's actor has ended. They may have been in its mailbox, and
    /// nobody else would answer them.
    /// </summary>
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

    /// <summary>Fails all open requests and proposals with this reason, and cancels the timer. Called when the node ends.</summary>
    public void AbandonAll(string reason, RefusalCode code)
    {
        proposals.Clear(request => request.Abandon(reason, code));
        ClientRequest[] all = [.. _requests];
        _requests.Clear();
        Array.ForEach(all, request => request.Abandon(reason, code));
        Array.ForEach(all, static request => request.EnsureDelivered());
        node.Timers.Cancel(SweepKey);
    }

    /// <summary>
    /// Returns true if a request is answered, and can be dropped. An answer whose delivery was deferred is delivered first.
    /// </summary>
    private static bool TryRelease(ClientRequest request)
    {
        bool isAnswered = request.IsAnswered;
        if (isAnswered)
        {
            request.EnsureDelivered();
        }

        return isAnswered;
    }

    /// <summary>Sets the timer to elapse after this delay, unless it is set to elapse by then already.</summary>
    private void SweepWithin(TimeSpan delay)
    {
        TimeSpan at = node.Now + delay;
        if (at < _nextSweepAt)
        {
            _nextSweepAt = at;
            node.Timers.StartSingleTimer(SweepKey, SweepRequests.Instance, delay);
        }
    }

    /// <summary>
    /// Fails the requests that cannot finish while the journal confirms no writes, because such a member can apply nothing. Does nothing
    /// while the disk answers. Proposals in the log are given up only on a leader that the others cannot replace; otherwise the core
    /// transfers leadership.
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
