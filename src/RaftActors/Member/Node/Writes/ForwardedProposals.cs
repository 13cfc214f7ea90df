using Akka.Actor;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members.Replicator;
using RaftActors.Internal.Network.Frames;

namespace RaftActors.Internal.Members.Node.Writes;

/// <summary>
/// Sends proposals to another member that leads, and takes its answers. A frame with proposals or answers can be lost while the
/// connection lives, so the leader is asked about those that it has not answered for a while.
/// </summary>
internal sealed class ForwardedProposals(INode node, OpenProposals open, MemberChannels channels, ulong firstToken)
{
    // A leader counts as silent only after this many inquiries, because this process itself may have been paused.
    private const int EnoughQuestions = 2;

    // Tokens meet in the log, so they must differ between members even if those share a random seed.
    private ulong _token = firstToken ^ ((ulong)node.Link.Self.Value << 32);
    private long _inquiry;

    // The tracked proposals since the last interruption form a chain, which the leader appends in order.
    private Term _chainTerm;
    private ulong? _chainEnd;
    private bool _isChainBroken;
    private Term? _refusedIn;

    /// <summary>
    /// A tracked proposal may have to be sent again, because the term has changed or the leader has not taken it. Later ones have to wait.
    /// </summary>
    public bool IsInterrupted => _isChainBroken || _chainTerm != node.Core.Term;

    /// <summary>The last thing heard from the current leader is that it takes nothing. Asking again at once would only spin.</summary>
    public bool IsLeaderRefusing => _refusedIn == node.Core.Term;

    /// <summary>Those whose outcome only the leader can tell.</summary>
    private IEnumerable<ForwardedToLeader> Untracked => open.Forwarded.Values.Where(static sent => !sent.Proposal.State.IsTracked);

    /// <summary>Starts a new chain. Called when no tracked proposal is left that later ones could overtake.</summary>
    public void Resume() => (_chainTerm, _chainEnd, _isChainBroken) = (node.Core.Term, null, false);

    /// <summary>Sends everything that has arrived to the leader.</summary>
    public void Send(NodeId leader, IActorRef channel)
    {
        (TimeSpan now, Term term, LogIndex committed) = (node.Now, node.Core.Term, node.Core.CommitIndex);
        _chainEnd = open.Forwarded.Count == 0 ? null : _chainEnd;
        List<ForwardedProposal> frame = [];
        long bytes = 0;
        bool isTracked = false;
        while (open.PeekArrived() is { } proposal)
        {
            open.TakeArrived();
            if (!proposal.Forward)
            {
                proposal.Answer(channels.WhoLeads());
                continue;
            }

            bool isFull = bytes + proposal.Data.Length > node.Link.Settings.MaxBatchBytes;
            if (frame.Count > 0
                && (isFull || frame[0].ConcernsSession != proposal.ConcernsSession || isTracked != proposal.State.IsTracked))
            {
                Send(channel, frame, isTracked);
                (frame, bytes) = ([], 0);
            }

            if (proposal.State.TryForward())
            {
                isTracked = proposal.State.IsTracked;
                open.Forwarded.Add(++_token, new ForwardedToLeader(proposal, leader, now) { Term = term, After = committed });
                (ulong key, Term expected) = isTracked ? (_token, term) : (proposal.Key, proposal.ExpectedTerm);
                ForwardedProposal forwarded = new(_token, key, expected, proposal.ClientDeadline - now, proposal.Data)
                {
                    Kind = proposal.Kind,
                    Session = proposal.Session,
                    Trace = proposal.Trace,
                };
                frame.Add(forwarded);
                bytes += forwarded.Size;
            }
        }

        if (frame.Count > 0)
        {
            Send(channel, frame, isTracked);
        }
    }

    /// <summary>Passes the leader's answers on. A tracked proposal whose result the leader does not know stays open.</summary>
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
            if (!open.Forwarded.Remove(token, out ForwardedToLeader? forwarded) || forwarded.Proposal is not { IsAnswered: false } proposal)
            {
                continue;
            }

