namespace RaftActors.Protocol;

/// <summary>Sends a leader's appends, heartbeats and commit notices, within each peer's window and the <see cref="SendPolicy"/>.</summary>
internal sealed class AppendSender(RaftState state, SendPolicy policy)
{
    /// <summary>
    /// The size limit of an append to a peer that is nearly up to date. It keeps the message's array off the large object heap, which
    /// starts at 85,000 bytes and is freed only by full collections.
    /// </summary>
    private const int SmallAppendBytes = 80_000;

    /// <summary>
    /// Sends each peer the entries that it lacks. Peers that lack the same entries share one message, which is encoded once.
    /// </summary>
    public void SendAppends(Leadership leadership)
    {
        AppendEntries? latest = null;
        foreach (PeerProgress peer in leadership.Peers)
        {
            latest = SendAppends(leadership, peer, latest);
        }
    }

    /// <summary>
    /// Sends a peer the entries that it lacks, as far as its window allows (thesis section 10.2.1). A probing peer gets one probe instead,
    /// and a peer whose next entry is compacted gets the snapshot. Entries that are no longer in memory are requested from the journal
    /// first. Nothing is sent to a peer that is getting a snapshot, has lost its journal, is paused or busy, or for which a journal read
    /// has just failed.
    /// </summary>
    /// <param name="leadership">This leader's state.</param>
    /// <param name="peer">The peer to send to.</param>
    /// <param name="latest">The append that another peer has just been sent. It is reused if this peer needs the same entries.</param>
    /// <param name="isUrgent">True if somebody waits for this peer, so that entries are not held back for coalescing.</param>
    /// <returns>The last append that was built for this peer, or else <paramref name="latest"/>.</returns>
    /// <remarks>
    /// A reused message keeps its token (sequence number), so the runtime encodes it once. No peer gets it twice, so tokens still rise for
    /// each peer, and an answer still proves that the peer has heard this leader since the token was taken.
    /// </remarks>
    public AppendEntries? SendAppends(Leadership leadership, PeerProgress peer, AppendEntries? latest = null, bool isUrgent = false)
    {
        if (peer.State == PeerState.InstallingSnapshot || peer.IsAnotherIncarnation || peer.Flow.IsHeld)
        {
            return latest;
        }

        if (peer.Next <= state.Log.Base.Index)
        {
            BeginInstalling(peer);
            return latest;
        }

        if (peer.State == PeerState.Probing)
        {
            SendProbe(leadership, peer);
            return latest;
        }

        while (peer.Next <= state.Log.Last.Index && peer.InFlight.HasRoom && !policy.HoldsBack(leadership, peer, isUrgent))
        {
            if (peer.Next < state.Log.FirstInMemory)
            {
                state.Reads.Request(peer.Id, peer.Next, state.Log.FirstInMemory.Previous, state.Options.MaxAppendBytes);
                return latest;
            }

            if (latest?.Previous.Index.Next == peer.Next)
            {
                SendShared(leadership, peer, latest);
            }
            else
            {
                bool isCatchingUp = state.Log.BytesAfter(peer.Next.Previous) > 4 * SmallAppendBytes;
                int maxBytes = Math.Min(state.Options.MaxAppendBytes, isCatchingUp ? int.MaxValue : SmallAppendBytes);
                latest = SendNext(leadership, peer, state.Log.Read(peer.Next, maxBytes));
            }
        }

        return latest;
    }

    /// <summary>
    /// Sends a probing peer one append to find out whether the logs match before its next index, unless a probe is outstanding. The probe
    /// carries entries only if they are in memory: a read from disk is not worth it until the logs are known to match.
    /// </summary>
    private void SendProbe(Leadership leadership, PeerProgress peer)
    {
        if (peer.IsProbePaused)
        {
            return;
        }

        peer.PauseProbes();
        bool isInMemory = peer.Next >= state.Log.FirstInMemory;
        IReadOnlyList<EntryBatch> batches = isInMemory ? state.Log.Read(peer.Next, state.Options.MaxAppendBytes) : [];
        SendAppend(leadership, peer, peer.Next.Previous, batches);
    }

    /// <summary>
    /// Sends each replicating peer the entries that were held back for it, as far as the send policy now allows. For example, the answer
    /// that they were waiting for may be overdue.
    /// </summary>
    public void SendHeldBack(Leadership leadership)
    {
        foreach (PeerProgress peer in leadership.Peers)
        {
            if (peer.State == PeerState.Replicating)
            {
                SendAppends(leadership, peer);
            }
        }
    }

