using System.Diagnostics;
using RaftActors.Internal.Diagnostics;

namespace RaftActors.Internal.Client.Requests;

/// <summary>A proposal that came as an actor message. Its client may be in another process, and of any build.</summary>
internal abstract class ForeignProposal(ReadOnlyMemory<byte> data, ulong key, Term expectedTerm, bool forward)
    : PendingProposal(data, key, expectedTerm, forward)
{
    /// <summary>The trace span of the client that sent the proposal; the default value if it is not traced.</summary>
    public ActivityContext ClientSpan { get; init; }

    /// <summary>The size of the largest result that can reach the sender. A larger one is replaced by an error.</summary>
    public int MaxResultBytes { get; init; } = int.MaxValue;

    protected override ActivityContext Caller => ClientSpan;

    /// <summary>
    /// Returns why the member refuses such a command from a client's message; null if it accepts it. The stream may be closed to clients,
    /// or the command may fail <see cref="ProposalCheck"/>, which counts in the metrics.
    /// </summary>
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

    /// <summary>
    /// Sends the answer to the client. A result that is too large to reach it is replaced by an error which says that the command was
    /// applied.
    /// </summary>
    protected sealed override void Deliver(ProposalAnswer answer)
    {
        if (answer is ProposalCommitted { Result.Length: var bytes } && bytes > MaxResultBytes)
        {
            answer = PayloadLimits.OfResult(PayloadLimits.ExceedsFrame("result", bytes, MaxResultBytes));
        }

        Reply(answer);
    }

    /// <summary>Sends the final answer to the client.</summary>
    protected abstract void Reply(ProposalAnswer answer);
}
