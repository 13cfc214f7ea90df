using System.Diagnostics;
using Akka.Actor;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Network.Frames;
using RaftActors.Internal.Scheduling;
using RaftActors.Remoting;

namespace RaftActors.Internal.Members.Replicator;

/// <summary>
/// Encodes and decodes the frames of proposal forwarding between this member and one peer, in both directions: own proposals to a peer that
/// leads, and the peer's proposals to this member, each with their answers and inquiries. It runs inside the peer's
/// <see cref="ReplicatorActor"/>, which only carries the frames.
/// </summary>
/// <param name="link">The stream.</param>
/// <param name="peer">The other member.</param>
/// <param name="proposals">The peer's proposals that are open here.</param>
/// <param name="self">The replicator, which receives the answers to the peer's proposals.</param>
/// <param name="node">The node's actor, which receives the answers to this member's proposals.</param>
/// <param name="send">Sends a frame to the peer in a lane. It calls the action when the transport has the frame.</param>
internal sealed class ProposalForwarder(
    StreamLink link, NodeId peer, PeersProposals proposals, IActorRef self, IActorRef node, Action<PeerFrame, FrameLane, Action?> send)
{
    /// <summary>
    /// How far the deadline of a peer's forwarded proposal may be extended while pieces of a large message are in transit, or while this
    /// member rebuilds its state to undo another client's failed command. It is fixed, because the peer sends only this attempt's timeout,
    /// not its caller's.
    /// </summary>
    private static readonly TimeSpan LongestTransfer = TimeSpan.FromMinutes(1);

    /// <summary>
    /// The newer term that the peer has to learn before this former leader stops, so that it forwards no more proposals here. Zero unless
    /// <see cref="Drain"/> was called.
    /// </summary>
    private Term _drainTerm;

    /// <summary>
    /// The number of the latest drain probe, which the peer's reply repeats; 0 before the first. A former leader that is about to stop
    /// sends such a probe to make sure that the peer has all its answers, and forwards no more proposals.
    /// </summary>
    private ulong _lastProbe;

    /// <summary>
    /// True if this stopping former leader has sent the peer a drain probe, and no proposal has arrived since. Only then does the reply
    /// prove that the peer has all its answers, and forwards no more.
    /// </summary>
    private bool _isProbeValid;

    /// <summary>The stream's identity, which forwarding frames carry so that another stream with the same id rejects them.</summary>
    private FrameIdentity Identity => link.Status.Identity.OfStream;

    /// <summary>True for the frame types of proposal forwarding: proposals, their answers, and inquiries about them.</summary>
    public static bool Handles(PeerFrameType type) => type is PeerFrameType.ForwardPropose or PeerFrameType.ForwardSessionPropose
        or PeerFrameType.ForwardReply or PeerFrameType.ForwardInquiry;

    /// <summary>
    /// Collects the trace contexts of the traced proposals, which have to reach the peer ahead of them; null if none is traced.
    /// </summary>
    public static List<TracedWrite>? TracesOf(ForwardToPeer forward)
    {
        List<TracedWrite>? traced = null;
        foreach (ForwardedProposal proposal in forward.Proposals)
        {
            if (proposal.Trace != default)
            {
                traced ??= [];
                traced.Add(new TracedWrite(proposal.Token, proposal.Trace));
            }
        }

        return traced;
    }

    /// <summary>Sends a frame of this member's proposals to the peer, which leads.</summary>
    public void Forward(ForwardToPeer forward) =>
        Send(ForwardBody.Encode(forward.Proposals, forward.Term, link.Id, link.Self, peer, forward.Sessions, Identity, forward.Link));

    /// <summary>Asks the peer whether it still has the forwarded proposals with these tokens, whose answers are overdue.</summary>
    public void Inquire(AskAboutForwarded ask) =>
        Send(ForwardBody.EncodeInquiry(ask.Tokens, ask.Inquiry, link.Id, link.Self, peer, Identity));

    /// <summary>Remembers the trace contexts that the peer has sent ahead of its next proposals.</summary>
    public void ExpectTraces(IEnumerable<TracedWrite> traces) => proposals.Expect(traces);

    /// <summary>
    /// Queues this member's answer to one of the peer's proposals. The first answer in the queue sends the replicator a flush marker, at
    /// which <see cref="SendAnswers"/> sends all that have gathered.
    /// </summary>
    public void OnAnswer(ForwardedAnswer answer)
    {
        if (proposals.Answers.Count == 0)
        {
            // The marker queues behind the answers that are in the mailbox already, so that they share a frame.
            self.Tell(FlushRequests.Instance);
        }

        proposals.Answer(answer.Token, answer.Answer);
    }

    /// <summary>
    /// Sends all queued answers to the peer's proposals, in as few frames as possible. If this former leader is stopping and has waited for
    /// them, the probe of <see cref="Drain"/> follows, which checks that the peer forwards no more.
    /// </summary>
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
    /// Probes the peer before this former leader stops, once all of the peer's proposals are answered. The probe is a read index request,
    /// which every release answers. It teaches the peer the newer term, so the peer forwards nothing after its reply. And it follows the
    /// answers on the connection, so the peer has those when it replies. A proposal that arrives in between makes a new probe necessary.
    /// </summary>
    public void Drain(Term term)
    {
        _drainTerm = term;
        if (!proposals.IsIdle)
        {
            return;
        }

        // A probe that is still valid is repeated under its number, since it may have been lost.
        if (!_isProbeValid)
        {
            _lastProbe++;
            _isProbeValid = true;
        }

        Send(PeerBody.Encode(new ReadIndexRequest(term, _lastProbe), link.Id, link.Self, peer, link.Status.Identity));
    }

    /// <summary>
    /// Checks whether a read index reply answers a drain probe, which a stopping former leader sends as a read index request. If it answers
    /// the latest, and no proposal has arrived since, the node is told that the peer forwards no more, so the stop need not wait for it.
    /// </summary>
    /// <returns>False if the reply is for the core. The core's contexts start at a random 63-bit number, far above the probes'.</returns>
    public bool TryHandleProbeReply(ReadIndexReply reply)
    {
        if (_isProbeValid && reply.Context == _lastProbe)
        {
            node.Tell(new PeerDrained(peer));
        }

        return reply.Context <= _lastProbe && _lastProbe > 0;
    }

    /// <summary>
    /// Tells the node that a graceful stop need not wait for this peer, because the stream no longer runs on the peer's node. Does nothing
    /// unless this former leader is waiting for the peer to stop forwarding proposals.
    /// </summary>
    public void OnPeerStopped()
    {
        if (_drainTerm != Term.Zero)
        {
            node.Tell(new PeerDrained(peer));
        }
    }

    /// <summary>
    /// Puts the unsent answers back into the replicator's mailbox. Called before the replicator restarts, which loses this object but keeps
    /// the mailbox.
    /// </summary>
    public void RequeueAnswers()
    {
        foreach ((ulong token, ProposalAnswer answer) in proposals.Answers)
        {
            self.Tell(new ForwardedAnswer(token, answer));
        }
    }

    /// <summary>Handles a frame of one of the types for which <see cref="Handles"/> is true.</summary>
    /// <returns>What is wrong with the frame; null if it is valid.</returns>
    public string? Receive(in PeerFrameHeader header, ReadOnlyMemory<byte> body, TimeSpan now) => header.Type switch
    {
        PeerFrameType.ForwardReply => ReceiveAnswers(header, body),
        PeerFrameType.ForwardInquiry => ReceiveInquiry(body, header.Index.Value),
        _ => ReceiveProposals(header, body, now),
    };

    /// <summary>
    /// Sends a frame in the lane for forwarding, whose frames keep their order. Only large answers go another way (<c>SendLarge</c>).
    /// </summary>
    private void Send(PeerFrame frame) => send(frame, FrameLane.Forward, null);

    /// <summary>
    /// Sends the frame of one large answer in a lane where other frames may overtake it. The proposal stays open until the transport has
    /// the whole frame.
    /// </summary>
    private void SendLarge(PeerFrame frame, ulong token) => send(frame, FrameLane.BySize, () =>
    {
        proposals.Released(token);

        // A drain may have waited for this answer, and the flush sends its probe.
        self.Tell(FlushRequests.Instance);
    });

    /// <summary>
    /// Decodes the peer's answers to this member's proposals, and passes them to the node. A frame without answers that replies to no
    /// inquiry is the peer's notice about a query that blocks it.
    /// </summary>
    /// <returns>What is wrong with the frame; null if it is valid.</returns>
    private string? ReceiveAnswers(in PeerFrameHeader header, ReadOnlyMemory<byte> body)
    {
        if (!ForwardBody.TryDecode(body, out (ulong, ProposalAnswer)[]? answers, out string? error))
        {
            return error;
        }

        bool repliesToInquiry = header.Accepted;
        if (answers.Length == 0 && !repliesToInquiry)
        {
            node.Tell(new MemberBlocked(peer, BlockingQuery.Decode(header.Index.Value)));
            return null;
        }

        long? inquiry = repliesToInquiry ? header.Index.Value : null;
        node.Tell(new ForwardedAnswers(peer, answers, inquiry) { IsFenced = !repliesToInquiry || header.Term == ForwardBody.Fenced });
        return null;
    }

    /// <summary>
    /// Decodes a frame of the peer's proposals, and submits each new one to this member's node. Duplicates are dropped, and so is a whole
    /// ordered frame that has been overtaken.
    /// </summary>
    /// <returns>What is wrong with the frame; null if it is valid.</returns>
    private string? ReceiveProposals(in PeerFrameHeader header, ReadOnlyMemory<byte> body, TimeSpan now)
    {
        bool sessions = header.Type == PeerFrameType.ForwardSessionPropose;
        if (!ForwardBody.TryDecode(body, sessions, out ForwardedProposal[]? forwarded, out string? error))
        {
            return error;
        }

        _isProbeValid = false;
        ProposalChain? chain = null;
        bool isOrdered = header.Accepted && forwarded.Length > 0;
        if (isOrdered)
        {
            chain = proposals.Link(forwarded[0].Token, forwarded[^1].Token, header.Index.Value);
            if (chain is null)
            {
                return null;
            }
        }

        foreach (ForwardedProposal proposal in forwarded)
        {
            if (!proposals.TryTake(proposal.Token, out ActivityContext trace))
            {
                // A duplicate. Its first copy came too early and was returned, so it is missing from the chain.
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
            Submit(pending, header.Term);
        }

        return null;
    }

    /// <summary>
    /// Submits a peer's proposal to this member's node. It is refused at once if it fails the basic checks, such as for its size. A
    /// proposal that must keep its order gets "outcome unknown" if it may have been meant for an earlier process of this member.
    /// </summary>
    /// <param name="pending">The proposal.</param>
    /// <param name="sentIn">The term in which the peer sent it.</param>
    private void Submit(PeerProposal pending, Term sentIn)
    {
        if (pending.Chain is not null && !HasLedSinceStartBy(sentIn))
        {
            // Any refusal would say that it is in no log, but the frame may repeat one that an earlier process has taken.
            pending.Answer(new OutcomeUnknown("the leader has restarted"));
            return;
        }

        if (ProposalCheck.Refusal(pending.Data.Length, pending.ExpectedTerm, null, link.Settings, pending.Session) is { } refusal)
        {
            pending.Answer(refusal);
            return;
        }

        link.Gate.Submit(pending);
    }

    /// <summary>
    /// True if this member has led in this term or an earlier one since its stream was started. A frame of that term then cannot have gone
    /// to an earlier process of this member.
    /// </summary>
    private bool HasLedSinceStartBy(Term term) => link.Status.FirstLedTerm is { } first && first <= term;

    /// <summary>
    /// Replies to the peer's inquiry with those of its proposals that are not open here, because they never arrived, are answered, or were
    /// lost in a restart.
    /// </summary>
    /// <returns>What is wrong with the frame; null if it is valid.</returns>
    private string? ReceiveInquiry(ReadOnlyMemory<byte> body, long inquiry)
    {
        if (!ForwardBody.TryDecodeInquiry(body, out ulong[]? tokens, out string? error))
        {
            return error;
        }

        // Queued answers go first, so that the peer does not take their proposals for lost. An empty reply shows that this member lives.
        SendAnswers();
        Send(ForwardBody.Encode(proposals.Lost(tokens), ForwardBody.Fenced, link.Id, link.Self, peer, inquiry, Identity));
        return null;
    }
}
