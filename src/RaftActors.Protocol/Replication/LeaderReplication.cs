using System.Buffers.Binary;
using System.Runtime.InteropServices;

namespace RaftActors.Protocol;

/// <summary>
/// A leader's side of log replication (Raft paper section 5.3): takes proposals in, counts what the peers have on disk, commits, and
/// watches that it still has a quorum.
/// </summary>
internal sealed class LeaderReplication
{
    private readonly RaftState _state;
    private readonly RoleTransitions _roles;
    private readonly SendPolicy _policy;
    private readonly HeartbeatPolicy _heartbeats;
    private readonly Pacing _pacing;
    private readonly FullConsensus _fullConsensus;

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

    public AppendSender Sender { get; }

    public StorageFeed Feed { get; }

    public LeaderQuiescence Quiescence { get; }

    /// <summary>
    /// The candidate has won: a no-op of the new term goes out at once, so that what earlier terms left gets committed
    /// (Raft paper sections 5.4.2 and 8). It serves as the first heartbeat too.
    /// </summary>
    /// <param name="voteTime">How long the votes took.</param>
    public void BeginToLead(TimeSpan voteTime)
    {
        _roles.BecomeLeader();
        LogIndex noOp = _state.Log.Last.Index.Next;
        Leadership leadership = new(_state, noOp);
        _state.Leadership = leadership;
        if (_state.IsLogOnlyVoter)
        {
            // From the first moment, so that nothing is taken in and no lease holds: it has no state to serve from.
            leadership.Transfer = new PendingTransfer(0, NodeId.None, _state.Now, Leaves: true, TakesCare: true);
            leadership.Lease.End();
        }

        // Nobody can have another identity for a stream that has not begun: what a former leader wrote was not committed, or it would be in this log.
        bool isFirst = _state.Options.Identifies && !_state.Identity.IsGiven && _state.Log.Last == EntryId.Zero;
        ProposedEntry entry = new(EntryKind.NoOp, isFirst ? NewIdentity() : default);
        LogIndex index = Epochs.FirstIndex(_state.Term, _state.Log.Last);
        _state.Persist(new EntriesAppended(EntryBatch.AfterGap(_state.Term, noOp, index, entry)));
        Sender.SendAppends(leadership);

        _state.Timers.Start(RaftTimer.Heartbeat, _state.Options.HeartbeatInterval);
        if (_state.Options.CheckQuorum)
        {
            // The first answers take as long as the votes did. Under overload, a leader that gave up before would only add an election.
            (TimeSpan least, TimeSpan most) = (_state.Options.ElectionTimeoutMin, _state.Options.ElectionTimeoutMax * 4);
            _state.Timers.Start(RaftTimer.StepDown, TimeSpan.FromTicks(Math.Clamp(voteTime.Ticks * 2, least.Ticks, most.Ticks)));
        }
    }

    /// <summary>A stream that was stored without an identity gets one, in an entry that says nothing else.</summary>
    public void AppendIdentity(Leadership leadership)
    {
        _state.Persist(new EntriesAppended(EntryBatch.Create(_state.Term, _state.Log.Last.Index.Next, [new ProposedEntry(EntryKind.NoOp, NewIdentity())])));
        Sender.SendAppends(leadership);
        TryCommit();
    }

    private byte[] NewIdentity()
    {
        // The seed alone begins the sequence of the election timeouts.
        ulong random = new SeededRandom((_state.Options.RandomSeed * 0xD1342543DE82EF95) ^ _state.Self.Value).Next();
        byte[] data = new byte[sizeof(uint)];
        BinaryPrimitives.WriteUInt32LittleEndian(data, StreamIdentity.Draw(random).Value);
        return data;
    }

