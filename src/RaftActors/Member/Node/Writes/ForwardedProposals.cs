using Akka.Actor;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members.Replicator;
using RaftActors.Internal.Network.Frames;

namespace RaftActors.Internal.Members.Node.Writes;

/// <summary>
/// Proposals that another member has, because it leads. Frames with proposals, or with their answers, can get lost while all else goes
/// well: so the leader is asked about what it has not answered for a while.
/// </summary>
internal sealed class ForwardedProposals(INode node, OpenProposals open, MemberChannels channels, ulong firstToken)
{
    // A process that stood still for long must not take its own silence for the leader's.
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
    private IEnumerable<ForwardedToLeader> Untracked => open.Forwarded.Values.Where(static sent => !sent.Proposal.IsTracked);

    /// <summary>No tracked proposal is left that could be overtaken.</summary>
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
            if (frame.Count > 0 && (isFull || frame[0].ConcernsSession != proposal.ConcernsSession || isTracked != proposal.IsTracked))
            {
                Send(channel, frame, isTracked);
                (frame, bytes) = ([], 0);
            }

            if (proposal.TryTake())
            {
                isTracked = proposal.IsTracked;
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
    /// <returns>What that member did not take, because it does not lead or is stopping: in no log, so another may get it.</returns>
    public IReadOnlyList<PendingProposal> OnAnswers(ForwardedAnswers answers)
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

            // A leader of release 0.4.0 that has restarted may refuse the repetition of a frame that it has committed.
            bool isContradicted = forwarded.Entry is not null && answer is NotLeader or Overloaded or ProposalRefused
            {
                Code: not RefusalCode.SessionResultForgotten,
            };
            if (proposal.IsTracked && (isContradicted || answer is OutcomeUnknown or CommittedNotApplied))
            {
                open.Forwarded.Add(token, forwarded);
                forwarded.IsFenced |= proposal.Doubt is null && answers.IsFenced;
                proposal.Doubt ??= isContradicted ? new OutcomeUnknown("it is committed, but its leader has restarted") : answer;
                _isChainBroken = true;
            }
            else if (ProposalChain.IsReturned(answer, proposal.IsTracked))
            {
                _isChainBroken |= proposal.IsTracked;
                _refusedIn = forwarded.Term;
                returned.Add(proposal);
            }
            else
            {
                _refusedIn = null;
                open.CommittedOrder = Math.Max(open.CommittedOrder, proposal.IsTracked && answer is ProposalCommitted ? proposal.Order : 0);
                proposal.Answer(answer);
            }
        }

        return returned;
    }

    public void OnLeadershipLost(string reason)
    {
        open.AbandonInLog(node.Link.Self, $"this member no longer leads: {reason}", () => ++_token);
        _isChainBroken = true;
    }

    /// <summary>
    /// A member that cannot be reached may never answer: its proposals wait two more elections, not the whole of their time.
    /// </summary>
    public void OnUnreachable(NodeId peer)
    {
        TimeSpan latest = node.Now + node.Link.Settings.LongestSilence;
        foreach (ForwardedToLeader forwarded in Untracked.Where(f => f.To == peer))
        {
            forwarded.Proposal.ShortenDeadline(latest);
        }
    }

    /// <summary>What an earlier leader has not answered waits one more election, and not at all when it is cut off.</summary>
    public void OnNewLeader(NodeId leader)
    {
        TimeSpan now = node.Now;
        TimeSpan afterElection = now + node.Link.Settings.ElectionTimeoutMax;
        foreach (ForwardedToLeader forwarded in Untracked.Where(f => f.To != leader))
        {
            forwarded.Proposal.ShortenDeadline(!leader.IsNone && !channels.IsReachable(forwarded.To) ? now : afterElection);
        }
    }

    /// <summary>
    /// Asks the leaders about what they have not answered for a while. If nothing is heard of one at all, the outcome is unknown.
    /// </summary>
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
        Dictionary<NodeId, List<ulong>> questions = [];
        foreach ((ulong token, ForwardedToLeader forwarded) in open.Forwarded)
        {
            bool isTracked = forwarded.Proposal.IsTracked;
            bool hasSameLeader = forwarded.To == node.Core.Leader && forwarded.Term == node.Core.Term;
            if (now >= forwarded.Proposal.Deadline && !(hasSameLeader && forwarded.Proposal.TryProlong(node.Link, now)))
            {
                forwarded.Proposal.Answer(forwarded.Proposal.Doubt ?? ForwardedToLeader.Unanswered);
            }
            else if (!isTracked && now - forwarded.KnownAt >= limit && forwarded.Asked >= EnoughQuestions)
            {
                forwarded.Proposal.Answer(new OutcomeUnknown($"member {forwarded.To} received it as leader and has not responded since"));
            }

            if (forwarded.Proposal.IsAnswered)
            {
                open.Forwarded.Remove(token);
            }
            else if (forwarded.Proposal.Doubt is null && now - forwarded.AskedAt >= (isTracked ? waitIfTracked : wait))
            {
                forwarded.AskedAt = now;
                forwarded.AskedIn = _inquiry + 1;
                forwarded.Asked++;
                if (!questions.TryGetValue(forwarded.To, out List<ulong>? tokens))
                {
                    questions.Add(forwarded.To, tokens = []);
                }

                tokens.Add(token);
            }
        }

        if (questions.Count == 0)
        {
            return;
        }

        _inquiry++;
        foreach ((NodeId to, List<ulong> tokens) in questions)
        {
            if (channels.Actors.TryGetValue(to, out IActorRef? channel))
            {
                channel.Tell(new AskAboutForwarded(tokens, _inquiry));
            }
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

    /// <summary>The reply to an inquiry names what is not known there; the rest is in good hands.</summary>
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
