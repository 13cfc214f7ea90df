namespace RaftActors.Protocol;

/// <summary>Sends a leader's appends, heartbeats and commit notices, within each peer's window and the send policy.</summary>
internal sealed class AppendSender(RaftState state, SendPolicy policy)
{
    // The garbage collector treats arrays from 85,000 bytes as large, and frees them only in its full collections.
    private const int SmallAppendBytes = 80_000;

    public void SendAppends(Leadership leadership)
    {
        AppendEntries? latest = null;
        foreach (PeerProgress peer in leadership.Peers)
        {
            latest = SendAppends(leadership, peer, latest);
        }
    }

    /// <summary>Sends what the peer lacks, as far as its window allows (thesis section 10.2.1).</summary>
    /// <param name="leadership">This leader's.</param>
    /// <param name="peer">Whom to send to.</param>
    /// <param name="latest">What another peer has been sent at this moment.</param>
    /// <param name="isUrgent">Somebody waits for this peer, so nothing is coalesced.</param>
    /// <returns>What was sent last, or <paramref name="latest"/>.</returns>
    /// <remarks>
    /// Peers that lack the same entries get the very same message, token included, so the shell encodes it once. No peer gets it twice, so
    /// tokens rise for each of them, and an answer still proves that the peer has heard this leader since the token was taken.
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
            if (!peer.ProbeIsOut)
            {
                // Whether the logs meet there is asked first; then it is worth a read of the disk.
                peer.HoldProbes();
                bool isInMemory = peer.Next >= state.Log.FirstInMemory;
                SendAppend(leadership, peer, peer.Next.Previous, isInMemory ? state.Log.Read(peer.Next, state.Options.MaxAppendBytes) : []);
            }