    /// <summary>
    /// Clients' entries become one batch, written here and sent to the peers at the same time (thesis section 10.2.1). In order:
    /// the write, the sends, the acceptance.
    /// </summary>
    public void OnPropose(RaftInput.Propose proposal)
    {
        string? reason = null;
        if ((WhyRefuse(proposal) ?? (IsNoOp(proposal) ? null : _pacing.WhyTooFast(out reason))) is { } refusal)
        {
            _state.Emit(new Effect.ProposalRefused(proposal.Ticket, refusal, _state.Leader, reason));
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
    /// A membership goes into the log and is in force from this moment on (thesis section 4.1): the peers are those of the new one, and so are the quorums.
    /// </summary>
    public void AppendMembership(Leadership leadership, EntryKind kind, StreamMembership membership, bool beginsTenure = false)
    {
#if RAFT_MUTANTS
        if (Mutants.Active != Mutant.ChangeBeforeOwnCommit)
#endif
        Invariant.That(
            SafeWithoutGroups() >= leadership.NoOp,
            "A leader changes the membership only when an entry of its own term is on the disks of a quorum.");
        Invariant.That(
            _state.Memberships.CurrentIndex <= SafeWithoutGroups(),
            "A leader changes the membership only when the one in force is on the disks of a quorum.");
        Invariant.That(
            membership.IsJoint || _state.Membership.IsJoint || QuorumRule.MayFollow(_state.Membership, membership),
            "Quorums of two memberships that follow each other must meet.");
        membership = membership.Of(_state.Identity)
            .Following(_state.Membership, new EntryId(_state.Term, _state.Log.Last.Index.Next), _state.Incarnations, beginsTenure);
        ProposedEntry entry = new(kind, MembershipCodec.Encode(membership));
        _state.Persist(new EntriesAppended(EntryBatch.Create(_state.Term, _state.Log.Last.Index.Next, [entry])));
        leadership.Adopt(_state);
        Sender.SendAppends(leadership);
        TryCommit();
    }

    /// <summary>A peer has answered an append (Raft paper section 5.3).</summary>
    /// <returns>False when the answer is impossible.</returns>
    public bool OnReply(NodeId from, AppendEntriesReply reply)
    {
        // Who was removed has no say in who leads (thesis section 4.2.3).
        bool hasLeft = _state.Membership.Find(from) is null;
        if (reply.Term > _state.Term && !hasLeft)
        {
            _roles.BecomeFollower(reply.Term, NodeId.None, NodeId.None, $"member {from} has a newer term");
            return true;
        }

        bool isToThisLeader = reply.Term == _state.Term && _state.Leadership?.Find(from)?.FirstToken <= reply.Token;
        if (!isToThisLeader)
        {
            return true;
        }

        Leadership leadership = _state.Leadership!;
        PeerProgress peer = leadership.Find(from)!;

        bool isPossible = reply.Token < leadership.NextToken && (!reply.Accepted || MayBeHeld(reply.CurrentIndex));
        if (!isPossible)
        {
            return false;
        }

        peer.Heard(reply.Token, _state.Now);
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

    /// <summary>A peer has everything up to the end of a snapshot. The log may have moved on meanwhile; then it gets the next one.</summary>
    public void OnInstalled(Leadership leadership, PeerProgress peer, InstallSnapshotReply reply)
    {
        if (peer.State == PeerState.InstallingSnapshot && peer.Installing.Index <= reply.Snapshot && reply.Snapshot < _state.Log.Base.Index)
        {
            Sender.StopInstalling(peer);
            peer.BecomeProbing(LogIndex.Max(peer.Match, reply.Snapshot).Next, leadership.NextToken);
        }

        Acknowledged(leadership, peer, reply.Token, reply.Snapshot);
    }

    /// <summary>
    /// Time to speak, so that nobody starts an election (Raft paper section 5.2); also the time at which a lost probe is
    /// repeated and lost appends are noticed.
    /// </summary>
    public void OnHeartbeatDue()
    {
        Leadership leadership = _state.Leadership!;
        if (_state.Quiescence.IsOn)
        {
            Quiescence.AskAbsent(leadership);
            return;
        }

        foreach (PeerProgress peer in leadership.Peers)
        {
            if (peer.IsStalled(_state.Now, _state.Options.ElectionTimeoutMin))
            {
                peer.BecomeProbing(peer.Match.Next, leadership.NextToken);
            }
        }

        leadership.Applied.Add(leadership.NextToken, _state.AppliedIndex);
        leadership.ForgetLeft(_state);
        ReviewConsensus(leadership);
        leadership.Rate.Measure(_state.Now);
        _policy.ReviewSpared(leadership);
        Feed.ReleaseHeld(leadership);
        Sender.SendLate(leadership);
        if (Quiescence.Quiesce(leadership))
        {
            return;
        }

        _heartbeats.Send(leadership);
        leadership.Reads.Expire(_state.Now - _state.Options.ElectionTimeoutMax, "no quorum has confirmed the leader in time");
        _heartbeats.StartTimer(leadership);
        WatchQuorum(leadership);
    }

    /// <summary>
    /// A leader that has not heard a quorum for an election timeout may have been replaced already, and keeps its clients
    /// waiting in vain: it steps down (thesis section 6.2).
    /// </summary>
    public void OnQuorumCheckDue()
    {
        if (QuorumHeardAt() + _state.Options.ElectionTimeoutMin <= _state.Now)
        {
            _roles.BecomeFollower(_state.Term, NodeId.None, NodeId.None, "no contact with a quorum for an election timeout");
            return;
        }

        WatchQuorum(_state.Leadership!);
    }

    /// <summary>Sets the timer for the next check. None is needed while a silent follower will be reported, and a quorum is heard.</summary>
    private void WatchQuorum(Leadership leadership)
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

    /// <summary>At the end of every step of a leader: whatever needs prompt heartbeats does not wait for the long interval.</summary>
    public void ReviewHeartbeats(Leadership leadership)
    {
        if (leadership.ReliesOnNodeHeartbeats && !_state.Quiescence.IsOn && !_heartbeats.MayRely(leadership))
        {
            // Lag is measured in heartbeats, and the last ones are too far apart to judge a successor by.
            leadership.Applied.Restart(leadership.NextToken, _state.AppliedIndex);
            SendHeartbeatsNow(leadership);
        }
    }

    /// <summary>The node heartbeats of a peer have stopped. It may still be there, and must not wait for the long interval.</summary>
    public void OnPeerSilent(Leadership leadership, NodeId peer)
    {
        bool isWaiting = leadership.ReliesOnNodeHeartbeats && !_state.Quiescence.IsOn;
        Quiescence.OnPeerSilent(leadership, peer);
        if (isWaiting)
        {
            SendHeartbeatsNow(leadership);
        }
    }

    private void SendHeartbeatsNow(Leadership leadership)
    {
        _heartbeats.Send(leadership);
        _heartbeats.StartTimer(leadership);
        WatchQuorum(leadership);
    }

    /// <summary>When a quorum was heard last: one that every new leader would need a vote of.</summary>
    public TimeSpan QuorumHeardAt() =>
        TimeSpan.FromTicks(JointQuorum.HighestReached(_state.Membership, QuorumKind.Read, _state, static (state, id) =>
            id == state.Self ? state.Now.Ticks : state.Leadership!.Find(id)?.LastHeard.Ticks ?? 0));

    /// <summary>What was in flight to a peer is lost. It is probed with the next heartbeat, not at once: it may be gone.</summary>
    public void OnPeerUnreachable(NodeId id)
    {
        if (_state.Leadership is { } leadership && leadership.Find(id) is { } peer)
        {
            // A probe stays where it is. A new leader knows no match yet, and would take the peer for one that needs a snapshot.
            LogIndex next = peer.State == PeerState.Probing ? peer.Next : peer.Match.Next;
            Sender.StopInstalling(peer);
            peer.BecomeProbing(next, leadership.NextToken);
            peer.HoldProbes();
            peer.Flow.IsWaitedFor = false;
            TryCommit();
        }
    }

    /// <summary>Commits what a quorum has on disk (Raft paper sections 5.3 and 5.4.2). A leader's own log counts as far as it is on its disk.</summary>
    public void TryCommit()
    {
        if (_state.Leadership is not { } leadership || _state.CommitIndex == _state.Log.Last.Index)
        {
            return;
        }

        LogIndex held = _fullConsensus.HeldByAllWaitedFor(leadership, HighestOnDisks(QuorumKind.Commit));
        LogIndex commit = CommitRule.Advance(_state.Log, _state.Term, _state.CommitIndex, held);
        if (commit == _state.CommitIndex)
        {
            return;
        }

        _state.AdvanceCommit(commit);
        leadership.Proposals.Committed(commit);
        foreach (PeerProgress peer in leadership.Peers)
        {
            Sender.TellCommit(leadership, peer);
        }
    }

    /// <summary>What is applied is told to idle peers, unless entries that are under way to them have told it already.</summary>
    public void TellCommits(RaftInput.TellCommits tell)
    {
        if (_state.Leadership is not { } leadership)
        {
            return;
        }

        leadership.CommitLimit ??= tell.Limit;
        leadership.MayBeTold = LogIndex.Max(leadership.MayBeTold, tell.IsUrgent ? _state.CommitIndex : _state.AppliedIndex);
        foreach (PeerProgress peer in leadership.Peers)
        {
            if (tell.IsUrgent)
            {
                Sender.SendKept(leadership, peer);
            }

            Sender.TellCommit(leadership, peer);
        }
    }

    /// <summary>
    /// Up to where the log would be committed if no group were required; not below what is committed.
    /// </summary>
    public LogIndex SafeWithoutGroups() => CommitRule.Advance(_state.Log, _state.Term, _state.CommitIndex, HighestOnDisks(QuorumKind.CommitWithoutGroups));

    /// <summary>The highest token that a quorum has answered: whatever was sent with lower tokens found this leader still leading.</summary>
    public ulong ConfirmedToken(Leadership leadership) =>
        (ulong)JointQuorum.HighestReached(_state.Membership, QuorumKind.Read, (_state.Self, leadership), static (leader, id) =>
            id == leader.Self ? long.MaxValue : (long)(leader.leadership.Find(id)?.AnsweredToken ?? 0));

    /// <summary>A peer has lost its journal: it gets heartbeats and nothing else, until it is removed and added again.</summary>
    public void StopFeeding(PeerProgress peer)
    {
        if (!peer.IsAnotherIncarnation)
        {
            Sender.StopInstalling(peer);
            peer.BecomeProbing(peer.Match.Next, _state.Leadership!.NextToken);
            peer.HoldProbes();
            peer.IsAnotherIncarnation = true;
        }
    }

    /// <summary>Options have changed that may change at any time.</summary>
    public void OnTuned()
    {
        if (_state.Leadership is { } leadership)
        {
            _fullConsensus.Reset(leadership);
            TryCommit();
        }
    }

    private bool MayBeHeld(LogIndex index) => index <= _state.Log.Last.Index && _state.Log.Gaps.EntryUpTo(index) == index;

    private void ReviewConsensus(Leadership leadership)
    {
        if (_state.Options.FullConsensus)
        {
            LogIndex possible = CommitRule.Advance(_state.Log, _state.Term, _state.CommitIndex, HighestOnDisks(QuorumKind.Commit));
            _fullConsensus.Review(leadership, possible);
            TryCommit();
            leadership.CommittedBefore = _state.CommitIndex;
        }
    }

    private LogIndex HighestOnDisks(QuorumKind kind) =>
        new(JointQuorum.HighestReached(_state.Membership, kind, _state, static (state, id) =>
#if RAFT_MUTANTS
            id == state.Self && Mutants.Active == Mutant.LeaderCountsItselfBeforeItsDisk ? state.Log.Last.Index.Value :
#endif
            id == state.Self ? state.Log.DurableIndex.Value : state.Leadership!.Find(id) is { HasForgotten: false } peer ? peer.Match.Value : 0));

    // It may carry the decision that the state machines are waiting for.
    private static bool IsNoOp(RaftInput.Propose proposal) => proposal.Entries is [{ Kind: EntryKind.NoOp }];

    private ProposalRefusal? WhyRefuse(RaftInput.Propose proposal)
    {
        if (_state.Leadership is not { } leadership)
        {
            return ProposalRefusal.NotLeader;
        }

        if (leadership.Transfer is { IsWaiting: false } || (leadership.Change?.DrainingSince is not null && !IsNoOp(proposal)))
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

    private void OnAccepted(Leadership leadership, PeerProgress peer, AppendEntriesReply reply)
    {
        peer.Flow.Heard(reply, _state.Now);
        if (reply.Busy)
        {
            peer.Flow.NeededFor = LogIndex.Max(leadership.NoOp, _state.Memberships.CurrentIndex);
        }

        if (reply.Busy && peer.State == PeerState.Replicating && peer.IsCurrent(reply.Token))
        {
            // What is under way behind this is not taken either.
            peer.BecomeProbing(peer.Match.Next, leadership.NextToken);
            peer.HoldProbes();
        }

        Acknowledged(leadership, peer, reply.Token, reply.CurrentIndex);
    }

    private void Acknowledged(Leadership leadership, PeerProgress peer, ulong token, LogIndex current)
    {
        LogIndex before = peer.Match;
        peer.Acknowledged(token, current, _state.Now);
        if (peer.State == PeerState.InstallingSnapshot && peer.Match >= _state.Log.Base.Index)
        {
            Sender.StopInstalling(peer);
            peer.EndInstalling();
        }

        if (peer.Match > before)
        {
            if (peer.Flow.TimesUnreadable > 0)
            {
                peer.Flow.TimesUnreadable = 0;
                _state.Impair(TimeSpan.Zero);
            }

            TryCommit();
        }

        Sender.SendAppends(leadership, peer);
        Sender.TellCommit(leadership, peer);
    }

    /// <summary>The logs do not meet where the leader thought: go back and try again (Raft paper section 5.3).</summary>
    private void OnRefused(Leadership leadership, PeerProgress peer, AppendEntriesReply reply)
    {
        LogIndex next = ConflictSearch.NextAfter(_state.Log, peer.Match, peer.Next, reply);
        bool isStuck = next >= peer.Next;
        peer.BecomeProbing(next, leadership.NextToken);
        if (isStuck)
        {
            // It refuses what it has acknowledged: its disk has lost data. Feeding it again would hide that it may also have lost
            // a vote, so it stays where it is, asked again with each heartbeat.
            peer.HoldProbes();
            if (reply.CurrentIndex < peer.Match && peer.Denies())
            {
                _state.Emit(new Effect.AcknowledgementForgotten(peer.Id, peer.Match, reply.CurrentIndex));
            }

            return;
        }

        Sender.SendAppends(leadership, peer);
    }

    private static ReadOnlySpan<ProposedEntry> AsSpan(IReadOnlyList<ProposedEntry> entries) => entries switch
    {
        ProposedEntry[] array => array,
        List<ProposedEntry> list => CollectionsMarshal.AsSpan(list),
        _ => entries.ToArray(),
    };
}