            bool isTracked = proposal.State.IsTracked;
            if (proposal.State.OnLeaderAnswer(answer, answers.IsFenced))
            {
                _refusedIn = null;
                open.CommittedOrder = Math.Max(open.CommittedOrder, isTracked && answer is ProposalCommitted ? proposal.Order : 0);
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

    public void OnLeadershipLost(string reason)
    {
        open.AbandonInLog(node.Link.Self, $"this member no longer leads: {reason}", () => ++_token);
        _isChainBroken = true;
    }

    /// <summary>Limits the wait of untracked proposals to two more elections, because their leader may never answer.</summary>
    public void OnUnreachable(NodeId peer)
    {
        TimeSpan latest = node.Now + node.Link.Settings.LongestSilence;
        foreach (ForwardedToLeader forwarded in Untracked.Where(f => f.To == peer))
        {
            forwarded.Proposal.ShortenDeadline(latest);
        }
    }

    /// <summary>Limits the wait for an earlier leader's answers to one more election, or ends it if that leader is unreachable.</summary>
    public void OnNewLeader(NodeId leader)
    {
        TimeSpan now = node.Now;
        TimeSpan afterElection = now + node.Link.Settings.ElectionTimeoutMax;
        foreach (ForwardedToLeader forwarded in Untracked.Where(f => f.To != leader))
        {
            forwarded.Proposal.ShortenDeadline(!leader.IsNone && !channels.IsReachable(forwarded.To) ? now : afterElection);
        }
    }

    /// <summary>Asks the leaders about overdue answers, and gives up the untracked proposals of a leader that stays silent.</summary>
    public void Sweep()
    {
        if (open.Forwarded.Count == 0)
        {
            return;
        }

        TimeSpan now = node.Now;
        TimeSpan wait = node.Link.Settings.ElectionTimeoutMax / 2;
        TimeSpan limit = node.Link.Settings.LongestSilence - (wait / 2);

        // Everything waits for the tracked proposals of a broken chain, of which some were probably lost.
        TimeSpan waitIfTracked = _isChainBroken ? node.Link.Settings.HeartbeatInterval : wait;
        List<(NodeId To, ulong Token)> questions = [];
        foreach ((ulong token, ForwardedToLeader forwarded) in open.Forwarded)
        {
            PendingProposal proposal = forwarded.Proposal;
            bool isTracked = proposal.State.IsTracked;
            if (!isTracked && now - forwarded.KnownAt >= limit && forwarded.Asked >= EnoughQuestions)
            {
                proposal.Answer(new OutcomeUnknown($"member {forwarded.To} received it as leader and has not responded since"));
            }
            else if (!proposal.IsAnswered && !proposal.State.HasDoubt && now - forwarded.AskedAt >= (isTracked ? waitIfTracked : wait))
            {
                forwarded.AskedAt = now;
                forwarded.AskedIn = _inquiry + 1;
                forwarded.Asked++;
                questions.Add((forwarded.To, token));
            }
        }

        _inquiry += questions.Count > 0 ? 1 : 0;
        foreach (IGrouping<NodeId, ulong> tokens in questions.GroupBy(static q => q.To, static q => q.Token))
        {
            channels.Actors.GetValueOrDefault(tokens.Key)?.Tell(new AskAboutForwarded([.. tokens], _inquiry));
        }
    }

    private void Send(IActorRef channel, List<ForwardedProposal> frame, bool isTracked)
    {
        long? link = null;
        if (isTracked)
        {
            link = (long?)(frame[0].Token - _chainEnd) ?? 0;
            _chainEnd = frame[^1].Token;
        }

        channel.Tell(new ForwardToPeer(frame, node.Core.Term, frame[0].ConcernsSession, link));
    }

    /// <summary>Notes that the leader has the proposals of an inquiry. The reply's answers name those that it does not have.</summary>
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
