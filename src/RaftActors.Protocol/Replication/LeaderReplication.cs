using System.Buffers.Binary;
using System.Runtime.InteropServices;

namespace RaftActors.Protocol;

/// <summary>
/// The leader's side of log replication (Raft paper section 5.3): appends proposals, tracks what each peer has on disk, advances the commit
/// index, and checks that it still reaches a quorum.
/// </summary>
internal sealed class LeaderReplication
{
    private readonly RaftState _state;
    private readonly RoleTransitions _roles;

    /// <summary>Decides when entries are held back from a peer, so that they travel in fewer and larger appends.</summary>
    private readonly SendPolicy _policy;

    /// <summary>Decides which peers get a heartbeat, and when the next one is due.</summary>
    private readonly HeartbeatPolicy _heartbeats;

    /// <summary>Refuses proposals while the state machine or a healthy peer lags too far.</summary>
    private readonly Pacing _pacing;

    /// <summary>Delays commits until all healthy voters have the entries, if that option is set.</summary>
    private readonly FullConsensus _fullConsensus;

    /// <summary>
    /// Creates the leader's side of replication with its helpers, once for the member. What belongs to one term is in <c>Leadership</c>.
    /// </summary>
    public LeaderReplication(RaftState state, RoleTransitions roles)
    {
        _state = state;
        _roles = roles;
        _policy = new SendPolicy(state);
        _pacing = new Pacing(state);
        _fullConsensus = new FullConsensus(state);
        Sender = new AppendSender(state, _policy);
        Feed = new StorageFeed(state, Sender);
        _heartbeats = new HeartbeatPolicy(state, Sender);
        Quiescence = new LeaderQuiescence(state, Sender);
    }

    /// <summary>Sends this leader's appends, heartbeats and commit notices.</summary>
    public AppendSender Sender { get; }

    /// <summary>Serves peers whose entries have to be read from the journal, and pauses or resumes their replication.</summary>
    public StorageFeed Feed { get; }

    /// <summary>Stops the heartbeats of an idle stream, and resumes them when there is activity.</summary>
    public LeaderQuiescence Quiescence { get; }

    /// <summary>
    /// Makes a candidate that has won the leader. It appends and replicates a no-op of the new term, whose commit also commits the entries
    /// of earlier terms (Raft paper sections 5.4.2 and 8). That append is the first heartbeat too. A log-only voter, which serves no
    /// clients, leads only to transfer leadership to a full voter.
    /// </summary>
    /// <param name="voteTime">How long the votes took. It sets how long the leader waits for its first acknowledgements.</param>
    public void BeginToLead(TimeSpan voteTime)
    {
        _roles.BecomeLeader();
        Leadership leadership = new(_state, noOp: _state.Log.Last.Index.Next);
        _state.Leadership = leadership;
        if (_state.IsLogOnlyVoter)
        {
            // A log-only member serves no clients. So it is transferring from the start, takes no proposals and holds no lease.
            leadership.Transfer = new PendingTransfer(0, NodeId.None, _state.Now, Leaves: true, IsCaretaker: true);
            leadership.Lease.End();
        }

        AppendNoOp(leadership);
        _state.Timers.Start(RaftTimer.Heartbeat, _state.Options.HeartbeatInterval);
        if (_state.Options.CheckQuorum)
        {
            StartFirstQuorumCheck(voteTime);
        }
    }

    /// <summary>
    /// Appends and replicates the no-op that begins this leader's term. In a new stream it carries the stream's random identity. After a
    /// restore or forced recovery its index skips ahead, so that no index of the lost history is used again.
    /// </summary>
    private void AppendNoOp(Leadership leadership)
    {
        // With an empty log, no other identity can be in use: an entry that a former leader had committed would be in this log.
        bool isNewStream = !_state.Identity.IsGiven && _state.Log.Last == EntryId.Zero;
        ProposedEntry entry = new(EntryKind.NoOp, isNewStream ? NewIdentity() : default);
        LogIndex index = Epochs.FirstIndex(_state.Term, _state.Log.Last);
        _state.Persist(new EntriesAppended(EntryBatch.AfterGap(_state.Term, leadership.NoOp, index, entry)));
        Sender.SendAppends(leadership);
    }

