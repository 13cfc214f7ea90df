namespace RaftActors.Protocol;

/// <summary>Feeds peers from the leader's journal and snapshot, and holds them while those are unreadable or an operator says so.</summary>
internal sealed class StorageFeed(RaftState state, AppendSender sender)
{
    /// <summary>So many reads in a row may fail before a peer gets the snapshot instead.</summary>
    private const int MaxFailedReads = 3;

    /// <summary>Entries for a peer have come from the journal; none when they could not be read.</summary>
    public void OnEntriesRead(NodeId id, LogIndex first, IReadOnlyList<EntryBatch> batches)
    {
        if (state.Leadership is not { } leadership)
        {
            return;
        }

        // Those that had to wait come first, or one that asks again at once would keep them out.
        for (int turns = state.Reads.Waiting; turns > 0 && state.Reads.TryTakeWaiting(out NodeId waiting); turns--)
        {
            if (leadership.Find(waiting) is { } other)
            {
                sender.SendAppends(leadership, other);
            }
        }

        if (leadership.Find(id) is not { } peer)
        {
            return;
        }

        // Meanwhile it may have got them otherwise, or the log may begin later.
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

    /// <summary>An operator wants a peer to get nothing for a while.</summary>
    public void OnPause(RaftInput.PauseReplication pause)
    {
        state.Emit(new Effect.PauseAnswered(pause.Ticket, Pause(pause), state.Leader));
        if (state.Leadership is { } leadership && leadership.Find(pause.Peer) is { } peer)
        {
            sender.SendAppends(leadership, peer);
        }
    }

    /// <summary>A peer did not get its snapshot.</summary>
    public void OnSnapshotNotSent(RaftInput.SnapshotSendFailed failed)
    {
        if (failed.IsUnreadable && state.Leadership?.Find(failed.Peer) is { } peer)
        {
            OnUnreadable(peer);
        }
    }

    /// <summary>A new snapshot may be what a peer has waited for.</summary>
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

    /// <summary>Time to try again with peers that were held up.</summary>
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

    private void OnReadFailed(PeerProgress peer)
    {
        if (++peer.Flow.FailedReads < MaxFailedReads)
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

    /// <summary>The leader first tries to repair its storage. If the next attempt fails too, another voter should lead.</summary>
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
            // For longer than the longest wait: it lasts while reads fail, and keeps leadership from returning at once.
            state.Impair(StorageRetry.Incident(state.Options.ElectionTimeoutMax));
        }

        state.Emit(new Effect.SnapshotNeeded(peer.Id));
    }
}
