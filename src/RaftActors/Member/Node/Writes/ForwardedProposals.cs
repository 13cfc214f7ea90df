using Akka.Actor;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members.Replicator;
using RaftActors.Internal.Network.Frames;

namespace RaftActors.Internal.Members.Node.Writes;

/// <summary>
/// On a follower: forwards proposals to the leader, and handles its answers. A frame with proposals or answers can be lost while the
/// connection stays open, so the leader gets an inquiry about those that it has not answered for a while. Runs in the node's actor.
/// </summary>
internal sealed class ForwardedProposals(INode node, OpenProposals open, MemberChannels channels, ulong firstToken)
{
    /// <summary>
    /// How many inquiries must be unanswered before a leader counts as silent. Elapsed time alone proves nothing, because this process may
    /// have been paused.
    /// </summary>
    private const int InquiriesBeforeGivingUp = 2;

    /// <summary>
    /// The token of the latest forwarded proposal; tokens count up from a random start. A token identifies a proposal in answers and in the
    /// log, so the member's id is mixed in: members that share a random seed must not use the same tokens.
    /// </summary>
    private ulong _lastToken = firstToken ^ ((ulong)node.Link.Self.Value << 32);

    /// <summary>
    /// The number of the latest round of inquiries. A leader's reply repeats it, which shows which proposals the reply covers.
    /// </summary>
    private long _lastInquiry;

    /// <summary>
    /// The term of the current chain. The tracked proposals since the last interruption form a chain, which the leader appends in order.
    /// Another term interrupts it.
    /// </summary>
    private Term _chainTerm;

    /// <summary>
    /// The token of the last tracked proposal that was sent, which the next frame names as its predecessor. Null if the next frame starts a
    /// new chain.
    /// </summary>
    private ulong? _chainEnd;

    /// <summary>
    /// True from when a tracked proposal is returned or comes into doubt, or this member loses its leadership, until <see cref="Resume"/>.
    /// </summary>
    private bool _isChainBroken;

    /// <summary>
    /// The term in which a leader last returned a proposal instead of taking it; null again once a leader gives a final answer.
    /// </summary>
    private Term? _refusedIn;

    /// <summary>
    /// True if a tracked proposal may have to be sent again, because the term has changed or the leader has not taken it. Later tracked
    /// proposals have to wait meanwhile, to keep their order.
    /// </summary>
    public bool IsInterrupted => _isChainBroken || _chainTerm != node.Core.Term;

    /// <summary>
    /// True if the current leader's latest answer was to return a proposal. Retrying at once would only spin, so the retry is left to the
    /// sweep.
    /// </summary>
    public bool IsLeaderRefusing => _refusedIn == node.Core.Term;

    /// <summary>
    /// The forwarded proposals that this member cannot recognize in its log, so that only their leader can tell their outcome.
    /// </summary>
    private IEnumerable<ForwardedToLeader> Untracked => open.Forwarded.Values.Where(static sent => !sent.Proposal.State.IsTracked);

    /// <summary>
    /// Ends an interruption, and starts a new chain of tracked proposals in the current term. Called when no tracked proposal is left that
    /// later ones could overtake.
    /// </summary>
    public void Resume()
    {
        _chainTerm = node.Core.Term;
        _chainEnd = null;
        _isChainBroken = false;
    }

    /// <summary>
    /// Forwards all arrived proposals to the leader, and records each under a new token. A frame is limited in size, and mixes neither
    /// tracked with untracked proposals, nor those of sessions with others. A proposal that must not be forwarded is answered with the
    /// leader's address.
    /// </summary>
    public void Send(NodeId leader, IActorRef channel)
    {
        TimeSpan now = node.Now;
        Term term = node.Core.Term;
        LogIndex committed = node.Core.CommitIndex;
        if (open.Forwarded.Count == 0)
        {
            // No earlier proposal is open, so there is none to overtake.
            _chainEnd = null;
        }

        List<ForwardedProposal> frame = [];
        long frameBytes = 0;
        bool isFrameTracked = false;
        while (open.PeekArrived() is { } proposal)
        {
            open.TakeArrived();
            if (!proposal.Forward)
            {
                proposal.Answer(channels.RedirectToLeader());
                continue;
            }

            if (!FitsInFrame(proposal, frame, frameBytes, isFrameTracked))
            {
                SendFrame(channel, frame, isFrameTracked);
                frame = [];
                frameBytes = 0;
            }

            if (!proposal.State.TryForward())
            {
                // Its caller has cancelled it.
                continue;
            }

            isFrameTracked = proposal.State.IsTracked;
            ulong token = NextToken();
            open.Forwarded.Add(token, new ForwardedToLeader(proposal, leader, now) { Term = term, After = committed });
            ForwardedProposal forwarded = ToWireForm(proposal, token, term, now);
            frame.Add(forwarded);
            frameBytes += forwarded.Size;
        }

        if (frame.Count > 0)
        {
            SendFrame(channel, frame, isFrameTracked);
        }
    }

