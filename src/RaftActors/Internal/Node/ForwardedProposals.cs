using Akka.Actor;
using RaftActors.Internal.Clients;
using RaftActors.Internal.Peers;
using RaftActors.Internal.Wire;

namespace RaftActors.Internal.Node;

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

    /// <summary>Sends everything that has arrived to the leader. Typed state machines never see an entry's key, so it is free.</summary>
    public void Send(NodeId leader, IActorRef channel, bool isTyped)
    {
        TimeSpan now = node.Now;
        Term term = node.Core.Term;
        List<ForwardedProposal> frame = [];
        long bytes = 0;
        while (open.PeekArrived() is { } proposal)
        {
            open.TakeArrived();
            if (!proposal.Forward)
            {
                proposal.Answer(channels.WhoLeads());
                continue;
            }

            bool isFull = bytes + proposal.Data.Length > node.Link.Settings.MaxBatchBytes;
            if (frame.Count > 0 && (isFull || frame[0].ConcernsSession != proposal.ConcernsSession))
            {
                channel.Tell(new ForwardToPeer(frame, term, frame[0].ConcernsSession));
                frame = [];
                bytes = 0;
            }

            if (proposal.TryTake())
            {
                bool isMarked = isTyped && proposal is { Key: 0, ConcernsSession: false };
                open.Forwarded.Add(++_token, new ForwardedToLeader(proposal, leader, now) { MarkedIn = isMarked ? term : null });
                ulong key = isMarked ? _token : proposal.Key;
                ForwardedProposal forwarded = new(_token, key, proposal.ExpectedTerm, proposal.ClientDeadline - now, proposal.Data)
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
            channel.Tell(new ForwardToPeer(frame, term, frame[0].ConcernsSession));
        }
    }

    /// <summary>Passes the leader's answers on.</summary>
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
            if (!open.Forwarded.Remove(token, out ForwardedToLeader? forwarded) || forwarded.Proposal.IsAnswered)
            {
                continue;
            }

            if (answer is NotLeader or ProposalRefused { Code: RefusalCode.Stopping })
            {
                forwarded.Proposal.PutBack();
                returned.Add(forwarded.Proposal);
            }
            else
            {
                forwarded.Proposal.Answer(answer);
            }
        }

        return returned;
    }

    /// <summary>
    /// A member that cannot be reached may never answer: its proposals wait two more elections, not the whole of their time.
    /// </summary>
    public void OnUnreachable(NodeId peer)
    {
        TimeSpan latest = node.Now + node.Link.Settings.LongestSilence;
        foreach (ForwardedToLeader forwarded in open.Forwarded.Values.Where(f => f.To == peer))
        {
            forwarded.Proposal.ShortenDeadline(latest);
        }
    }

    /// <summary>What an earlier leader has not answered waits one more election, and not at all when it is cut off.</summary>
    /// <remarks>Behind a blocked one, <see cref="StrandedProposals"/> finds the result, so the whole timeout is of use.</remarks>
    public void OnNewLeader(NodeId leader, BlockedPeers blocked)
    {
        TimeSpan now = node.Now;
        TimeSpan afterElection = now + node.Link.Settings.ElectionTimeoutMax;
        foreach (ForwardedToLeader forwarded in open.Forwarded.Values.Where(f => f.To != leader && !blocked.Contains(f.To)))
        {
            forwarded.Proposal.ShortenDeadline(!leader.IsNone && !channels.IsReachable(forwarded.To) ? now : afterElection);
        }
    }

    /// <summary>
    /// Asks the leaders about what they have not answered for a while. If nothing is heard of one at all, the outcome is unknown.
    /// </summary>
    public void Inquire()
    {
        if (open.Forwarded.Count == 0)
        {
            return;
        }

        TimeSpan now = node.Now;
        TimeSpan wait = node.Link.Settings.ElectionTimeoutMax / 2;
        TimeSpan limit = node.Link.Settings.LongestSilence - (wait / 2);
        Dictionary<NodeId, List<ulong>> questions = [];
        foreach ((ulong token, ForwardedToLeader forwarded) in open.Forwarded)
        {
            if (now - forwarded.KnownAt >= limit && forwarded.Asked >= EnoughQuestions)
            {
                forwarded.Proposal.Answer(new OutcomeUnknown($"member {forwarded.To} received it as leader and has not responded since"));
            }

            if (forwarded.Proposal.IsAnswered)
            {
                open.Forwarded.Remove(token);
            }
            else if (now - forwarded.AskedAt >= wait)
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
