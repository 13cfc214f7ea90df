namespace RaftActors.Protocol;

// Messages from other members.
internal sealed partial class RaftCore
{
    /// <summary>
    /// Validates a message from a peer, and passes it to <see cref="Handle"/> if the sender shares this member's history: the same first
    /// membership, the same stream identity and the same forced recoveries. The sender must also still have the journal that it is known
    /// by. These checks may hold a message back and deliver it later. An invalid message is dropped and counted, and all are ignored while
    /// the member is starting or after it has stopped for good.
    /// </summary>
    private void Receive(RaftInput.Received received)
    {
        (NodeId from, PeerMessage message) = received;
        if (_starting || HasEnded)
        {
            return;
        }

        string? whyInvalid = _started
            ? MessageRules.WhyImpossible(_state.Membership, _state.Term, _state.Self, from, message)
            : "the node has not started";
        if (whyInvalid is not null)
        {
            Drop(from, whyInvalid);
            return;
        }

        if (_founding.Admits(received)
            && _guard.Admits(received)
            && _recovery.Admits(from, received.Generation, message)
            && _introductions.Admits(received))
        {
            Handle(received);
        }
    }

    /// <summary>
    /// Passes a validated message from a peer to the component that handles its type, after waking a quiesced leader if the message counts
    /// as activity. A message that its handler finds invalid is counted as dropped.
    /// </summary>
    private void Handle(RaftInput.Received received)
    {
        (NodeId from, PeerMessage message) = received;
        if (_state.Leadership is { } listening && _liveness.IsActivity(from, message))
        {
            _leader.Quiescence.OnActivity(listening);
        }

        switch (message)
        {
            case Introduction introduction:
                _introductions.OnIntroduction(received, introduction);
                break;

            case AppendEntries append:
                OnAppendEntries(from, append);
                break;

            case AppendEntriesReply reply:
                OnAppendEntriesReply(from, reply);
                break;

            case TimeoutNow request:
                if (!_election.OnTimeoutNow(from, request))
                {
                    Drop(from, "only the leader transfers leadership");
                }

                break;

            case InstallSnapshot install:
                if (!_snapshots.OnInstall(from, install))
                {
                    Drop(from, $"member {_state.Leader} leads term {install.Term} already");
                }

                break;

            case InstallSnapshotReply reply:
                if (!_snapshots.OnReply(from, reply))
                {
                    Drop(from, "an answer to a snapshot that was never sent");
                }

                break;

            case RequestVote request:
                _election.OnRequestVote(from, request);
                break;

            case RequestVoteReply reply:
                _election.OnReply(from, reply);
                break;

            case ReadIndexRequest request:
                OnReadRequest(from, request);
                break;

            case ReadIndexReply reply:
                if (!_roles.FollowNewerTerm(from, reply.Term))
                {
                    _forwardedReads.OnReply(from, reply);
                }

                break;
        }
    }

    /// <summary>
    /// Passes an append to the follower's logic. An append that contradicts a committed entry stops this member instead, and one from a
    /// second leader of the same term is dropped.
    /// </summary>
    private void OnAppendEntries(NodeId from, AppendEntries append)
    {
        if (!_committed.Admit(from, append))
        {
            return;
        }

        if (!_follower.OnAppendEntries(from, append))
        {
            Drop(from, $"member {_state.Leader} leads term {append.Term} already");
        }
    }

    /// <summary>
    /// Passes a follower's reply to the leader's logic, and then to a pending leadership transfer, whose target may have caught up. A reply
    /// to something that was never sent is dropped.
    /// </summary>
    private void OnAppendEntriesReply(NodeId from, AppendEntriesReply reply)
    {
        if (!_leader.OnReply(from, reply))
        {
            Drop(from, "an answer to something that was never sent");
        }
        else if (_state.Leadership is { } leadership)
        {
            _transfers.OnAcknowledged(leadership, from);
        }
    }

    /// <summary>
    /// Handles a peer's request for a read index. A leader queues the request until a quorum confirms its leadership, and stops deferring
    /// entries for that peer, whose read will wait for them. Any other member refuses.
    /// </summary>
    private void OnReadRequest(NodeId from, ReadIndexRequest request)
    {
        _roles.FollowNewerTerm(from, request.Term);
        if (_state.Leadership is { } leadership)
        {
            leadership.Reads.Enqueue(from, request.Context);
            if (leadership.Find(from) is { } reader)
            {
                _leader.Sender.OnReadRequestFrom(leadership, reader);
            }
        }
        else
        {
            _state.Send(from, new ReadIndexReply(_state.Term, request.Context, false, LogIndex.Zero));
        }
    }

    /// <summary>Counts an invalid message that is ignored, and keeps the reason for status reports.</summary>
    private void Drop(NodeId from, string reason)
    {
        DroppedMessages++;
        LastDropReason = $"from {from}: {reason}";
    }
}