    /// <summary>
    /// Passes a leader's answers on to the callers. A tracked proposal whose result the leader does not know stays open, in doubt.
    /// </summary>
    /// <returns>The proposals that the leader has returned. They are in no log, and need another attempt.</returns>
    public List<PendingProposal> OnAnswers(ForwardedAnswers answers)
    {
        if (answers.Inquiry is { } inquiry)
        {
            OnInquiryAnswered(answers.From, inquiry);
        }

        List<PendingProposal> returned = [];
        foreach ((ulong token, ProposalAnswer answer) in answers.Answers)
        {
            if (!open.Forwarded.Remove(token, out ForwardedToLeader? forwarded) || forwarded.Proposal.IsAnswered)
            {
                continue;
            }

            PendingProposal proposal = forwarded.Proposal;
            bool isTracked = proposal.State.IsTracked;
            bool isFinal = proposal.State.OnLeaderAnswer(answer, answers.IsFenced);
            if (isFinal)
            {
                _refusedIn = null;
                if (isTracked && answer is ProposalCommitted)
                {
                    open.CommittedOrder = Math.Max(open.CommittedOrder, proposal.Order);
                }

                proposal.Answer(answer);
            }
            else if (proposal.State.HasDoubt)
            {
                _isChainBroken = true;
                open.Forwarded.Add(token, forwarded);
            }
            else
            {
                _isChainBroken |= isTracked;
                _refusedIn = forwarded.Term;
                returned.Add(proposal);
            }
        }

        return returned;
    }

    /// <summary>
    /// Gives up this former leader's uncommitted proposals. The tracked ones count as forwarded from now on, and later proposals wait until
    /// their outcome is known.
    /// </summary>
    public void OnLeadershipLost(string reason)
    {
        open.AbandonInLog(node.Link.Self, $"this member no longer leads: {reason}", NextToken);
        _isChainBroken = true;
    }

    /// <summary>
    /// Limits the wait of the untracked proposals that were forwarded to this peer to two more election timeouts, because its connection
    /// has broken and it may never answer.
    /// </summary>
    public void OnUnreachable(NodeId peer)
    {
        TimeSpan latest = node.Now + node.Link.Settings.LongestSilence;
        foreach (ForwardedToLeader forwarded in Untracked.Where(f => f.To == peer))
        {
            forwarded.Proposal.ShortenDeadline(latest);
        }
    }

    /// <summary>
    /// Limits the wait of the untracked proposals that were forwarded to an earlier leader to one more election timeout. If that leader is
    /// unreachable and its successor is known, the wait ends now.
    /// </summary>
    public void OnNewLeader(NodeId leader)
    {
        TimeSpan now = node.Now;
        TimeSpan afterElection = now + node.Link.Settings.ElectionTimeoutMax;
        foreach (ForwardedToLeader forwarded in Untracked.Where(f => f.To != leader))
        {
            bool isHopeless = !leader.IsNone && !channels.IsReachable(forwarded.To);
            forwarded.Proposal.ShortenDeadline(isHopeless ? now : afterElection);
        }
    }