    /// <summary>
    /// Schedules a new leader's first check that it reaches a quorum, after twice the time that its votes took, within bounds. The first
    /// acknowledgements take as long as the votes did. Under overload, a leader that gave up earlier would only cause another election.
    /// </summary>
    private void StartFirstQuorumCheck(TimeSpan voteTime)
    {
        TimeSpan least = _state.Options.ElectionTimeoutMin;
        TimeSpan most = _state.Options.ElectionTimeoutMax * 4;
        _state.Timers.Start(RaftTimer.StepDown, TimeSpan.FromTicks(Math.Clamp(voteTime.Ticks * 2, least.Ticks, most.Ticks)));
    }

    /// <summary>
    /// Appends and replicates a no-op that carries a new random identity, for an existing stream that was stored without one. The identity
    /// tells the stream from those of other clusters.
    /// </summary>
    public void AppendIdentity(Leadership leadership)
    {
        ProposedEntry entry = new(EntryKind.NoOp, NewIdentity());
        _state.Persist(new EntriesAppended(EntryBatch.Create(_state.Term, _state.Log.Last.Index.Next, [entry])));
        Sender.SendAppends(leadership);
        TryCommit();
    }

    /// <summary>
    /// Generates the random identity that tells this stream from those of other clusters, encoded as the data of a no-op entry.
    /// </summary>
    private byte[] NewIdentity()
    {
        // The seed is scrambled, because the plain one also generates the election timeouts.
        ulong random = new SeededRandom((_state.Options.RandomSeed * 0xD1342543DE82EF95) ^ _state.Self.Value).Next();
        byte[] data = new byte[sizeof(uint)];
        BinaryPrimitives.WriteUInt32LittleEndian(data, StreamIdentity.Draw(random).Value);
        return data;
    }

    /// <summary>
    /// Appends the proposed entries to the log as one batch, or refuses them. The leader's own write and the sends to its peers run in
    /// parallel (thesis section 10.2.1). The effects are, in order: the write, the sends, the acceptance.
    /// </summary>
    public void OnPropose(RaftInput.Propose proposal)
    {
        string? reason = null;
        ProposalRefusal? refusal = WhyRefuse(proposal);
        if (refusal is null && !IsNoOp(proposal))
        {
            refusal = _pacing.WhyTooFast(out reason);
        }

        if (refusal is not null)
        {
            _state.Emit(new Effect.ProposalRefused(proposal.Ticket, refusal.Value, _state.Leader, reason));
            return;
        }

        Leadership leadership = _state.Leadership!;
        EntryBatch batch = EntryBatch.Create(_state.Term, _state.Log.Last.Index.Next, AsSpan(proposal.Entries), _state.Options.BatchRoom);
        leadership.Proposals.Add(batch);
        leadership.Rate.Add();
        _state.Persist(new EntriesAppended(batch));
        Sender.SendAppends(leadership);
        _state.Emit(new Effect.ProposalAccepted(proposal.Ticket, new EntryId(batch.Term, batch.FirstIndex), batch.Count));
    }

    /// <summary>
    /// Appends and replicates a membership entry, after asserting that the change is safe. The membership is in force from this moment,
    /// before it is committed (thesis section 4.1), so its peers and quorums apply at once.
    /// </summary>
    public void AppendMembership(Leadership leadership, EntryKind kind, StreamMembership membership, bool beginsTenure = false)
    {
#if RAFT_MUTANTS
        if (Mutants.Active != Mutant.ChangeBeforeOwnCommit)
#endif
        Invariant.That(
            CommitIndexWithoutGroups() >= leadership.NoOp,
            "A leader changes the membership only when an entry of its own term is on the disks of a quorum.");
        Invariant.That(
            _state.Memberships.CurrentIndex <= CommitIndexWithoutGroups(),
            "A leader changes the membership only when the one in force is on the disks of a quorum.");
        Invariant.That(
            membership.IsJoint || _state.Membership.IsJoint || QuorumRule.MayFollow(_state.Membership, membership),
            "Quorums of two memberships that follow each other must meet.");
        membership = membership.Of(_state.Identity)
            .Following(_state.Membership, new EntryId(_state.Term, _state.Log.Last.Index.Next), _state.Incarnations, beginsTenure);
        ProposedEntry entry = new(kind, MembershipCodec.Encode(membership));
        _state.Persist(new EntriesAppended(EntryBatch.Create(_state.Term, _state.Log.Last.Index.Next, [entry])));
        leadership.UpdatePeers(_state);
        Sender.SendAppends(leadership);
        TryCommit();
    }

