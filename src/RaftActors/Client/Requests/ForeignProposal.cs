using System.Diagnostics;
using RaftActors.Internal.Diagnostics;

namespace RaftActors.Internal.Client.Requests;

/// <summary>Proposed with a message. Its client may be in another process, and of any build.</summary>
internal abstract class ForeignProposal(ReadOnlyMemory<byte> data, ulong key, Term expectedTerm, bool forward)
    : PendingProposal(data, key, expectedTerm, forward)
{
    /// <summary>The span of the client that sent it.</summary>
    public ActivityContext ClientSpan { get; init; }

    /// <summary>The largest result that can reach the sender.</summary>
    public int MaxResultBytes { get; init; } = int.MaxValue;

    protected override ActivityContext Caller => ClientSpan;

    /// <summary>Why a member does not take such a command; null if it does.</summary>
    public static ProposalRefused? Refusal(StreamLink link, int length, Term expectedTerm, TimeSpan? timeout, SessionSerial session)
    {
        if (link.Definition.WhyClosedToClients is { } reason)
        {
            return new ProposalRefused(RefusalCode.Invalid, reason);
        }

        ProposalRefused? refusal = ProposalCheck.Refusal(length, expectedTerm, timeout, link.Settings, session);
        if (refusal is not null)
        {
            RaftMeter.Failed(link, refusal);
        }

        return refusal;
    }

    protected sealed override void Deliver(ProposalAnswer answer)
    {
        if (answer is ProposalCommitted { Result.Length: var bytes } && bytes > MaxResultBytes)
        {
            answer = PayloadLimits.OfResult(PayloadLimits.ExceedsFrame("result", bytes, MaxResultBytes));
        }

        Reply(answer);
    }

    protected abstract void Reply(ProposalAnswer answer);
}
