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
    /// How many inquiries about a forwarded proposal must be unanswered before its leader counts as silent, and the caller may be told that
    /// the outcome is unknown. Elapsed time alone proves nothing, because this process may have been paused.
    /// </summary>
    private const int InquiriesBeforeGivingUp = 2;

    /// <summary>
    /// The token of the latest forwarded proposal; tokens count up from a random start. A token identifies a proposal in answers and in the
    /// log, so the member's id is mixed in: members that share a random seed must not use the same tokens.
    /// </summary>
    private ulong _lastToken = firstToken ^ ((ulong)node.Link.Self.Value << 32);

    /// <summary>
    /// The number of the latest round of inquiries, which ask leaders whether they still have the forwarded proposals whose answers are
    /// overdue. A leader's reply repeats it, which shows which proposals the reply covers.
    /// </summary>
    private long _lastInquiry;

    /// <summary>
    /// The term of the current chain: the sequence of forwarded proposals that the leader must append in order. Only tracked proposals,
    /// which this member can recognize in its log and retry, belong to it. If the core's term differs, the chain is interrupted.
    /// </summary>
    private Term _chainTerm;

    /// <summary>
    /// The token (id) of the last proposal that was sent in the current chain, the sequence of proposals that the leader must append in
    /// order. The next frame names it as its predecessor, so that the leader notices a lost frame. Null if the next frame starts a new
    /// chain.
    /// </summary>
    private ulong? _chainEnd;

    /// <summary>
    /// True if the ordered sequence of forwarded proposals is interrupted: the leader has returned one or does not know its outcome, or
    /// this member has lost its leadership. Later ones then wait, so as not to overtake a retry, until <see cref="Resume"/>.
    /// </summary>
    private bool _isChainBroken;

    /// <summary>
    /// The term in which a leader last returned a forwarded proposal instead of taking it; null again once a leader gives a final answer.
    /// In that term, retries wait for the timer, so that they do not spin.
    /// </summary>
    private Term? _refusedIn;

    /// <summary>
    /// True if a tracked proposal, which is one that this member can recognize in its log, may have to be sent again: the term has changed,
    /// or the leader has not taken it. Later tracked proposals have to wait meanwhile, to keep their order.
    /// </summary>
    public bool IsInterrupted => _isChainBroken || _chainTerm != node.Core.Term;

    /// <summary>
    /// True if the current leader's latest answer was to return a forwarded proposal without taking it. Retrying at once would only spin,
    /// so the retry is left to the periodic sweep of open requests.
    /// </summary>
    public bool IsLeaderRefusing => _refusedIn == node.Core.Term;

    /// <summary>
    /// The forwarded proposals that this member cannot recognize in its log, so that only their leader can tell their outcome.
    /// </summary>
    private IEnumerable<ForwardedToLeader> Untracked => open.Forwarded.Values.Where(static sent => !sent.Proposal.State.IsTracked);

    /// <summary>
    /// Lets forwarding continue after an interruption, by starting a new chain in the current term. A chain is a sequence of proposals that
    /// the leader appends in order. Called when no proposal is left that may need a retry, which later ones could overtake.
    /// </summary>
    public void Resume()
    {
        _chainTerm = node.Core.Term;
        _chainEnd = null;
        _isChainBroken = false;
    }

    /// <summary>
    /// Forwards all arrived proposals to the leader, and records each under a new token, which its answer will carry. A frame is limited in
    /// size. It mixes neither tracked proposals (which this member can recognize in its log) with others, nor those of sessions with
    /// others. A proposal that must not be forwarded is answered with the leader's address.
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
    /// Passes a leader's answers on to the callers. If the leader does not know the result of a tracked proposal, which is one that this
    /// member can recognize in its own log, the proposal stays open until that log shows its outcome.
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
    /// Gives up this former leader's uncommitted proposals. The tracked ones, which it can recognize in its log, count as forwarded from
    /// now on, and later proposals wait until their outcome is known. The others are answered with "outcome unknown".
    /// </summary>
    public void OnLeadershipLost(string reason)
    {
        open.AbandonInLog(node.Link.Self, $"this member no longer leads: {reason}", NextToken);
        _isChainBroken = true;
    }

    /// <summary>
    /// Limits the wait of the untracked proposals that were forwarded to this peer to two more election timeouts, because its connection
    /// has broken and it may never answer. Untracked ones cannot be recognized in this member's log, so only that answer could help.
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
    /// Limits the wait of the untracked proposals that were forwarded to an earlier leader to one more election timeout. They cannot be
    /// recognized in this member's log, so only that leader knows their outcome. If it is unreachable and its successor is known, the wait
    /// ends now.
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
    /// Asks each leader whether it still has the forwarded proposals whose answers are overdue. If a leader has been silent for nearly two
    /// election timeouts, the untracked proposals, which this member cannot recognize in its log, are answered with <c>OutcomeUnknown</c>.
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
    /// recognize it in the log, and the current term as its expected term, so that it can enter the log in no other. A job's write
    /// expects the term that its run is granted.
    /// </summary>
    private static ForwardedProposal ToWireForm(PendingProposal proposal, ulong token, Term term, TimeSpan now)
    {
        bool isTracked = proposal.State.IsTracked;
        ulong key = isTracked ? token : proposal.Key;
        Term expectedTerm = isTracked ? term : proposal.ExpectedTerm;
        if (proposal is { Job: { } run, ExpectedTerm.Value: 0 })
        {
            expectedTerm = run.GrantedTerm;
        }

        return new ForwardedProposal(token, key, expectedTerm, proposal.ClientDeadline - now, proposal.Data)
        {
            Kind = proposal.Kind,
            Session = proposal.Session,
            Trace = proposal.Trace,
        };
    }

    /// <summary>
    /// Returns a new token: the id of one attempt to forward a proposal, by which the leader's answer and the log entry are recognized.
    /// </summary>
    private ulong NextToken() => ++_lastToken;

    /// <summary>
    /// True if a proposal may join a frame for the leader: it keeps the frame within <c>max-batch-bytes</c>, and is like the frame's other
    /// proposals in concerning a session, and in being tracked (recognizable in the log, and ordered). An empty frame takes any proposal.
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
    /// Gives a frame of proposals to the leader's channel. Tracked proposals must enter the log in order, so such a frame names the last
    /// one before it, as the distance from that token (id) to its own first one. 0 starts a new sequence. So the leader notices a missing
    /// frame.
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
