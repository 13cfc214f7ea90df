namespace RaftActors.Protocol;

/// <summary>
/// Snapshots on both sides (Raft paper section 7): the log forgets what a snapshot covers; a leader feeds a snapshot to a peer that needs what was forgotten;
/// a follower puts one in the place of its log. The bytes themselves are the shell's: here is only who may send, when it counts, and what is promised.
/// </summary>
internal sealed class SnapshotTransfer
{
    // Every start reads the reserve, so it must not grow with the state for ever. A leader keeps more for a member that needs it.
    private const long MaxRaisedReserve = 64 << 20;

    // Enough for the peers and subscribers that keep up.
    private const long MinLoweredReserve = 1 << 20;

    private readonly RaftState _state;
    private readonly RoleTransitions _roles;
    private readonly LeaderReplication _leader;
    private readonly FollowerReplication _follower;

    public SnapshotTransfer(RaftState state, RoleTransitions roles, LeaderReplication leader, FollowerReplication follower)
    {
        _state = state;
        _roles = roles;
        _leader = leader;
        _follower = follower;
    }

    /// <summary>A reserve below the default asks for a small log.</summary>
    private bool MayKeepMore =>
        _state.Options is { ReservedEntries: >= RaftOptions.DefaultReservedEntries, ReservedBytes: >= RaftOptions.DefaultReservedBytes };

    /// <summary>A snapshot of this member's state machine is on disk. The log keeps a reserve behind it, for peers that are a little slow.</summary>
    public void OnTaken(RaftInput.SnapshotTaken taken)
    {
        (SnapshotInfo snapshot, long bytes) = (taken.Snapshot, taken.Bytes);
        bool isNew = snapshot.Last.Index > (_state.Snapshot?.Last.Index ?? LogIndex.Zero) && snapshot.Last.Index > _state.Log.Base.Index;
        if (!isNew)
        {
            return;
        }

        Invariant.That(
            snapshot.Last.Index <= LogIndex.Min(_state.AppliedIndex, _state.MaxSnapshotIndex)
                && _state.Log.IdAt(snapshot.Last.Index) == snapshot.Last,
            $"{snapshot} was taken, but this member has applied {_state.AppliedIndex}, and has {_state.Log.DurableIndex} on its disk.");
        LogIndex byCount = _state.Log.Gaps.Back(snapshot.Last.Index, _state.Options.ReservedEntries);
        long reserve = Math.Max(Math.Min(bytes, MaxRaisedReserve), _state.Options.ReservedBytes);
        if (taken.IsDiskLow)
        {
            reserve = Math.Min(reserve, Math.Max(bytes, MinLoweredReserve));
        }

        LogIndex byBytes = _state.Log.FirstWithin(snapshot.Last.Index, reserve);
        LogIndex target = NeededAsFallback(CheaperThanSnapshot(NeededByPeers(LogIndex.Max(byCount, byBytes), bytes), bytes));
        foreach (LogIndex reader in taken.Readers ?? [])
        {
            if (reader < target && reader >= _state.Log.Base.Index && _state.Log.BytesAfter(reader) <= taken.MaxReaderLag)
            {
                target = reader;
            }
        }

        EntryId newBase = _state.Log.IdAt(LogIndex.Max(_state.Log.BoundaryUpTo(target), _state.Log.Base.Index));
        _state.Persist(_state.Compaction(snapshot, newBase, _state.Log.Last));
    }

    /// <summary>
    /// The only voter cannot fetch its state from another if the new snapshot gets damaged, so it keeps the log after the previous one.
    /// </summary>
    private LogIndex NeededAsFallback(LogIndex target) =>
        MayKeepMore && !_state.Membership.Members.Any(m => m.Id != _state.Self && m.Kind == MemberKind.Voter)
            ? LogIndex.Min(target, _state.Snapshot?.Last.Index ?? LogIndex.Zero)
            : target;