    /// <summary>
    /// Handles a peer's reply to an append or a heartbeat (Raft paper section 5.3). A newer term makes this member a follower, and a stale
    /// reply is ignored. An acknowledgement advances the peer's progress, and a rejection starts a probe further back.
    /// </summary>
    /// <returns>False if the reply is invalid, because it answers a message or acknowledges an entry that this leader never sent.</returns>
    public bool OnReply(NodeId from, AppendEntriesReply reply)
    {
        // A removed member must not depose the leader with its term (thesis section 4.2.3).
        bool isMember = _state.Membership.Find(from) is not null;
        if (reply.Term > _state.Term && isMember)
        {
            _roles.BecomeFollower(reply.Term, NodeId.None, NodeId.None, $"member {from} has a newer term");
            return true;
        }

        if (reply.Term != _state.Term || _state.Leadership is not { } leadership)
        {
            return true;
        }

        if (leadership.Find(from) is not { } peer || reply.Token < peer.FirstToken)
        {
            return true;
        }

        bool isValid = reply.Token < leadership.NextToken && (!reply.Accepted || IsAcknowledgeable(reply.CurrentIndex));
        if (!isValid)
        {
            return false;
        }

        peer.OnReply(reply.Token, _state.Now);
        peer.MayQuiesce = reply.MayQuiesce;
        if (reply.Accepted)
        {
            OnAccepted(leadership, peer, reply);
        }
        else if (peer.State != PeerState.InstallingSnapshot && peer.IsCurrent(reply.Token))
        {
            OnRefused(leadership, peer, reply);
        }

        return true;
    }

    /// <summary>
    /// Handles a peer's report that it has everything up to the end of a snapshot, which counts as an acknowledgement. If the log was
    /// compacted beyond that snapshot meanwhile, the peer is probed again and gets the newer one.
    /// </summary>
    public void OnInstalled(Leadership leadership, PeerProgress peer, InstallSnapshotReply reply)
    {
        bool hasFinished = peer.State == PeerState.InstallingSnapshot && peer.Installing.Index <= reply.Snapshot;
        if (hasFinished && reply.Snapshot < _state.Log.Base.Index)
        {
            Sender.StopInstalling(peer);
            peer.BecomeProbing(LogIndex.Max(peer.Match, reply.Snapshot).Next, leadership.NextToken);
        }

        OnAcknowledged(leadership, peer, reply.Token, reply.Snapshot);
    }

    /// <summary>
    /// Handles the leader's heartbeat timer. It sends the heartbeats that keep followers from campaigning (Raft paper section 5.2), unless
    /// the stream is idle and can quiesce. It also does the periodic work: probes stalled peers again, updates rates, sends entries that
    /// were held back, and refuses reads that have waited too long. A stream that is quiesced already only sends heartbeats to its absent
    /// peers.
    /// </summary>
    public void OnHeartbeatDue()
    {
        Leadership leadership = _state.Leadership!;
        if (_state.Quiescence.IsOn)
        {
            Quiescence.AskAbsent(leadership);
            return;
        }

        ProbeStalledPeers(leadership);
        leadership.Applied.Add(leadership.NextToken, _state.AppliedIndex);
        leadership.DropRemovedPeers(_state);
        ReviewFullConsensus(leadership);
        leadership.Rate.Measure(_state.Now);
        _policy.ChooseDeferredPeers(leadership);
        Feed.ReleaseHeld(leadership);
        Sender.SendHeldBack(leadership);
        if (Quiescence.Quiesce(leadership))
        {
            return;
        }

        _heartbeats.Send(leadership);
        leadership.Reads.Expire(_state.Now - _state.Options.ElectionTimeoutMax, "no quorum has confirmed the leader in time");
        _heartbeats.StartTimer(leadership);
        ScheduleQuorumCheck(leadership);
    }

