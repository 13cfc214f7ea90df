using Akka.Actor;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Members.Node.Writes;
using RaftActors.Internal.Members.Replicator;
using RaftActors.Internal.Network.Frames;

namespace RaftActors.Internal.Members.Node;

/// <summary>
/// Confines a slow query to this member, whose state machine can do nothing else meanwhile: it tells the peers, sends clients elsewhere,
/// and transfers leadership when writes wait. The sweep of open requests drives it, so short queries cost nothing.
/// </summary>
internal sealed class BlockedMember(INode node, OpenProposals proposals, MemberChannels channels, BlockedPeers peers)
{
    public static readonly TimeSpan NoticeEvery = TimeSpan.FromMilliseconds(250);

    // The peers have had their notice by then, so a repetition that is sent away does not start there.
    private static readonly TimeSpan RefuseAfter = 2 * NoticeEvery;

    private (LogIndex Applied, TimeSpan Since)? _backlog;
    private TimeSpan? _noticedAt;
    private TimeSpan _transferAt;
    private NodeId _lastAsked;

    /// <summary>The sweep has to go on, even if the query's caller has gone.</summary>
    public bool IsInQuery { get; private set; }

    /// <summary>Why no read is given to the state machine now; null if there is no reason.</summary>
    public string? Why =>
        _noticedAt is not null && node.Link.CurrentCall is { Kind: MachineCallKind.Query } call && call.Duration >= RefuseAfter
            ? $"member {node.Link.Self} is busy: {call}"
            : null;

    /// <summary>Refuses the read at once if this member is blocked, and its client has the time to ask another.</summary>
    public bool TrySendAway(PendingRead read)
    {
        if (read.RunDeadline <= read.ClientDeadline || channels.Actors.Count == 0 || Why is not { } why)
        {
            return false;
        }

        read.Answer(new ReadFailed(why, node.Core.Leader, CanRetry: true));
        return true;
    }

    public void Sweep()
    {
        MachineCall call = node.Link.CurrentCall ?? default;
        IsInQuery = call.Kind == MachineCallKind.Query;
        LogIndex applied = node.Core.AppliedIndex;
        _backlog = !IsInQuery || applied >= node.Core.CommitIndex ? null : _backlog?.Applied == applied ? _backlog : (applied, node.Now);
        TimeSpan waited = (node.Now - _backlog?.Since) ?? TimeSpan.Zero;

        // A long queue of queries blocks a member too, but none of them is to blame.
        Announce(IsInQuery && call.Duration >= NoticeEvery && call.Read is { } read
            ? BlockingQuery.Of(read.Request.Span) with { IsAbandoned = read.IsCallerGone }
            : waited >= NoticeEvery ? new BlockingQuery() : null);
        if (waited < node.Link.Settings.ElectionTimeoutMin)
        {
            return;
        }

        if (node.Core.Role != Role.Leader)
        {
            proposals.ReleaseCommittedOfSessions("the entry is committed, but a slow query keeps the former leader from applying it");
        }
        else if (node.Now >= _transferAt && !node.Link.Settings.ManualElection)
        {
            Transfer(call);
        }
    }

    private void Announce(BlockingQuery? query)
    {
        if (query is null ? _noticedAt is null : node.Now - _noticedAt < NoticeEvery)
        {
            return;
        }

        _noticedAt = query is null ? null : node.Now;
        foreach (IActorRef channel in channels.Actors.Values)
        {
            channel.Tell(new MemberBlocked(node.Link.Self, query));
        }
    }

    /// <summary>The core would do so too, but later: it cannot tell a query from commands, which are slow on every member.</summary>
    private void Transfer(MachineCall call)
    {
        NodeId successor = node.Core.Peers
            .Where(peer => peer.State == PeerState.Replicating && node.Core.Membership.MayLead(peer.Id) && !peers.Contains(peer.Id))
            .OrderByDescending(peer => (peer.Id != _lastAsked, peer.Applied.Value, peer.Match.Value))
            .FirstOrDefault().Id;
        if (!successor.IsNone)
        {
            TimeSpan limit = node.Link.Settings.ElectionTimeoutMin;
            (_lastAsked, _transferAt) = (successor, node.Now + limit + (2 * node.Link.Settings.HeartbeatInterval));
            QueryLogLines.LeaderIsBlocked(node.Log, node.Link.Id, node.Link.Self, call.ToString(), successor);
            node.Step(new RaftInput.TransferLeadership(Ticket: 0, successor, limit));
        }
    }
}
