using Akka.Actor;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members.Node.Writes;
using RaftActors.Internal.Members.Replicator;
using RaftActors.Internal.Network.Frames;

namespace RaftActors.Internal.Members.Node;

/// <summary>
/// Limits the harm of a slow query on this member, whose state machine can do nothing else meanwhile: it tells the peers, sends clients
/// elsewhere, and transfers leadership when writes wait. The sweep of open requests drives it, so short queries cost nothing. Runs in the
/// node's actor.
/// </summary>
internal sealed class BlockedMember(INode node, OpenProposals proposals, MemberChannels channels, BlockedPeers peers)
{
    /// <summary>
    /// How long a query must run before the peers are told that it blocks this member, and how often that notice is repeated.
    /// </summary>
    public static readonly TimeSpan NoticeEvery = TimeSpan.FromMilliseconds(250);

    /// <summary>
    /// How long a query must run before this member turns other reads away. The peers have had their notice by then, so a repetition of
    /// that query does not start on one of them.
    /// </summary>
    private static readonly TimeSpan RefuseAfter = 2 * NoticeEvery;

    /// <summary>While committed entries wait behind a query: the applied index, and since when it has not moved. Otherwise null.</summary>
    private (LogIndex Applied, TimeSpan Since)? _backlog;

    /// <summary>
    /// When the peers were last told that a slow query blocks this member; null while none does. It paces the repetitions of that notice.
    /// </summary>
    private TimeSpan? _noticedAt;

    /// <summary>
    /// The earliest time at which this leader, while a query blocks it, tries again to transfer its leadership. The pause leaves the
    /// previous attempt time to finish.
    /// </summary>
    private TimeSpan _nextTransferAt;

    /// <summary>The peer that the last transfer of leadership went to. The next attempt prefers another.</summary>
    private NodeId _lastSuccessor;

    /// <summary>
    /// True if the state machine was running a query at the last sweep, the node's periodic check of its open requests. The sweeps then
    /// have to continue, even if the query's caller has gone, so that a query which blocks this member is noticed.
    /// </summary>
    public bool IsInQuery { get; private set; }

    /// <summary>
    /// Names the query that has blocked this member for so long that no other read is given to the state machine; null if there is none.
    /// </summary>
    public string? Why =>
        _noticedAt is not null && node.Link.CurrentCall is { Kind: MachineCallKind.Query } call && call.Duration >= RefuseAfter
            ? $"member {node.Link.Self} is busy: {call}"
            : null;

    /// <summary>
    /// Refuses a read at once if a query blocks this member, there are other members, and the read's client has time to ask one of them.
    /// Returns true if the read was refused.
    /// </summary>
    public bool TrySendAway(PendingRead read)
    {
        if (read.RunDeadline <= read.ClientDeadline || channels.Actors.Count == 0 || Why is not { } why)
        {
            return false;
        }

        read.Answer(new ReadFailed(why, node.Core.Leader, CanRetry: true));
        return true;
    }

    /// <summary>
    /// Checks whether queries block this member, and tells the peers. If committed entries have waited behind queries for
    /// <c>election-timeout-min</c>, a leader transfers its leadership, unless elections are manual. A former leader answers "outcome
    /// unknown" to the committed proposals of client sessions, so that their clients retry at the new leader.
    /// </summary>
    public void Sweep()
    {
        MachineCall call = node.Link.CurrentCall ?? default;
        IsInQuery = call.Kind == MachineCallKind.Query;
        UpdateBacklog();
        TimeSpan waited = (node.Now - _backlog?.Since) ?? TimeSpan.Zero;
        Announce(FindBlockingQuery(call, waited));
        if (waited < node.Link.Settings.ElectionTimeoutMin)
        {
            return;
        }

        if (node.Core.Role != Role.Leader)
        {
            proposals.ReleaseCommittedOfSessions("the entry is committed, but a slow query keeps the former leader from applying it");
        }
        else if (node.Now >= _nextTransferAt && !node.Link.Settings.ManualElection)
        {
            TransferLeadership(call);
        }
    }

    /// <summary>
    /// Records since when committed entries have been waiting behind queries. The wait starts again whenever the applied index moves.
    /// </summary>
    private void UpdateBacklog()
    {
        LogIndex applied = node.Core.AppliedIndex;
        if (!IsInQuery || applied >= node.Core.CommitIndex)
        {
            _backlog = null;
        }
        else if (_backlog?.Applied != applied)
        {
            _backlog = (applied, node.Now);
        }
    }

    /// <summary>
    /// Describes what blocks this member, for its peers; null if nothing does. <paramref name="waited"/> is how long committed entries have
    /// been waiting behind queries.
    /// </summary>
    private BlockingQuery? FindBlockingQuery(MachineCall call, TimeSpan waited)
    {
        if (IsInQuery && call.Duration >= NoticeEvery && call.Read is { } read)
        {
            return BlockingQuery.Of(read.Request.Span) with { IsAbandoned = read.IsCallerGone };
        }

        // A long queue of queries blocks a member too, but none of them is to blame, so none is named.
        return waited >= NoticeEvery ? new BlockingQuery() : null;
    }

    /// <summary>
    /// Tells all peers which query blocks this member, at most once in <see cref="NoticeEvery"/>. With null, it tells them once that the
    /// block has ended.
    /// </summary>
    private void Announce(BlockingQuery? query)
    {
        bool isUpToDate = query is null ? _noticedAt is null : node.Now - _noticedAt < NoticeEvery;
        if (isUpToDate)
        {
            return;
        }

        _noticedAt = query is null ? null : node.Now;
        foreach (IActorRef channel in channels.Actors.Values)
        {
            channel.Tell(new MemberBlocked(node.Link.Self, query));
        }
    }

    /// <summary>
    /// Transfers this blocked leader's leadership to the most up-to-date peer that may lead and is not blocked itself, if there is one. The
    /// core would do so too, but later: it cannot tell a slow query from slow commands, which delay every member.
    /// </summary>
    private void TransferLeadership(MachineCall call)
    {
        NodeId successor = node.Core.Peers
            .Where(peer => peer.State == PeerState.Replicating && node.Core.Membership.MayLead(peer.Id) && !peers.Contains(peer.Id))
            .OrderByDescending(peer => (peer.Id != _lastSuccessor, peer.Applied.Value, peer.Match.Value))
            .FirstOrDefault().Id;
        if (!successor.IsNone)
        {
            TimeSpan limit = node.Link.Settings.ElectionTimeoutMin;
            _lastSuccessor = successor;
            _nextTransferAt = node.Now + limit + (2 * node.Link.Settings.HeartbeatInterval);
            QueryLogLines.LeaderIsBlocked(node.Log, node.Link.Id, node.Link.Self, call.ToString(), successor);
            node.Step(new RaftInput.TransferLeadership(Ticket: 0, successor, limit));
        }
    }
}