    /// <summary>
    /// Returns each peer to probing whose appends in flight have had no acknowledgement for an election timeout. Those appends, or their
    /// answers, are presumably lost.
    /// </summary>
    private void ProbeStalledPeers(Leadership leadership)
    {
        foreach (PeerProgress peer in leadership.Peers)
        {
            if (peer.IsStalled(_state.Now, _state.Options.ElectionTimeoutMin))
            {
                peer.BecomeProbing(peer.Match.Next, leadership.NextToken);
            }
        }
    }

    /// <summary>
    /// Steps down if no quorum was heard for an election timeout, and otherwise schedules the next check (check-quorum, thesis section
    /// 6.2). Such a leader may have been replaced already, and would keep its clients waiting in vain.
    /// </summary>
    public void OnQuorumCheckDue()
    {
        if (QuorumHeardAt() + _state.Options.ElectionTimeoutMin <= _state.Now)
        {
            _roles.BecomeFollower(_state.Term, NodeId.None, NodeId.None, "no contact with a quorum for an election timeout");
            return;
        }

        ScheduleQuorumCheck(_state.Leadership!);
    }

    /// <summary>
    /// Starts the timer for the next check that this leader reaches a quorum, unless it runs already or check-quorum is off. No timer is
    /// needed while the stream is quiesced (idle), or node heartbeats (one for all streams of a node) show a live quorum, because the
    /// runtime then reports a follower that falls silent.
    /// </summary>
    private void ScheduleQuorumCheck(Leadership leadership)
    {
        if (!_state.Options.CheckQuorum || _state.Quiescence.IsOn || _state.Timers.IsRunning(RaftTimer.StepDown))
        {
            return;
        }

        TimeSpan heardAt = QuorumHeardAt();
        if (!leadership.ReliesOnNodeHeartbeats || !NodeHeartbeats.IsFresh(_state, heardAt))
        {
            TimeSpan rest = heardAt + _state.Options.ElectionTimeoutMin - _state.Now;
            _state.Timers.Start(RaftTimer.StepDown, TimeSpan.FromTicks(Math.Max(1, rest.Ticks)));
        }
    }

    /// <summary>
    /// Returns to the leader's own frequent heartbeats at once if node heartbeats (one for all streams of a node) are no longer enough, for
    /// example because a transfer has begun. Called at the end of every step of a leader.
    /// </summary>
    public void ReviewHeartbeats(Leadership leadership)
    {
        if (leadership.ReliesOnNodeHeartbeats && !_state.Quiescence.IsOn && !_heartbeats.MayRelyOnNodeHeartbeats(leadership))
        {
            // Lag is measured in heartbeats, and the last ones are too far apart to judge a successor by.
            leadership.Applied.Restart(leadership.NextToken, _state.AppliedIndex);
            SendHeartbeatsNow(leadership);
        }
    }

    /// <summary>
    /// Handles the report that a peer's node heartbeats (one for all streams of a node) have stopped. The leader wakes a quiesced stream,
    /// or sends its own heartbeats now if it has relied on those of the node. The peer may still be there, and must hear the leader before
    /// it campaigns.
    /// </summary>
    public void OnPeerSilent(Leadership leadership, NodeId peer)
    {
        bool hasReliedOnNodeHeartbeats = leadership.ReliesOnNodeHeartbeats && !_state.Quiescence.IsOn;
        Quiescence.OnPeerSilent(leadership, peer);
        if (hasReliedOnNodeHeartbeats)
        {
            SendHeartbeatsNow(leadership);
        }
    }

    /// <summary>Sends heartbeats without waiting for their timer, and schedules the next ones and the quorum check.</summary>
    private void SendHeartbeatsNow(Leadership leadership)
    {
        _heartbeats.Send(leadership);
        _heartbeats.StartTimer(leadership);
        ScheduleQuorumCheck(leadership);
    }

    /// <summary>
    /// Returns the latest time since which a quorum has been heard, counting the leader itself as heard now. Any new leader would need a
    /// vote from that quorum.
    /// </summary>
    public TimeSpan QuorumHeardAt() =>
        TimeSpan.FromTicks(JointQuorum.HighestReached(_state.Membership, QuorumKind.Read, _state, static (state, id) =>
            id == state.Self ? state.Now.Ticks : state.Leadership!.Find(id)?.LastHeard.Ticks ?? 0));

