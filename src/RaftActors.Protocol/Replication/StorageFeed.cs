namespace RaftActors.Protocol;

/// <summary>
/// Serves the peers whose entries a leader no longer has in memory, from its journal or its snapshot. It holds a peer's replication back
/// while those cannot be read, or an operator has paused it.
/// </summary>
internal sealed class StorageFeed(RaftState state, AppendSender sender)
{
    /// <summary>
    /// After this many failed journal reads in a row for a peer, the leader sends it the snapshot, or treats its storage as unreadable.
    /// </summary>
    private const int MaxFailedReads = 3;

    /// <summary>
    /// Sends a peer the entries that were read from the journal for it, if it still needs them. Empty <paramref name="batches"/> mean that
    /// the read failed. Peers that have waited for a free read get their turn first.
    /// </summary>
    public void OnEntriesRead(NodeId id, LogIndex first, IReadOnlyList<EntryBatch> batches)
    {
        if (state.Leadership is not { } leadership)
        {
            return;
        }

        ServeWaitingPeers(leadership);
        if (leadership.Find(id) is not { } peer)
        {
            return;
        }

        // During the read, the peer may have got the entries in another way, or the log may have been compacted.
        bool isWanted = peer.State == PeerState.Replicating && peer.Next == first && first > state.Log.Base.Index;
        if (isWanted && batches.Count == 0)
        {
            OnReadFailed(peer);
            return;
        }

        if (isWanted && !peer.Flow.IsHeld && peer.InFlight.HasRoom)
        {
            peer.Flow.FailedReads = 0;
            sender.SendNext(leadership, peer, [batches[0].From(first), .. batches.Skip(1)]);
        }

        sender.SendAppends(leadership, peer);
    }

    /// <summary>
    /// Gives each peer that has waited one chance to have its entries read from the journal, since only a few reads run at a time. They
    /// come first, or a peer that reads again at once would starve them.
    /// </summary>
    private void ServeWaitingPeers(Leadership leadership)
    {
        for (int turns = state.Reads.Waiting; turns > 0 && state.Reads.TryTakeWaiting(out NodeId waiting); turns--)
        {
            if (leadership.Find(waiting) is { } peer)
            {
                sender.SendAppends(leadership, peer);
            }
        }
    }

    /// <summary>
    /// Handles an operator's request to pause or resume the replication to a peer, and answers it. A resumed peer is sent what it lacks at
    /// once.
    /// </summary>
    public void OnPause(RaftInput.PauseReplication pause)
    {
        PauseOutcome outcome = Pause(pause);
        state.Emit(new Effect.PauseAnswered(pause.Ticket, outcome, state.Leader));
        if (state.Leadership is { } leadership && leadership.Find(pause.Peer) is { } peer)
        {
            sender.SendAppends(leadership, peer);
        }
    }

    /// <summary>
    /// Handles a failed snapshot transfer. If the leader could not read its own snapshot, it backs off and asks for a new one.
    /// </summary>
    public void OnSnapshotNotSent(RaftInput.SnapshotSendFailed failed)
    {
        if (failed.IsUnreadable && state.Leadership?.Find(failed.Peer) is { } peer)
        {
            OnUnreadable(peer);
        }
    }

    /// <summary>
    /// Handles a new snapshot of this member. If it could not read what peers needed, it no longer counts as an impaired leader, and their
    /// backoff ends, because the new snapshot may be what the peers need. They are tried again with the next heartbeat.
    /// </summary>
    public void OnSnapshotTaken()
    {
        state.Impair(TimeSpan.Zero);
        foreach (PeerProgress peer in state.Leadership is { } leadership ? leadership.Peers : [])
        {
            if (peer.Flow.TimesUnreadable > 0)
            {
                peer.Flow.HoldReads(state.Now);
            }
        }
    }

    /// <summary>
    /// Runs with each heartbeat: measures each peer's apply rate, and resumes the replication to peers whose pause or read backoff is over.
    /// </summary>
    public void ReleaseHeld(Leadership leadership)
    {
        foreach (PeerProgress peer in leadership.Peers)
        {
            peer.Flow.Measure(peer.Match, state.Log.Last.Index, state.Now);
            if (peer.Flow.Release(state.Now))
            {
                sender.SendAppends(leadership, peer);
            }
        }
    }

    /// <summary>
    /// Validates a request to pause a peer, and carries it out. A duration of zero resumes the peer, and a pause also stops a snapshot
    /// transfer.
    /// </summary>
    private PauseOutcome Pause(RaftInput.PauseReplication pause)
    {
        if (state.Leadership is not { } leadership)
        {
            return PauseOutcome.NotLeader;
        }

        if (pause.Duration < TimeSpan.Zero || pause.Duration > state.Options.MaxReplicationPause)
        {
            return PauseOutcome.BadDuration;
        }

        if (leadership.Find(pause.Peer) is not { IsLeaving: false } peer)
        {
            return PauseOutcome.UnknownPeer;
        }

        if (pause.Duration == TimeSpan.Zero)
        {
            peer.Flow.Resume();
            return PauseOutcome.Resumed;
        }

        peer.Flow.Pause(state.Now + pause.Duration);
        if (peer.State == PeerState.InstallingSnapshot)
        {
            sender.StopInstalling(peer);
            peer.BecomeProbing(peer.Match.Next, leadership.NextToken);
        }

        return PauseOutcome.Paused;
    }

    /// <summary>
    /// Handles a failed journal read for a peer. The read is repeated with the next heartbeat. After several failures the peer gets the
    /// snapshot instead, if that covers its next entry; otherwise the storage counts as unreadable.
    /// </summary>
    private void OnReadFailed(PeerProgress peer)
    {
        peer.Flow.FailedReads++;
        if (peer.Flow.FailedReads < MaxFailedReads)
        {
            peer.Flow.HoldReads(state.Now);
        }
        else if (state.Snapshot is { } snapshot && snapshot.Last.Index >= peer.Next)
        {
            peer.Flow.FailedReads = 0;
            sender.BeginInstalling(peer);
        }
        else
        {
            OnUnreadable(peer);
        }
    }

    /// <summary>
    /// Handles a peer that the leader can serve neither from its journal nor from its snapshot. It backs off, and asks for a new snapshot
    /// to repair that. From the second time on it marks itself as impaired, so that another voter takes over.
    /// </summary>
    private void OnUnreadable(PeerProgress peer)
    {
#if RAFT_MUTANTS
        if (Mutants.Active == Mutant.UnreadableStorageIsOnlyRetried)
        {
            peer.Flow.HoldReads(state.Now);
            return;
        }

#endif
        int times = peer.Flow.TimesUnreadable++;
        peer.Flow.HoldReads(state.Now + StorageRetry.Wait(state.Options.ElectionTimeoutMax, times));
        if (times > 0)
        {
            // The impairment outlasts the longest backoff, so it holds while reads fail, and keeps leadership from returning at once.
            state.Impair(StorageRetry.Incident(state.Options.ElectionTimeoutMax));
        }

        state.Emit(new Effect.SnapshotNeeded(peer.Id));
    }
}
