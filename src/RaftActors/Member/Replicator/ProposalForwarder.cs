using System.Diagnostics;
using Akka.Actor;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Network.Frames;
using RaftActors.Internal.Scheduling;
using RaftActors.Remoting;

namespace RaftActors.Internal.Members.Replicator;

/// <summary>
/// Proposal forwarding between this member and one peer, in both directions: proposals to a peer that leads, and a peer's proposals to this
/// member, each with their answers and inquiries. It runs inside the peer's <see cref="ReplicatorActor"/>, which only carries the frames.
/// </summary>
/// <param name="link">The stream.</param>
/// <param name="peer">The other member.</param>
/// <param name="proposals">The peer's proposals that are open here.</param>
/// <param name="self">The replicator, which receives the answers to those.</param>
/// <param name="node">The node, which receives the answers to its own.</param>
/// <param name="send">Sends a frame to the peer, and tells when the transport has it.</param>
internal sealed class ProposalForwarder(
    StreamLink link, NodeId peer, PeersProposals proposals, IActorRef self, IActorRef node, Action<PeerFrame, FrameLane, Action?> send)
{
    // A peer names the timeout of an attempt, which it may prolong, and not that of its caller.
    private static readonly TimeSpan LongestTransfer = TimeSpan.FromMinutes(1);

    private Term _drainTerm;
    private ulong _probes;
    private bool _isProbeValid;

    private FrameIdentity Identity => link.Status.Identity.OfStream;

    public static bool Handles(PeerFrameType type) => type is PeerFrameType.ForwardPropose or PeerFrameType.ForwardSessionPropose
        or PeerFrameType.ForwardReply or PeerFrameType.ForwardInquiry;

    /// <summary>The trace contexts that have to reach the peer ahead of these proposals; null when there is none.</summary>
    public static List<TracedWrite>? TracesOf(ForwardToPeer forward)
    {
        List<TracedWrite>? traced = null;
        foreach (ForwardedProposal proposal in forward.Proposals)
        {
            if (proposal.Trace != default)
            {
                (traced ??= []).Add(new TracedWrite(proposal.Token, proposal.Trace));
            }
        }

        return traced;
    }

    public void Forward(ForwardToPeer forward) =>
        Send(ForwardBody.Encode(forward.Proposals, forward.Term, link.Id, link.Self, peer, forward.Sessions, Identity, forward.Link));

    public void Inquire(AskAboutForwarded ask) =>
        Send(ForwardBody.EncodeInquiry(ask.Tokens, ask.Inquiry, link.Id, link.Self, peer, Identity));

    /// <summary>The peer's next proposals belong to these traces.</summary>
    public void Expect(IEnumerable<TracedWrite> traces) => proposals.Expect(traces);

    public void OnAnswer(ForwardedAnswer answer)
    {
        if (proposals.Answers.Count == 0)
        {
            // After the answers that are in the mailbox already, so that they share a frame.
            self.Tell(FlushRequests.Instance);
        }

        proposals.Answer(answer.Token, answer.Answer);
    }

    public void SendAnswers()
    {
        while (proposals.NextFrame() is { } answers)
        {
            PeerFrame frame = ForwardBody.Encode(answers, Term.Zero, link.Id, link.Self, peer, identity: Identity);
            if (proposals.IsLarge(answers[0].Answer))
            {
                // On a slow link, other answers must not wait for it, and inquiries must still be answered.
                SendLarge(frame, answers[0].Token);
            }
            else
            {
                Send(frame);
            }

            proposals.Sent(answers.Count);
        }

        if (_drainTerm != Term.Zero && !_isProbeValid)
        {
            Drain(_drainTerm);
        }
    }

    /// <summary>
    /// Probes the peer with a read index request, which every release answers. It teaches the peer the newer term, so the peer forwards
    /// nothing after its reply; and it follows the answers on the connection, so the peer has those when it replies. A proposal that
    /// arrives in between needs another probe.
    /// </summary>
    public void Drain(Term term)
    {
        _drainTerm = term;
        if (proposals.IsIdle)
        {
            _probes += _isProbeValid ? 0UL : 1;
            _isProbeValid = true;
            Send(PeerBody.Encode(new ReadIndexRequest(term, _probes), link.Id, link.Self, peer, link.Status.Identity));
        }
    }

    /// <summary>False for a reply to the core, whose contexts begin at a random number of 63 bits.</summary>
    public bool TakeProbeReply(ReadIndexReply reply)
    {
        if (_isProbeValid && reply.Context == _probes)
        {
            node.Tell(new PeerDrained(peer));
        }

        return reply.Context <= _probes && _probes > 0;
    }

    /// <summary>The stream no longer runs on the peer's node.</summary>
    public void OnPeerStopped()
    {
        if (_drainTerm != Term.Zero)
        {
            node.Tell(new PeerDrained(peer));
        }
    }

    /// <summary>The replicator restarts. Its mailbox survives, so unsent answers go back there.</summary>
    public void RequeueAnswers()
    {
        foreach ((ulong token, ProposalAnswer answer) in proposals.Answers)
        {
            self.Tell(new ForwardedAnswer(token, answer));
        }
    }

    /// <summary>Takes a frame of a type that it <see cref="Handles"/>.</summary>
    /// <returns>What is wrong with the frame; null when nothing is.</returns>
    public string? Take(in PeerFrameHeader header, ReadOnlyMemory<byte> body, TimeSpan now) => header.Type switch
    {
        PeerFrameType.ForwardReply => TakeAnswers(header, body),
        PeerFrameType.ForwardInquiry => TakeInquiry(body, header.Index.Value),
        _ => TakeProposals(header, body, now),
    };

    private void Send(PeerFrame frame) => send(frame, FrameLane.Forward, null);

    private void SendLarge(PeerFrame frame, ulong token) => send(frame, FrameLane.BySize, () =>
    {
        proposals.Released(token);

        // A drain may have waited for it.
        self.Tell(FlushRequests.Instance);
    });

    private string? TakeAnswers(in PeerFrameHeader header, ReadOnlyMemory<byte> body)
    {
        if (!ForwardBody.TryDecode(body, out (ulong, ProposalAnswer)[]? answers, out string? error))
        {
            return error;
        }

        node.Tell(answers.Length == 0 && !header.Accepted
            ? new MemberBlocked(peer, BlockingQuery.Decode(header.Index.Value))
            : new ForwardedAnswers(peer, answers, header.Accepted ? header.Index.Value : null)
            {
                IsFenced = !header.Accepted || header.Term == ForwardBody.Fenced,
            });
        return null;
    }

    private string? TakeProposals(in PeerFrameHeader header, ReadOnlyMemory<byte> body, TimeSpan now)
    {
        bool sessions = header.Type == PeerFrameType.ForwardSessionPropose;
        if (!ForwardBody.TryDecode(body, sessions, out ForwardedProposal[]? forwarded, out string? error))
        {
            return error;
        }

        _isProbeValid = false;
        ProposalChain? chain = null;
        if (header.Accepted && forwarded.Length > 0
            && (chain = proposals.Link(forwarded[0].Token, forwarded[^1].Token, header.Index.Value)) is null)
        {
            return null;
        }

        foreach (ForwardedProposal proposal in forwarded)
        {
            if (!proposals.TryTake(proposal.Token, out ActivityContext trace))
            {
                // Its first copy came too early and was returned, so it is missing from the chain.
                chain?.Break();
                continue;
            }

            PeerProposal pending = new(proposal.Data, proposal.Key, proposal.ExpectedTerm, proposal.Token, self, trace)
            {
                Chain = chain,
                Kind = proposal.Kind,
                Session = proposal.Session,
                Deadline = now + proposal.Remaining,
                RunDeadline = now + proposal.Remaining + LongestTransfer,
                UndoDeadline = now + proposal.Remaining + LongestTransfer,
            };
            if (chain is not null && !(header.Term >= link.Status.FirstLedTerm))
            {
                // Any refusal would say that it is in no log, but the frame may repeat one that an earlier process has taken.
                pending.Answer(new OutcomeUnknown("the leader has restarted"));
            }
            else if (ProposalCheck.Refusal(proposal.Data.Length, proposal.ExpectedTerm, null, link.Settings, proposal.Session) is { } refusal)
            {
                pending.Answer(refusal);
            }
            else
            {
                link.Gate.Submit(pending);
            }
        }

        return null;
    }

    /// <summary>Names the peer's proposals that are not open here: they never came, are answered, or were lost in a restart.</summary>
    private string? TakeInquiry(ReadOnlyMemory<byte> body, long inquiry)
    {
        if (!ForwardBody.TryDecodeInquiry(body, out ulong[]? tokens, out string? error))
        {
            return error;
        }

        // Answers that wait for their frame go first. If none is lost, the frame only says that this member is there.
        SendAnswers();
        Send(ForwardBody.Encode(proposals.Lost(tokens), ForwardBody.Fenced, link.Id, link.Self, peer, inquiry, Identity));
        return null;
    }
}
