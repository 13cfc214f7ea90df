using System.Diagnostics;
using RaftActors.Internal.MemberState;
using RaftActors.Internal.Wire;
using RaftActors.Remoting;

namespace RaftActors.Internal.Peers;

/// <summary>Proposals that a peer has forwarded to this member: which of them are in hand here, and the answers that wait for their frame.</summary>
/// <param name="seen">What the peer has forwarded before, also to an earlier life of this.</param>
/// <param name="maxFrameBytes">How many bytes of answers share a frame.</param>
/// <param name="maxMessageBytes">The most that the peer would put together.</param>
internal sealed class PeersProposals(TokenWindow seen, int maxFrameBytes, int maxMessageBytes)
{
    private readonly HashSet<ulong> _inHand = [];
    private readonly Dictionary<ulong, ActivityContext> _traces = [];
    private readonly List<(ulong Token, ProposalAnswer Answer)> _answers = [];

    /// <summary>Answers that no frame has taken yet.</summary>
    public IReadOnlyList<(ulong Token, ProposalAnswer Answer)> Answers => _answers;

    /// <summary>Every proposal so far is answered, and every answer is sent.</summary>
    public bool IsIdle => _inHand.Count == 0 && _answers.Count == 0;

    /// <summary>The proposals that come next belong to these traces; those before them that are still here were lost on the way.</summary>
    public void Expect(IEnumerable<TracedWrite> traces)
    {
        _traces.Clear();
        foreach (TracedWrite write in traces)
        {
            _traces[write.Number] = write.Context;
        }
    }

    /// <summary>Takes one in. False when it has come before: a transport may repeat a frame, and nothing must be appended twice for that.</summary>
    public bool TryTake(ulong token, out ActivityContext trace)
    {
        trace = default;
        if (!seen.Add(token))
        {
            return false;
        }

        _inHand.Add(token);
        _traces.Remove(token, out trace);
        return true;
    }

    /// <summary>One is answered.</summary>
    public void Answer(ulong token, ProposalAnswer answer)
    {
        _inHand.Remove(token);
        _answers.Add((token, answer));
    }

    /// <summary>The answers that share the next frame; null when there are none. <see cref="Sent"/> lets go of them.</summary>
    public List<(ulong Token, ProposalAnswer Answer)>? NextFrame()
    {
        if (_answers.Count == 0)
        {
            return null;
        }

        long bytes = 0;
        int count = 0;
        for (; count < _answers.Count; count++)
        {
            int size = SizeOf(count);
            if (count > 0 && bytes + size > maxFrameBytes)
            {
                break;
            }

            if (size > maxMessageBytes - PeerFrameHeader.MaxSize - sizeof(uint))
            {
                // The peer would not put it together, and its client would wait for nothing.
                string reason = $"the answer has {size} bytes, more than members may send each other (max-message-bytes)";
                _answers[count] = (_answers[count].Token, new OutcomeUnknown(reason));
                size = SizeOf(count);
            }

            bytes += size;
        }

        return _answers[..count];
    }

    public void Sent(int answers) => _answers.RemoveRange(0, answers);

    /// <summary>Those of the tokens that nobody here is at: they came never, were answered before, or an earlier life of this had them.</summary>
    public (ulong Token, ProposalAnswer Answer)[] Lost(ulong[] tokens) =>
    [
        .. tokens.Where(t => !_inHand.Contains(t))
            .Select(t => (t, (ProposalAnswer)new OutcomeUnknown("the proposal, or its answer, was lost on the way between members"))),
    ];

    private int SizeOf(int answer) => AnswerCodec.Size(_answers[answer].Answer) + sizeof(ulong);
}