    /// <summary>
    /// Sends each leader an inquiry about the proposals whose answers are overdue. An untracked proposal whose leader has been silent for
    /// nearly two election timeouts is answered with <c>OutcomeUnknown</c> instead.
    /// </summary>
    public void Sweep()
    {
        if (open.Forwarded.Count == 0)
        {
            return;
        }

        TimeSpan now = node.Now;
        TimeSpan inquireAfter = node.Link.Settings.ElectionTimeoutMax / 2;
        TimeSpan giveUpAfter = node.Link.Settings.LongestSilence - (inquireAfter / 2);

        // Later proposals wait for the tracked ones of a broken chain, of which some were probably lost. So those are asked about sooner.
        TimeSpan inquireIfTrackedAfter = _isChainBroken ? node.Link.Settings.HeartbeatInterval : inquireAfter;
        List<(NodeId To, ulong Token)> overdue = [];
        foreach ((ulong token, ForwardedToLeader forwarded) in open.Forwarded)
        {
            PendingProposal proposal = forwarded.Proposal;
            bool isTracked = proposal.State.IsTracked;
            bool isLeaderSilent = now - forwarded.KnownAt >= giveUpAfter && forwarded.Asked >= InquiriesBeforeGivingUp;
            bool isInquiryDue = now - forwarded.AskedAt >= (isTracked ? inquireIfTrackedAfter : inquireAfter);
            if (isLeaderSilent && !isTracked)
            {
                proposal.Answer(new OutcomeUnknown($"member {forwarded.To} received it as leader and has not responded since"));
            }
            else if (isInquiryDue && !proposal.IsAnswered && !proposal.State.HasDoubt)
            {
                forwarded.AskedAt = now;
                forwarded.AskedIn = _lastInquiry + 1;
                forwarded.Asked++;
                overdue.Add((forwarded.To, token));
            }
        }

        if (overdue.Count > 0)
        {
            SendInquiries(overdue);
        }
    }

    /// <summary>
    /// Builds the form in which a proposal is sent to the leader. A tracked one gets its token as the entry's key, so that this member can
    /// recognize it in the log, and the current term as its expected term, so that it can enter the log in no other.
    /// </summary>
    private static ForwardedProposal ToWireForm(PendingProposal proposal, ulong token, Term term, TimeSpan now)
    {
        bool isTracked = proposal.State.IsTracked;
        ulong key = isTracked ? token : proposal.Key;
        Term expectedTerm = isTracked ? term : proposal.ExpectedTerm;
        return new ForwardedProposal(token, key, expectedTerm, proposal.ClientDeadline - now, proposal.Data)
        {
            Kind = proposal.Kind,
            Session = proposal.Session,
            Trace = proposal.Trace,
        };
    }

    /// <summary>Returns a new token, which identifies one attempt of a proposal.</summary>
    private ulong NextToken() => ++_lastToken;

    /// <summary>
    /// True if a proposal may join a frame: it keeps the frame within <c>max-batch-bytes</c>, and is like the frame's other proposals in
    /// being tracked and in concerning a session. An empty frame takes any proposal.
    /// </summary>
    private bool FitsInFrame(PendingProposal proposal, List<ForwardedProposal> frame, long frameBytes, bool isFrameTracked)
    {
        if (frame.Count == 0)
        {
            return true;
        }

        bool hasRoom = frameBytes + proposal.Data.Length <= node.Link.Settings.MaxBatchBytes;
        return hasRoom && frame[0].ConcernsSession == proposal.ConcernsSession && isFrameTracked == proposal.State.IsTracked;
    }

    /// <summary>
    /// Gives a frame of proposals to the leader's channel. A frame of tracked proposals names its predecessor in the chain, as the distance
    /// from that token to its own first one, or 0 if it starts a chain. So the leader notices a missing frame.
    /// </summary>
    private void SendFrame(IActorRef channel, List<ForwardedProposal> frame, bool isTracked)
    {
        long? link = null;
        if (isTracked)
        {
            link = _chainEnd is { } predecessor ? (long)(frame[0].Token - predecessor) : 0;
            _chainEnd = frame[^1].Token;
        }

        channel.Tell(new ForwardToPeer(frame, node.Core.Term, frame[0].ConcernsSession, link));
    }

    /// <summary>
    /// Starts a new round of inquiries: each leader is asked whether it still has the overdue proposals that were sent to it.
    /// </summary>
    private void SendInquiries(List<(NodeId To, ulong Token)> overdue)
    {
        _lastInquiry++;
        foreach (IGrouping<NodeId, ulong> tokens in overdue.GroupBy(static q => q.To, static q => q.Token))
        {
            channels.Actors.GetValueOrDefault(tokens.Key)?.Tell(new AskAboutForwarded([.. tokens], _lastInquiry));
        }
    }

    /// <summary>
    /// Records that a leader has replied to an inquiry, so that it does not count as silent for the proposals that the inquiry named. Those
    /// that the leader does not have are among the reply's answers, which the caller handles.
    /// </summary>
    private void OnInquiryAnswered(NodeId peer, long inquiry)
    {
        foreach (ForwardedToLeader forwarded in open.Forwarded.Values)
        {
            if (forwarded.To == peer && forwarded.AskedIn == inquiry)
            {
                forwarded.KnownAt = node.Now;
                forwarded.Asked = 0;
            }
        }
    }
}
