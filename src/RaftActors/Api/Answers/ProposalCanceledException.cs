namespace RaftActors;

/// <summary>A proposal was cancelled by its <see cref="CancellationToken"/>.</summary>
public sealed class ProposalCanceledException : OperationCanceledException
{
    internal ProposalCanceledException(bool isCertainlyNotProposed, CancellationToken cancellationToken)
        : base(
            isCertainlyNotProposed ? "The proposal was cancelled before it was proposed; it is in no log." : "The proposal was cancelled, but it may be in a log already: its outcome is unknown.",
            cancellationToken) => IsCertainlyNotProposed = isCertainlyNotProposed;

    /// <summary>
    /// True if the proposal was removed from a queue: it is in no log and never will be. False if it had already left the queue: it may be
    /// committed, now or later (as with <see cref="OutcomeUnknown"/>).
    /// </summary>
    public bool IsCertainlyNotProposed { get; }
}
