using System.Diagnostics;
using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Network.Frames;

namespace RaftActors.Internal.Members.Replicator;

/// <summary>
/// On a leader: the proposals that one peer has forwarded to this member. It detects duplicates and gaps in their order, knows which are
/// still open, and gathers their answers into frames. Runs in that peer's replicator.
/// </summary>
/// <param name="seen">The tokens that the peer has sent before. They outlive a restart of the replicator.</param>
/// <param name="maxFrameBytes">How many bytes of answers may share a frame.</param>
/// <param name="largeBytes">A result above this size gets a frame of its own, which others may overtake.</param>
internal sealed class PeersProposals(TokenWindow seen, int maxFrameBytes, int largeBytes)
{
    /// <summary>
    /// The tokens (ids) of the peer's proposals that have no answer yet, or whose large answer is still being sent. If the peer asks about
    /// any other token, it is reported as lost.
    /// </summary>
    private readonly HashSet<ulong> _open = [];

    /// <summary>The trace contexts that the peer has announced for its next proposals, by token.</summary>
    private readonly Dictionary<ulong, ActivityContext> _traces = [];

    /// <summary>The answers that wait for their frame, in the order in which they were given.</summary>
    private readonly List<(ulong Token, ProposalAnswer Answer)> _answers = [];

    /// <summary>
    /// The current chain: the sequence of the peer's proposals that must enter the log in their order. Once one of them is returned to the
    /// peer, the chain is broken, and so the rest are returned too. It is also broken until a frame starts one.
    /// </summary>
    private ProposalChain _chain = ProposalChain.Broken;

    /// <summary>
    /// The token (id) of the last proposal in the peer's current ordered sequence. The next frame must name it as its predecessor;
    /// otherwise a frame in between was lost.
    /// </summary>
    private ulong _chainEnd;

    /// <summary>The answers that have not been sent to the peer yet, with the tokens of their proposals.</summary>
    public IReadOnlyList<(ulong Token, ProposalAnswer Answer)> Answers => _answers;

    /// <summary>True if every proposal of the peer is answered, and every answer is sent.</summary>
    public bool IsIdle => _open.Count == 0 && _answers.Count == 0;

    /// <summary>
    /// Remembers the trace contexts of the peer's next proposals. Any that are left from earlier proposals are dropped, because those were
    /// lost on the way.
    /// </summary>
    public void Expect(IEnumerable<TracedWrite> traces)
    {
        _traces.Clear();
        foreach (TracedWrite write in traces)
        {
            _traces[write.Number] = write.Context;
        }
    }

    /// <summary>Registers a proposal of the peer as open, and returns its trace context if one was announced.</summary>
    /// <returns>False if the token was seen before. A transport may repeat a frame, and that must not append anything twice.</returns>
    public bool TryTake(ulong token, out ActivityContext trace)
    {
        trace = default;
        if (!seen.Add(token))
        {
            return false;
        }

        _open.Add(token);
        _traces.Remove(token, out trace);
        return true;
    }

    /// <summary>
    /// Finds the chain for a new frame whose proposals must keep their order. A chain is such a sequence of one peer's proposals: once one
    /// is returned to the peer, so are the rest. A frame that starts or continues a chain becomes its end.
    /// </summary>
    /// <param name="first">The frame's first token.</param>
    /// <param name="last">The frame's last token.</param>
    /// <param name="link">How far the token of its predecessor is below <paramref name="first"/>; 0 starts a new chain.</param>
    /// <returns>
    /// A broken chain if the predecessor has not arrived. Null if the frame must be dropped, because it is a duplicate, or a later frame or
    /// an inquiry has overtaken it.
    /// </returns>
    public ProposalChain? Link(ulong first, ulong last, long link)
    {
        if (seen.IsPassed(first))
        {
            return null;
        }

        bool startsChain = link == 0;
        if (!startsChain && first - (ulong)link != _chainEnd)
        {
            return ProposalChain.Broken;
        }

        _chainEnd = last;
        seen.Pass(last);
        if (startsChain)
        {
            _chain = new ProposalChain();
        }

        return _chain;
    }

    /// <summary>
    /// Queues the answer to one of the peer's proposals. With a large answer, the proposal stays open until <see cref="Released"/>, because
    /// an inquiry could overtake that answer and would report the proposal as lost.
    /// </summary>
    public void Answer(ulong token, ProposalAnswer answer)
    {
        if (!IsLarge(answer))
        {
            _open.Remove(token);
        }

        _answers.Add((token, answer));
    }

    /// <summary>True if an answer's result is so large that it gets a frame of its own, which other answers may overtake.</summary>
    public bool IsLarge(ProposalAnswer answer) => answer is ProposalCommitted committed && committed.Result.Length > largeBytes;

    /// <summary>
    /// Closes a proposal with a large answer, because the transport has that answer's last fragment, or sending it was given up.
    /// </summary>
    public void Released(ulong token) => _open.Remove(token);

    /// <summary>
    /// Returns the oldest answers that fit into one frame; null if none waits. A large answer is always alone. The answers stay queued
    /// until <see cref="Sent"/> removes them.
    /// </summary>
    public List<(ulong Token, ProposalAnswer Answer)>? NextFrame()
    {
        long bytes = 0;
        int count = 0;
        for (; count < _answers.Count; count++)
        {
            int size = SizeOf(count);
            bool mayShareFrame = !IsLarge(_answers[0].Answer) && !IsLarge(_answers[count].Answer);
            if (count > 0 && (!mayShareFrame || bytes + size > maxFrameBytes))
            {
                break;
            }

            bytes += size;
        }

        return count == 0 ? null : _answers[..count];
    }

    /// <summary>Removes this many of the oldest answers from the queue, because their frame has been sent.</summary>
    public void Sent(int answers) => _answers.RemoveRange(0, answers);

    /// <summary>
    /// Answers the peer's inquiry about overdue proposals: returns <c>OutcomeUnknown</c> for each of these tokens that is not open here.
    /// Such a proposal never arrived, was answered already, or was lost in a restart.
    /// </summary>
    /// <remarks>
    /// The peer may propose them again, so the tokens are fenced: an ordered frame with one of them that still arrives is dropped.
    /// </remarks>
    public (ulong Token, ProposalAnswer Answer)[] Lost(ulong[] tokens)
    {
        ProposalAnswer lost = new OutcomeUnknown("the proposal, or its answer, was lost on the way between members");
        ulong[] unknown = Array.FindAll(tokens, token => !_open.Contains(token));
        Array.ForEach(unknown, seen.Pass);
        return Array.ConvertAll(unknown, token => (token, lost));
    }

    /// <summary>The bytes that the queued answer at this position takes in a frame, including its token.</summary>
    private int SizeOf(int answer) => AnswerCodec.Size(_answers[answer].Answer) + sizeof(ulong);
}