    /// <summary>Sends every peer a heartbeat, which is an append without entries (Raft paper section 5.2).</summary>
    public void SendHeartbeats(Leadership leadership)
    {
        foreach (PeerProgress peer in leadership.Peers)
        {
            SendHeartbeat(leadership, peer);
        }
    }

    /// <summary>
    /// Sends one peer an append without entries, and starts measuring its round trip. For a probing peer it repeats the probe. For any
    /// other it names the last acknowledged entry, not those in flight, so it is answered at once whatever the peer's disk is doing, and
    /// may overtake appends.
    /// </summary>
    public void SendHeartbeat(Leadership leadership, PeerProgress peer)
    {
        if (peer.State == PeerState.Probing)
        {
            // A peer that has lost its journal rejects the leader's last entry, and its rejection shows whether its log is empty.
            peer.PauseProbes();
            SendAppend(leadership, peer, peer.IsAnotherIncarnation ? state.Log.Last.Index : peer.Next.Previous, []);
        }
        else
        {
            SendAppend(leadership, peer, peer.Match, []);
        }

        peer.RoundTrip.Asked(leadership.NextToken - 1, state.Now);
    }

    /// <summary>
    /// Sends an idle peer the new commit index, so that it can apply without waiting for the next heartbeat. A peer with appends in flight
    /// gets no notice now: later appends carry the commit index, and each answer calls this method again. So there is at most one notice
    /// for each answer, and none without news. With <c>CommitNoticesAfterApply</c>, the notice also waits for the leader's own state
    /// machine.
    /// </summary>
    public void SendCommitNotice(Leadership leadership, PeerProgress peer)
    {
        LogIndex commit = LogIndex.Min(state.CommitIndex, peer.Match);
        bool waitsForOwnApply =
            state.Options.CommitNoticesAfterApply && commit > leadership.CommitNoticeLimit && state.HasDeliveredAllCommitted;
        if (waitsForOwnApply)
        {
            return;
        }

        bool isIdle = peer.State == PeerState.Replicating && peer.InFlight.Count == 0 && peer.Next > state.Log.Last.Index;
        if (!isIdle || peer.CommitSent >= commit)
        {
            return;
        }

        bool hasNodeHeartbeats = leadership.ReliesOnNodeHeartbeats && peer.AliveAt != TimeSpan.MinValue;
        if (hasNodeHeartbeats && peer.Match >= state.Log.Base.Index)
        {
            // An answer would leave before the follower has applied anything. A later heartbeat asks for one, and repeats a lost notice.
            Send(peer, new AppendEntries(state.Term, AppendEntries.NoAnswer, state.Log.IdAt(peer.Match), state.CommitIndex, []));
        }
        else
        {
            SendAppend(leadership, peer, peer.Match, []);
        }
    }

    /// <summary>
    /// Handles the timer for deferred batches, which are entries held back from peers that the quorum does not need: sends them now. If the
    /// peers that get entries at once no longer answer in time for a quorum, it first chooses again which peers are deferred.
    /// </summary>
    public void OnDeferralElapsed()
    {
        Leadership leadership = state.Leadership!;
        if (!policy.IsQuorumPrompt(leadership))
        {
            policy.ChooseDeferredPeers(leadership);
        }

        foreach (PeerProgress peer in leadership.Peers)
        {
            FlushDeferred(leadership, peer);
        }
    }

    /// <summary>
    /// Checks the deferred batches (entries held back from peers that the quorum does not need) again at the end of every step of a leader,
    /// so that a peer whose entries may no longer be deferred gets them in the same step.
    /// </summary>
    public void ContinueDeferring(Leadership leadership)
    {
        if (state.Timers.IsRunning(RaftTimer.Spared))
        {
            SendHeldBack(leadership);
        }
    }

    /// <summary>
    /// Stops deferring batches for a peer that has requested a read index, and sends it those held back. The read waits until that peer has
    /// applied the committed entries, and more reads are likely to follow.
    /// </summary>
    public void OnReadRequestFrom(Leadership leadership, PeerProgress peer)
    {
        peer.Flow.ReadAt = state.Now;
        peer.Flow.IsDeferred = false;
        FlushDeferred(leadership, peer);
    }

    /// <summary>
    /// Starts sending the snapshot to a peer that cannot be served from the log (Raft paper section 7). A peer with an unanswered probe may
    /// be down, so it has to answer a heartbeat first.
    /// </summary>
    public void BeginInstalling(PeerProgress peer)
    {
        if (peer.State == PeerState.Replicating || !peer.IsProbePaused)
        {
            peer.BecomeInstalling(state.Snapshot!.Last);
            state.Emit(new Effect.SendSnapshot(peer.Id, state.Snapshot));
        }
    }

