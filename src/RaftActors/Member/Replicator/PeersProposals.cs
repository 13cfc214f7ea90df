using System.Diagnostics;
using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Network.Frames;

namespace RaftActors.Internal.Members.Replicator;

/// <summary>Proposals that a peer has forwarded to this member: which of them are in hand here, and the answers that wait for their frame.</summary>
/// <param name="seen">What the peer has forwarded before, also to an earlier life of this.</param>
/// <param name="maxFrameBytes">How many bytes of answers share a frame.</param>
/// <param name="largeBytes">A result above this has a frame of its own, which others may overtake.</param>
internal sealed class PeersProposals(TokenWindow seen, int maxFrameBytes, int largeBytes)
{
    private readonly HashSet<ulong> _inHand = [];
    private readonly Dictionary<ulong, ActivityContext> _traces = [];
    private readonly List<(ulong Token, ProposalAnswer Answer)> _answers = [];
    private ProposalChain _chain = ProposalChain.Broken;
    private ulong _chainEnd;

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

    /// <summary>The chain of a new frame whose proposals must keep their order.</summary>
    /// <param name="first">Its first token.</param>
    /// <param name="last">Its last token.</param>
    /// <param name="link">How far the token of their predecessor is below the first; 0 begins a chain.</param>
    /// <returns>Null if the frame is a repetition, or has been overtaken by a later one or by an inquiry. It must be dropped.</returns>
    public ProposalChain? Link(ulong first, ulong last, long link)
    {
        if (seen.IsPassed(first))
        {
            return null;
        }

        if (link != 0 && first - (ulong)link != _chainEnd)
        {
            return ProposalChain.Broken;
        }

        seen.Pass(_chainEnd = last);
        return link == 0 ? _chain = new ProposalChain() : _chain;
    }

    /// <summary>One is answered. A large one stays in hand until it is <see cref="Released"/>, or an inquiry would call it lost.</summary>
    public void Answer(ulong token, ProposalAnswer answer)
    {
        if (!IsLarge(answer))
        {
            _inHand.Remove(token);
        }

        _answers.Add((token, answer));
    }

    public bool IsLarge(ProposalAnswer answer) => answer is ProposalCommitted committed && committed.Result.Length > largeBytes;

    /// <summary>The transport has the last fragment of a large answer, or that is given up.</summary>
    public void Released(ulong token) => _inHand.Remove(token);

    /// <summary>The answers that share the next frame; null when there are none. <see cref="Sent"/> lets go of them.</summary>
    public List<(ulong Token, ProposalAnswer Answer)>? NextFrame()
    {
        long bytes = 0;
        int count = 0;
        for (; count < _answers.Count; count++)
        {
            int size = SizeOf(count);
            if (count > 0 && (bytes + size > maxFrameBytes || IsLarge(_answers[0].Answer) || IsLarge(_answers[count].Answer)))
            {
                break;
            }

            bytes += size;
        }

        return count == 0 ? null : _answers[..count];
    }

    public void Sent(int answers) => _answers.RemoveRange(0, answers);

    /// <summary>Those of the tokens that nobody here is at: they came never, were answered before, or an earlier life of this had them.</summary>
    /// <remarks>The peer may propose them again, so none joins a chain if it still arrives.</remarks>
    public (ulong Token, ProposalAnswer Answer)[] Lost(ulong[] tokens)
    {
        ProposalAnswer lost = new OutcomeUnknown("the proposal, or its answer, was lost on the way between members");
        ulong[] unknown = Array.FindAll(tokens, token => !_inHand.Contains(token));
        Array.ForEach(unknown, seen.Pass);
        return Array.ConvertAll(unknown, token => (token, lost));
    }

    private int SizeOf(int answer) => AnswerCodec.Size(_answers[answer].Answer) + sizeof(ulong);
}