    /// <summary>
    /// Under load, the reserve lasts for a second. A member that restarts, or loads a state that it has fetched, is silent for longer, and
    /// a large state takes minutes to send. So a leader keeps what such a member lacks, as long as that is less than the snapshot.
    /// </summary>
    private LogIndex CheaperThanSnapshot(LogIndex target, long snapshotBytes)
    {
        long bound = Math.Min(snapshotBytes, _state.Options.ReservedBytesForPeers);
        if (_state.Leadership is not { } leadership || !MayKeepMore || bound <= RaftOptions.DefaultReservedBytes)
        {
            return target;
        }

        foreach (PeerProgress peer in leadership.Peers)
        {
            if (peer is { IsLeaving: false, IsAnotherIncarnation: false, State: not PeerState.InstallingSnapshot }
                && HasSpaceFor(peer) && peer.Match >= _state.Log.Base.Index && _state.Log.BytesAfter(peer.Match) <= bound)
            {
                target = LogIndex.Min(target, peer.Match);
            }
        }

        return target;
    }

    /// <summary>A peer with a full disk does not catch up, and the log that is kept for it would fill this disk too.</summary>
    private bool HasSpaceFor(PeerProgress peer) => _state.DiskSpace == DiskSpace.Enough && !peer.Flow.IsDiskFull;

    /// <summary>
    /// A snapshot takes time to send, and the log goes on. If the log were then compacted to where the reserve ends, a member could be behind it each time that it has installed a snapshot, and get the next
    /// one, for as long as clients write. So a leader keeps what follows the snapshot that a member gets, until it has caught up: within a bound, and while the member answers.
    /// </summary>
    private LogIndex NeededByPeers(LogIndex target, long snapshotBytes)
    {
        LogIndex needed = target;
        if (_state.Leadership is not { } leadership)
        {
            return needed;
        }

        // A large state takes long to send, and that much log is still cheaper than sending it again.
        long bound = _state.Options.ReservedBytesForPeers == 0 ? 0 : Math.Max(_state.Options.ReservedBytesForPeers, snapshotBytes);
        foreach (PeerProgress peer in leadership.Peers)
        {
            if (!peer.IsCatchingUpFromSnapshot)
            {
                continue;
            }

            LogIndex behind = peer.NeedsEntriesAfter;
            if (behind >= target && peer.State == PeerState.Replicating)
            {
                peer.MarkCaughtUp();
            }

            bool isThere = _state.Now - peer.LastHeard <= _state.Options.ElectionTimeoutMax && peer is { IsLeaving: false, IsAnotherIncarnation: false };
            if (isThere && HasSpaceFor(peer) && behind >= _state.Log.Base.Index && _state.Log.BytesAfter(behind) <= bound)
            {
                needed = LogIndex.Min(needed, behind);
            }
        }

        return needed;
    }

    /// <summary>
    /// The log gives up its reserve. Never what the state machine has not applied: a member that began with an older snapshot takes the rest from the log.
    /// </summary>
    public void OnTruncate(LogIndex firstKept)
    {
        if (firstKept <= _state.Log.Base.Index.Next || firstKept.Previous > _state.MayForgetUpTo)
        {
            return;
        }

        LogIndex boundary = LogIndex.Min(_state.Log.BoundaryUpTo(firstKept.Previous), firstKept.Previous);
        if (boundary > _state.Log.Base.Index)
        {
            _state.Persist(_state.Compaction(_state.Snapshot!, _state.Log.IdAt(boundary), _state.Log.Last));
        }
    }

    /// <summary>The shell has read a block for a peer. It may be too late: the peer, the leader or the snapshot may have changed.</summary>
    public void OnBlockRead(RaftInput.SnapshotBlockRead block)
    {
        if (_state.Leadership is not { } leadership || leadership.Find(block.Peer) is not { State: PeerState.InstallingSnapshot } peer || peer.Installing != block.Snapshot.Last)
        {
            return;
        }

        peer.AwaitsFirstBlock = false;
        _state.Send(
            block.Peer,
            new InstallSnapshot(_state.Term, leadership.TakeToken(), block.Snapshot, block.Id, block.Offset, block.TotalSize, block.Data, block.Checksum));
    }