    /// <summary>
    /// Handles a lost connection to a peer: whatever was in flight to it is lost, so it returns to probing. The probe leaves with the next
    /// heartbeat, because the peer may be down. With full consensus, commits no longer wait for the peer.
    /// </summary>
    public void OnPeerUnreachable(NodeId id)
    {
        if (_state.Leadership is { } leadership && leadership.Find(id) is { } peer)
        {
            // A probing peer keeps its next index. A new leader knows no match index yet, and going back to it would send a snapshot.
            LogIndex next = peer.State == PeerState.Probing ? peer.Next : peer.Match.Next;
            Sender.StopInstalling(peer);
            peer.BecomeProbing(next, leadership.NextToken);
            peer.PauseProbes();
            peer.Flow.IsWaitedFor = false;
            TryCommit();
        }
    }

    /// <summary>
    /// Advances a leader's commit index to what a quorum has on disk (Raft paper sections 5.3 and 5.4.2), and notifies idle peers. The
    /// leader's own log counts only as far as it is durable. With full consensus, the commit also waits for all healthy voters.
    /// </summary>
    public void TryCommit()
    {
        if (_state.Leadership is not { } leadership || _state.CommitIndex == _state.Log.Last.Index)
        {
            return;
        }

        LogIndex committable = _fullConsensus.HeldByAllWaitedFor(leadership, QuorumDurableIndex(QuorumKind.Commit));
        LogIndex commit = CommitRule.Advance(_state.Log, _state.Term, _state.CommitIndex, committable);
        if (commit == _state.CommitIndex)
        {
            return;
        }

        _state.AdvanceCommit(commit);
        leadership.Proposals.Committed(commit);
        foreach (PeerProgress peer in leadership.Peers)
        {
            Sender.SendCommitNotice(leadership, peer);
        }
    }

    /// <summary>
    /// Sends idle peers the commit notices that were delayed until the leader had applied the entries, unless appends have carried the
    /// commit index meanwhile. An urgent request does not wait for the apply, and also sends the entries that were held back to make larger
    /// appends. Does nothing unless this member leads.
    /// </summary>
    public void TellCommits(RaftInput.TellCommits tell)
    {
        if (_state.Leadership is not { } leadership)
        {
            return;
        }

        leadership.CommitLimit ??= tell.Limit;
        leadership.CommitNoticeLimit = LogIndex.Max(leadership.CommitNoticeLimit, tell.IsUrgent ? _state.CommitIndex : _state.AppliedIndex);
        foreach (PeerProgress peer in leadership.Peers)
        {
            if (tell.IsUrgent)
            {
                Sender.FlushDeferred(leadership, peer);
            }

            Sender.SendCommitNotice(leadership, peer);
        }
    }

    /// <summary>
    /// Returns the index that would be committed if commits did not require a voter from each group (such as a zone); at least the commit
    /// index. Membership changes go by it, so that the rule can be changed while a whole group is down.
    /// </summary>
    public LogIndex CommitIndexWithoutGroups() =>
        CommitRule.Advance(_state.Log, _state.Term, _state.CommitIndex, QuorumDurableIndex(QuorumKind.CommitWithoutGroups));

    /// <summary>
    /// Returns the highest token (message sequence number) that a quorum has answered. This member was still the leader when it sent that
    /// message, which confirms the reads that arrived before.
    /// </summary>
    public ulong ConfirmedToken(Leadership leadership) =>
        (ulong)JointQuorum.HighestReached(_state.Membership, QuorumKind.Read, (_state.Self, leadership), static (leader, id) =>
            id == leader.Self ? long.MaxValue : (long)(leader.leadership.Find(id)?.AnsweredToken ?? 0));

    /// <summary>
    /// Stops replicating to a peer that has lost its journal. It gets only heartbeats until it returns with its recorded disk, is healed
    /// (<c>DiskHealing</c>), or is removed and added again.
    /// </summary>
    public void StopReplicating(PeerProgress peer)
    {
        if (!peer.IsAnotherIncarnation)
        {
            Sender.StopInstalling(peer);
            peer.BecomeProbing(peer.Match.Next, _state.Leadership!.NextToken);
            peer.PauseProbes();
            peer.IsAnotherIncarnation = true;
        }
    }

