using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Client.Requests;

namespace RaftActors.Internal.Operations.State;

/// <summary>One attempt at a <see cref="StateRequest"/> on a member of this node.</summary>
internal static class LocalState
{
    // After this time another member is asked, unless the query has begun.
    private static readonly TimeSpan StartWithin = TimeSpan.FromSeconds(5);

    public static async Task<StateOutcome> ReadAsync(
        RaftStream member, StateRequest request, ReadOnlyMemory<byte> bytes, TimeSpan left, CancellationToken ending)
    {
        OperatorQuery query = new(bytes, request.IsSql, request.Action == StateAction.Preview);
        if (query.IsPreview && ProposalCheck.Refusal(bytes.Length, Term.Zero, null, member.Link.Settings) is { } tooLarge)
        {
            return new(StateOutcomeKind.Refused, Sentence(tooLarge.Reason));
        }

        // The bytes only let other members recognize a query that blocks this one.
        LocalRead read = new((byte[])[OperatorChange.Kind, .. bytes.Span], isBarrier: false, ReadConsistency.Linearizable)
        {
            OfOperator = query,
            Deadline = member.Clock.Now + (left < StartWithin ? left : StartWithin),
            RunDeadline = member.Clock.Now + left,
            Cancellation = ending,
        };
        member.Link.Gate.Submit(read);
        return await read.Task.WaitAsync(ending).ConfigureAwait(false) switch
        {
            ReadCompleted when query.Rejection is { } why => new(StateOutcomeKind.Rejected, why),
            ReadCompleted done => new(StateOutcomeKind.Done, "", done.AppliedIndex.Value) { Data = done.Result },
            ReadFailed failed => new(
                read.HasStarted && (!failed.CanRetry || failed.Reason == PendingRead.RanTooLong)
                    ? StateOutcomeKind.Refused
                    : StateOutcomeKind.Unavailable,
                Sentence(failed.Reason)),
            var other => throw new InvalidOperationException($"{other} is not an answer to a read."),
        };
    }

    public static async Task<StateOutcome> ChangeAsync(RaftStream member, StateRequest request, ReadOnlyMemory<byte> bytes, TimeSpan left)
    {
        // Half of it, because the date is by the operator's clock.
        double known = member.Link.Settings.IdempotencyKeyRetention.TotalSeconds / 2;
        if (request.IsRepeated && Math.Abs(member.Clock.Date.ToUnixTimeSeconds() - StateRequest.DateOf(request.Key)!.Value) > known)
        {
            return new(StateOutcomeKind.Refused, "It is not repeated, because its key is older than half of idempotency-key-retention.");
        }

        byte[] entry = OperatorChange.Encode(request.Key, request.IsSql, bytes.Span);
        ProposalAnswer? answer = ProposalCheck.Refusal(entry.Length, Term.Zero, null, member.Link.Settings);
        if (answer is null)
        {
            LocalProposal proposal = new(entry, new ProposeOptions { Forward = false }) { IsOfOperator = true };
            proposal.Deadline = member.Clock.Now + left;
            member.Link.Gate.Submit(proposal);
            answer = await proposal.Task.ConfigureAwait(false);
        }

        return OutcomeOf(answer);
    }

    private static StateOutcome OutcomeOf(ProposalAnswer answer) => answer switch
    {
        ProposalCommitted committed => OutcomeOf(committed.Result.Span),
        NotLeader => new(StateOutcomeKind.Unavailable, "The stream has no leader."),
        ProposalRefused { Code: RefusalCode.Stopping or RefusalCode.StreamNotFound or RefusalCode.TermChanged } refused =>
            new(StateOutcomeKind.Unavailable, Sentence(refused.Reason)),
        ProposalRefused refused => new(StateOutcomeKind.Refused, Sentence(refused.Reason)),
        Overloaded overloaded => new(StateOutcomeKind.Unavailable, Sentence(overloaded.Reason)),
        _ => new(StateOutcomeKind.Unknown, Sentence((answer as OutcomeUnknown)?.Reason ?? ((CommittedNotApplied)answer).Reason)),
    };

    private static StateOutcome OutcomeOf(ReadOnlySpan<byte> reply)
    {
        try
        {
            ObjectCodec.ThrowIfFailure(reply);
        }
        catch (ProposalFailedException e)
        {
            return e.Answer is Overloaded keysFull ? new(StateOutcomeKind.Refused, Sentence(keysFull.Reason))
                : ObjectCodec.IsCommandFailure(reply) ? OutcomeOf(e.Answer) with { Kind = StateOutcomeKind.Rejected }
                : OutcomeOf(e.Answer);
        }

        if (ObjectCodec.IsRejection(reply))
        {
            return new(StateOutcomeKind.Rejected, ObjectCodec.DecodeRejection(reply).Message);
        }

        (long index, string summary) = OperatorChange.DecodeReply(reply);
        return new(StateOutcomeKind.Done, summary, index);
    }

    private static string Sentence(string reason) =>
        reason is [var first, .. var rest] ? $"{char.ToUpperInvariant(first)}{rest.TrimEnd('.')}." : reason;
}