    /// <summary>A follower has answered a block.</summary>
    /// <returns>False when the answer is impossible.</returns>
    public bool OnReply(NodeId from, InstallSnapshotReply reply)
    {
        if (reply.Term > _state.Term)
        {
            _roles.BecomeFollower(reply.Term, NodeId.None, NodeId.None, $"member {from} has a newer term");
            return true;
        }

        if (reply.Term < _state.Term || _state.Leadership is not { } leadership || leadership.Find(from) is not { } peer || reply.Token < peer.FirstToken)
        {
            return true;
        }

        if (reply.Token >= leadership.NextToken || reply.Snapshot > _state.Log.Last.Index)
        {
            return false;
        }

        peer.OnReply(reply.Token, _state.Now);
        if (reply.Installed)
        {
            _leader.OnInstalled(leadership, peer, reply);
        }
        else if (peer.State == PeerState.InstallingSnapshot && peer.Installing.Index == reply.Snapshot)
        {
            peer.SnapshotBytesStored = Math.Max(peer.SnapshotBytesStored, reply.Offset);
            _state.Emit(new Effect.SnapshotAcknowledged(from, reply.Snapshot, reply.Id, reply.Offset, reply.Accepted));
        }

        return true;
    }

    /// <summary>A leader sends a block of a snapshot.</summary>
    /// <returns>False when the message cannot come from a leader of its term.</returns>
    public bool OnInstall(NodeId from, InstallSnapshot message)
    {
        if (message.Term < _state.Term)
        {
            Answer(from, message, accepted: false, offset: 0);
            return true;
        }

        bool isSecondLeader = message.Term == _state.Term && !_state.Leader.IsNone && _state.Leader != from;
        if (isSecondLeader)
        {
            return false;
        }

        _follower.AcceptLeader(from, message.Term);
        if (!AnswerIfPointless(from, message))
        {
            _state.Emit(new Effect.StoreSnapshotBlock(from, message));
        }

        return true;
    }

    /// <summary>The shell has stored a block, or could not use it.</summary>
    public void OnBlockStored(RaftInput.SnapshotBlockStored stored)
    {
        if (IsFromLeader(stored.From, stored.Block))
        {
            Answer(stored.From, stored.Block, stored.Accepted, stored.Offset);
        }
    }

    /// <summary>
    /// A whole snapshot is on disk. It takes the place of the log in one step, with one write: before that write the old log counts, after it the snapshot. When the log
    /// holds the snapshot's last entry there is nothing to replace, only to commit.
    /// </summary>
    public void OnReceived(RaftInput.SnapshotReceived received)
    {
        if (!IsFromLeader(received.From, received.Block) || AnswerIfPointless(received.From, received.Block))
        {
            return;
        }

        SnapshotInfo snapshot = received.Block.Snapshot;
        _state.Persist(_state.Compaction(snapshot, snapshot.Last, snapshot.Last));
        _state.MatchedUpTo(snapshot.Last.Index);
        Promise(received.From, received.Block);
    }

    /// <summary>Only the leader of this very term: who has been replaced meanwhile sends again, or does not matter any more.</summary>
    private bool IsFromLeader(NodeId from, InstallSnapshot block) =>
        _state.Role == Role.Follower && block.Term == _state.Term && _state.Leader == from;

    private bool AnswerIfPointless(NodeId from, InstallSnapshot message)
    {
        EntryId last = message.Snapshot.Last;
        bool isPointless = last.Index <= _state.CommitIndex || _state.Log.Matches(last);
        if (isPointless)
        {
            _state.MatchedUpTo(last.Index);
            Promise(from, message);
            _state.AdvanceCommit(last.Index);
        }

        return isPointless;
    }

    private void Answer(NodeId to, InstallSnapshot message, bool accepted, long offset) =>
        _state.Promise(
            JournalMark.Zero,
            to,
            new InstallSnapshotReply(_state.Term, message.Token, accepted, message.Snapshot.Last.Index, message.Id, offset, Installed: false));

    private void Promise(NodeId to, InstallSnapshot message) =>
        _state.Promise(
            _state.Log.MarkOf(message.Snapshot.Last.Index),
            to,
            new InstallSnapshotReply(_state.Term, message.Token, true, message.Snapshot.Last.Index, message.Id, message.TotalSize, Installed: true));
}