    /// <summary>
    /// Handles changed options on a leader. Full consensus may have been switched on or off, so the leader resets which peers it waits for,
    /// and commits what it now can.
    /// </summary>
    public void OnTuned()
    {
        if (_state.Leadership is { } leadership)
        {
            _fullConsensus.Reset(leadership);
            TryCommit();
        }
    }

    /// <summary>
    /// True if a peer can have acknowledged this index: it is neither beyond the leader's log, nor among the indexes that a restore or
    /// forced recovery has skipped. A reply with any other index is invalid.
    /// </summary>
    private bool IsAcknowledgeable(LogIndex index) => index <= _state.Log.Last.Index && _state.Log.Gaps.EntryUpTo(index) == index;

    /// <summary>With full consensus, updates at each heartbeat which voters a commit waits for, and commits what that allows.</summary>
    private void ReviewFullConsensus(Leadership leadership)
    {
        if (_state.Options.FullConsensus)
        {
            LogIndex possible = CommitRule.Advance(_state.Log, _state.Term, _state.CommitIndex, QuorumDurableIndex(QuorumKind.Commit));
            _fullConsensus.Review(leadership, possible);
            TryCommit();
            leadership.CommittedBefore = _state.CommitIndex;
        }
    }

    /// <summary>Returns the highest index that a quorum of the given kind has on disk.</summary>
    private LogIndex QuorumDurableIndex(QuorumKind kind) =>
        new(JointQuorum.HighestReached(_state.Membership, kind, _state, static (state, voter) => DurableIndexOf(state, voter).Value));

    /// <summary>Returns how far a voter counts towards a commit: the leader's own durable index, or a peer's match index.</summary>
    private static LogIndex DurableIndexOf(RaftState state, NodeId voter)
    {
#if RAFT_MUTANTS
        if (voter == state.Self && Mutants.Active == Mutant.LeaderCountsItselfBeforeItsDisk)
        {
            return state.Log.Last.Index;
        }

#endif
        if (voter == state.Self)
        {
            return state.Log.DurableIndex;
        }

        return state.Leadership!.Find(voter)?.Match ?? LogIndex.Zero;
    }

    /// <summary>
    /// True if the proposal is a single no-op. Such a proposal is exempt from back-pressure, because it may carry the decision to skip a
    /// failed command, which the blocked state machines are waiting for.
    /// </summary>
    private static bool IsNoOp(RaftInput.Propose proposal) => proposal.Entries is [{ Kind: EntryKind.NoOp }];

    /// <summary>
    /// Returns why a proposal is refused, or null if it is not: this member does not lead, is about to give up leadership or is draining
    /// for a membership change, is in another term than expected, or has too many uncommitted entries.
    /// </summary>
    private ProposalRefusal? WhyRefuse(RaftInput.Propose proposal)
    {
        if (_state.Leadership is not { } leadership)
        {
            return ProposalRefusal.NotLeader;
        }

        bool isTransferring = leadership.Transfer is { IsWaiting: false };
        bool isDrainingForChange = leadership.Change?.DrainingSince is not null;
        if (isTransferring || (isDrainingForChange && !IsNoOp(proposal)))
        {
            return ProposalRefusal.Transferring;
        }

        if (proposal.ExpectedTerm != Term.Zero && proposal.ExpectedTerm != _state.Term)
        {
            return ProposalRefusal.TermChanged;
        }

        long bytes = EntryBatch.HeaderSize;
        for (int i = 0; i < proposal.Entries.Count; i++)
        {
            ProposedEntry entry = proposal.Entries[i];
            if (MembershipCodec.IsMembership(entry.Kind))
            {
                throw new ArgumentException("Memberships are not proposed, they are changed.", nameof(proposal));
            }

            bytes += EntryBatch.EncodedSize(entry);
        }

        return leadership.Proposals.HasRoomFor(proposal.Entries.Count, bytes) ? null : ProposalRefusal.Overloaded;
    }

