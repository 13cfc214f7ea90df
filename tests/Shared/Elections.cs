using Xunit;

namespace RaftActors.Tests.Shared;

/// <summary>Writes and reads that survive an election. A test that is about the answer to one attempt calls the stream itself.</summary>
internal static class Elections
{
    /// <summary>Commits an entry once: it is proposed again only while it was certainly not accepted.</summary>
    /// <param name="repeatable">A second copy in the log does no harm, so an unknown outcome is retried too.</param>
    public static async Task<ProposalCommitted> WriteAsync(this RaftStream stream, ReadOnlyMemory<byte> data, bool repeatable = false)
    {
        ProposalAnswer answer = await Poll.UntilAsync(
            () => stream.ProposeAsync(data),
            answer => !(answer is NotLeader or Overloaded || (repeatable && answer is OutcomeUnknown)),
            what: $"{stream} commits an entry");
        Assert.True(answer is ProposalCommitted, $"Not committed by {stream}: {answer}");
        return (ProposalCommitted)answer;
    }

    /// <summary>Applies a command exactly once, under an idempotency key of its own.</summary>
    public static Task<TResult> WriteAsync<TCommand, TResult>(this RaftStream<TCommand, TResult> stream, TCommand command)
        where TCommand : notnull
    {
        string key = Guid.NewGuid().ToString("N");
        return RetryAsync(() => stream.ProposeOnceAsync(key, command));
    }

    /// <summary>Repeats a query, or a command that does no harm twice, while it fails for lack of a leader.</summary>
    public static Task<T> RetryAsync<T>(Func<Task<T>> call) => Poll.RetryAsync(call, IsTransient);

    private static bool IsTransient(Exception e) =>
        e is ProposalFailedException { Answer: NotLeader or Overloaded or OutcomeUnknown }
            or QueryFailedException { Answer.CanRetry: true }
            or SessionNotOpenedException { LastAnswer: null or NotLeader or Overloaded or OutcomeUnknown };
}