    /// <summary>
    /// Tells the runtime to stop sending a snapshot to the peer, if it is getting one. The caller changes the peer's state.
    /// </summary>
    public void StopInstalling(PeerProgress peer)
    {
        if (peer.State == PeerState.InstallingSnapshot)
        {
            state.Emit(new Effect.StopSendingSnapshot(peer.Id));
        }
    }

    /// <summary>
    /// Sends a replicating peer batches that begin at its next index, records them as in flight, and returns the message.
    /// </summary>
    public AppendEntries SendNext(Leadership leadership, PeerProgress peer, IReadOnlyList<EntryBatch> batches)
    {
        LogIndex previous = peer.Next.Previous;
        peer.OnAppendSent(batches[^1].LastIndex, BytesOf(batches), state.Now);
        return SendAppend(leadership, peer, previous, batches);
    }

    /// <summary>Sends a replicating peer the very append that another peer has just been sent, and records it as in flight.</summary>
    private void SendShared(Leadership leadership, PeerProgress peer, AppendEntries same)
    {
        // A token is used up for each message sent, although this one keeps the token that it got for the first peer.
        leadership.TakeToken();
        peer.OnAppendSent(same.LastIndex, BytesOf(same.Batches), state.Now);
        Send(peer, same);
    }

    /// <summary>Sends an append as it is, and records which commit index the peer can learn from it.</summary>
    public void Send(PeerProgress peer, AppendEntries message)
    {
        peer.OnCommitSent(LogIndex.Min(message.Commit, message.LastIndex));
        state.Send(peer.Id, message);
    }

    /// <summary>
    /// Sends a replicating peer all entries that were deferred (held back because the quorum does not need that peer), as far as its window
    /// allows. Does nothing if deferred batches are disabled.
    /// </summary>
    public void FlushDeferred(Leadership leadership, PeerProgress peer)
    {
        if (state.Options.SpareAppendsBelow > 0 && peer.State == PeerState.Replicating)
        {
            peer.Flow.FlushUpTo = state.Log.Last.Index;
            SendAppends(leadership, peer, isUrgent: true);
        }
    }

    /// <summary>
    /// Builds an append with a new token (sequence number), sends it and returns it. The batches follow the entry at
    /// <paramref name="previous"/>, and are empty for a heartbeat.
    /// </summary>
    private AppendEntries SendAppend(Leadership leadership, PeerProgress peer, LogIndex previous, IReadOnlyList<EntryBatch> batches)
    {
        // If that entry is compacted, the heartbeat names none: it asks for nothing but an answer.
        EntryId previousId = previous < state.Log.Base.Index ? EntryId.Zero : state.Log.IdAt(previous);
        LogIndex last = batches.Count > 0 ? batches[^1].LastIndex : previousId.Index;
        LogIndex commit = CommitIndexFor(leadership, peer, last);
        AppendEntries message = new(state.Term, leadership.TakeToken(), previousId, commit, batches);
        Send(peer, message);
        return message;
    }

    /// <summary>
    /// Returns the commit index to announce in an append that ends at <paramref name="last"/>. It is the leader's own, but lower in two
    /// cases: the peer must not apply a failed command before it has the decision to skip it, or it has to accept an entry in spite of its
    /// full backlog.
    /// </summary>
    private LogIndex CommitIndexFor(Leadership leadership, PeerProgress peer, LogIndex last)
    {
        LogIndex limit = leadership.CommitLimit?.Invoke(last) ?? state.CommitIndex;
        if (state.CommitIndex < peer.Flow.RequiredIndex && peer.Match < peer.Flow.RequiredIndex)
        {
            // The backlog after a hung command lasts until the skip, which may need a dead member removed first. A follower with a full
            // backlog accepts entries only from a leader that names a lower commit index than its own.
            limit = LogIndex.Min(limit, peer.Flow.LastApplied);
        }

        return LogIndex.Min(state.CommitIndex, limit);
    }

    /// <summary>Returns the encoded size of the batches in bytes, which counts against the peer's window.</summary>
    private static long BytesOf(IReadOnlyList<EntryBatch> batches)
    {
        long bytes = 0;
        for (int i = 0; i < batches.Count; i++)
        {
            bytes += batches[i].Encoded.Length;
        }

        return bytes;
    }
}