    /// <summary>
    /// Handles a successful reply: records the peer's applied index and health, and its acknowledgement. A peer that reports itself as busy
    /// (its backlog is full, or its disk exhausted) is dropping entries, so it returns to probing.
    /// </summary>
    private void OnAccepted(Leadership leadership, PeerProgress peer, AppendEntriesReply reply)
    {
        peer.Flow.OnAcknowledged(reply, _state.Now);
        if (reply.Busy)
        {
            peer.Flow.RequiredIndex = LogIndex.Max(leadership.NoOp, _state.Memberships.CurrentIndex);
        }

        if (reply.Busy && peer.State == PeerState.Replicating && peer.IsCurrent(reply.Token))
        {
            // The peer will drop the later appends in flight too.
            peer.BecomeProbing(peer.Match.Next, leadership.NextToken);
            peer.PauseProbes();
        }

        OnAcknowledged(leadership, peer, reply.Token, reply.CurrentIndex);
    }

    /// <summary>
    /// Records that a peer has the log up to <paramref name="current"/> on disk, and acts on it: ends a snapshot transfer that is no longer
    /// needed, tries to commit, and sends the peer more entries or the commit index.
    /// </summary>
    private void OnAcknowledged(Leadership leadership, PeerProgress peer, ulong token, LogIndex current)
    {
        LogIndex before = peer.Match;
        peer.OnAcknowledged(token, current, _state.Now);
        if (peer.State == PeerState.InstallingSnapshot && peer.Match >= _state.Log.Base.Index)
        {
            Sender.StopInstalling(peer);
            peer.EndInstalling();
        }

        if (peer.Match > before)
        {
            if (peer.Flow.TimesUnreadable > 0)
            {
                // The peer makes progress again, so this leader's storage is readable.
                peer.Flow.TimesUnreadable = 0;
                _state.Impair(TimeSpan.Zero);
            }

            TryCommit();
        }

        Sender.SendAppends(leadership, peer);
        Sender.SendCommitNotice(leadership, peer);
    }

    /// <summary>
    /// Handles a rejected append: the logs do not match where the leader assumed, so it probes further back (Raft paper section 5.3). It
    /// never goes back before the peer's match index. A peer that rejects what it has acknowledged may have lost data.
    /// </summary>
    private void OnRefused(Leadership leadership, PeerProgress peer, AppendEntriesReply reply)
    {
        LogIndex next = ConflictSearch.NextAfter(_state.Log, peer.Match, peer.Next, reply);
        bool isStuck = next >= peer.Next;
        peer.BecomeProbing(next, leadership.NextToken);
        if (isStuck)
        {
            OnAcknowledgedEntriesRefused(leadership, peer, reply);
            return;
        }

        Sender.SendAppends(leadership, peer);
    }

    /// <summary>
    /// Handles a peer that rejects entries which it has acknowledged. Once it is certain that its disk has lost them, the leader reports
    /// that, stops counting those acknowledgements, and replicates to the peer like to one whose log it does not know. Every append tells
    /// the peer the commit index, so it helps to elect no leader that lacks the committed entries meanwhile.
    /// </summary>
    private void OnAcknowledgedEntriesRefused(Leadership leadership, PeerProgress peer, AppendEntriesReply reply)
    {
        peer.PauseProbes();

        // An old copy of a disk has a shorter log, or one that still ends with entries which a later leader has replaced.
        bool showsLoss = reply.CurrentIndex < peer.Match || (peer.Match > LogIndex.Zero && reply.ConflictHint.Term > Term.Zero);

        // A removed peer may answer from an empty disk, which must not get the entries of its former tenure.
        if (!showsLoss || peer.IsLeaving)
        {
            return;
        }

        bool isCertain = peer.CountLossReport();
        if (isCertain)
        {
            _state.Emit(new Effect.AcknowledgementForgotten(peer.Id, peer.Match, reply.CurrentIndex));
            peer.ForgetAcknowledgements(leadership.NextToken);
            OnRefused(leadership, peer, reply);
        }
    }

    /// <summary>Returns the entries as a span for encoding, without a copy if they are in an array or a list.</summary>
    private static ReadOnlySpan<ProposedEntry> AsSpan(IReadOnlyList<ProposedEntry> entries) => entries switch
    {
        ProposedEntry[] array => array,
        List<ProposedEntry> list => CollectionsMarshal.AsSpan(list),
        _ => entries.ToArray(),
    };
}
