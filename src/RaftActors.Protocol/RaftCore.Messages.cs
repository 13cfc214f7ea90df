namespace RaftActors.Protocol;

// Messages from other members.
public sealed partial class RaftCore
{
    private void Receive(RaftInput.Received received)
    {
        (NodeId from, PeerMessage message) = received;
        if (_starting || HasEnded)
        {
            return;
        }

        string? impossible = _started
            ? MessageRules.WhyImpossible(_state.Membership, _state.Term, _state.Self, from, message)
            : "the node has not started";
        if (impossible is not null)
        {
            Drop(from, impossible);
            return;
        }

        if (_founding.Admits(received) && _guard.Admits(received)
            && _recovery.Admits(from, received.Generation, message) && _introductions.Admits(received))
        {
            Handle(received);
        }
    }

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

            case AppendEntries append when !_committed.Admit(from, append):
                break;

            case AppendEntries append:
                if (!_follower.OnAppendEntries(from, append))
                {
                    Drop(from, $"member {_state.Leader} leads term {append.Term} already");
                }

                break;

            case AppendEntriesReply reply:
                if (!_leader.OnReply(from, reply))
                {
                    Drop(from, "an answer to something that was never sent");
                }
                else if (_state.Leadership is { } leadership)
                {
                    _transfers.OnAcknowledged(leadership, from);
                }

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

    private void OnReadRequest(NodeId from, ReadIndexRequest request)
    {
        _roles.FollowNewerTerm(from, request.Term);
        if (_state.Leadership is { } leadership)
        {
            leadership.Reads.Ask(from, request.Context);
            if (leadership.Find(from) is { } reader)
            {
                _leader.Sender.OnReadAt(leadership, reader);
            }
        }
        else
        {
            _state.Send(from, new ReadIndexReply(_state.Term, request.Context, false, LogIndex.Zero));
        }
    }

    private void Drop(NodeId from, string reason)
    {
        DroppedMessages++;
        LastDropReason = $"from {from}: {reason}";
    }
}