            return latest;
        }

        while (peer.Next <= state.Log.Last.Index && peer.InFlight.HasRoom && !policy.WaitsForMore(leadership, peer, isUrgent))
        {
            if (peer.Next < state.Log.FirstInMemory)
            {
                state.Reads.Ask(peer.Id, peer.Next, state.Log.FirstInMemory.Previous, state.Options.MaxAppendBytes);
                return latest;
            }

            if (latest?.Previous.Index.Next == peer.Next)
            {
                SendNext(leadership, peer, latest);
            }
            else
            {
                bool isCatchingUp = state.Log.BytesBehind(peer.Next.Previous) > 4 * SmallAppendBytes;
                int bytes = Math.Min(state.Options.MaxAppendBytes, isCatchingUp ? int.MaxValue : SmallAppendBytes);
                latest = SendNext(leadership, peer, state.Log.Read(peer.Next, bytes));
            }
        }

        return latest;
    }

    /// <summary>What waited for an answer that has not come.</summary>
    public void SendLate(Leadership leadership)
    {
        foreach (PeerProgress peer in leadership.Peers)
        {
            if (peer.State == PeerState.Replicating)
            {
                SendAppends(leadership, peer);
            }
        }
    }

    /// <summary>
    /// An empty append to everybody (Raft paper section 5.2). To a replicating peer it names what that peer has acknowledged, not
    /// what is in flight: it is answered at once, whatever the peer's disk is doing, and may overtake appends.
    /// </summary>
    public void SendHeartbeats(Leadership leadership)
    {
        foreach (PeerProgress peer in leadership.Peers)
        {
            SendHeartbeat(leadership, peer);
        }
    }

    public void SendHeartbeat(Leadership leadership, PeerProgress peer)
    {
        if (peer.State == PeerState.Probing)
        {
            // Another incarnation rejects the last entry, and so tells whether its log is empty.
            peer.HoldProbes();
            SendAppend(leadership, peer, peer.IsAnotherIncarnation ? state.Log.Last.Index : peer.Next.Previous, []);
        }
        else
        {
            SendAppend(leadership, peer, peer.Match, []);
        }

        peer.RoundTrip.Asked(leadership.NextToken - 1, state.Now);
    }

    /// <summary>
    /// Lets an idle peer apply what is committed without waiting for the heartbeat. While appends are in flight to it, their
    /// answers come back here, and the appends behind them carry the commit index anyway: so at most one message for
    /// each answer, and none that would tell nothing new.
    /// </summary>
    public void TellCommit(Leadership leadership, PeerProgress peer)
    {
        LogIndex news = LogIndex.Min(state.CommitIndex, peer.Match);
        if (state.Options.CommitNoticesAfterApply && news > leadership.MayBeTold && state.IsApplyingTheLast)
        {
            return;
        }

        bool isIdle = peer.State == PeerState.Replicating && peer.InFlight.Count == 0 && peer.Next > state.Log.Last.Index;
        if (!isIdle || peer.CommitSent >= news)
        {
            return;
        }

        if (leadership.ReliesOnNodeHeartbeats && peer.AliveAt != TimeSpan.MinValue && peer.Match >= state.Log.Base.Index)
        {
            // The answer would leave before the follower has applied anything. A later heartbeat asks, and repeats a lost notice.
            Send(peer, new AppendEntries(state.Term, AppendEntries.NoAnswer, state.Log.IdAt(peer.Match), state.CommitIndex, []));
        }
        else
        {
            SendAppend(leadership, peer, peer.Match, []);
        }
    }

    /// <summary>Entries have been deferred long enough: every peer gets what it lacks. An overdue prompt peer is replaced.</summary>
    public void OnSparedDue()
    {
        Leadership leadership = state.Leadership!;
        if (!policy.IsQuorumPrompt(leadership))
        {
            policy.ReviewSpared(leadership);
        }

        foreach (PeerProgress peer in leadership.Peers)
        {
            SendKept(leadership, peer);
        }
    }

    /// <summary>
    /// Called at the end of every step of a leader, so that a peer that may no longer be spared gets its entries in the same step.
    /// </summary>
    public void ContinueSparing(Leadership leadership)
    {
        if (state.Timers.IsRunning(RaftTimer.Spared))
        {
            SendLate(leadership);
        }
    }

    /// <summary>A read waits at this peer until what is committed is applied there, and more will follow: it is not spared.</summary>
    public void OnReadAt(Leadership leadership, PeerProgress peer)
    {
        peer.Flow.ReadAt = state.Now;
        peer.Flow.IsSpared = false;
        SendKept(leadership, peer);
    }

    /// <summary>
    /// What the peer needs next is no longer in the log (Raft paper section 7). A silent peer has to answer a heartbeat first.
    /// </summary>
    public void BeginInstalling(PeerProgress peer)
    {
        if (peer.State == PeerState.Replicating || !peer.ProbeIsOut)
        {
            peer.BecomeInstalling(state.Snapshot!.Last);
            state.Emit(new Effect.SendSnapshot(peer.Id, state.Snapshot));
        }
    }

    /// <summary>A peer that was getting a snapshot has what it needs, or cannot get it now.</summary>
    public void StopInstalling(PeerProgress peer)
    {
        if (peer.State == PeerState.InstallingSnapshot)
        {
            state.Emit(new Effect.StopSendingSnapshot(peer.Id));
        }
    }

    public AppendEntries SendNext(Leadership leadership, PeerProgress peer, IReadOnlyList<EntryBatch> batches)
    {
        LogIndex previous = peer.Next.Previous;
        peer.Sent(batches[^1].LastIndex, BytesOf(batches), state.Now);
        return SendAppend(leadership, peer, previous, batches);
    }

    /// <summary>The same for what another peer has been sent.</summary>
    private void SendNext(Leadership leadership, PeerProgress peer, AppendEntries same)
    {
        // Counted, though it has the token that it had for the first.
        leadership.TakeToken();
        peer.Sent(same.LastIndex, BytesOf(same.Batches), state.Now);
        Send(peer, same);
    }

    public void Send(PeerProgress peer, AppendEntries message)
    {
        peer.SentCommit(LogIndex.Min(message.Commit, message.LastIndex));
        state.Send(peer.Id, message);
    }

    /// <summary>Somebody waits for this peer: it gets what was kept back from it.</summary>
    public void SendKept(Leadership leadership, PeerProgress peer)
    {
        if (state.Options.SpareAppendsBelow > 0 && peer.State == PeerState.Replicating)
        {
            peer.Flow.OwedUpTo = state.Log.Last.Index;
            SendAppends(leadership, peer, isUrgent: true);
        }
    }

    private AppendEntries SendAppend(Leadership leadership, PeerProgress peer, LogIndex previous, IReadOnlyList<EntryBatch> batches)
    {
        // A heartbeat to a peer that is far behind names no entry: it asks for nothing but an answer.
        EntryId before = previous < state.Log.Base.Index ? EntryId.Zero : state.Log.IdAt(previous);
        LogIndex limit = leadership.CommitLimit?.Invoke(batches.Count > 0 ? batches[^1].LastIndex : before.Index) ?? state.CommitIndex;
        if (state.CommitIndex < peer.Flow.NeededFor && peer.Match < peer.Flow.NeededFor)
        {
            // The backlog behind a hung command lasts until the skip, which may need a dead member removed first. A follower with a full
            // backlog takes entries only from a leader that names a lower commit index than its own.
            limit = LogIndex.Min(limit, peer.Flow.LastApplied);
        }

        AppendEntries message = new(state.Term, leadership.TakeToken(), before, LogIndex.Min(state.CommitIndex, limit), batches);
        Send(peer, message);
        return message;
    }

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
