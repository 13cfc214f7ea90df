using System.Runtime.CompilerServices;
using RaftActors.Protocol;
using Xunit;

namespace RaftActors.Tests.Shared;

/// <summary>Finds leaders, and writes through elections. A test that is about the answer to one attempt calls the stream itself.</summary>
internal static class Elections
{
    /// <summary>Waits until one of these members leads and is ready.</summary>
    /// <param name="condition">What else must hold for it.</param>
    public static async Task<RaftStream> LeaderAsync(IReadOnlyList<RaftStream> members, Func<StreamStatus, bool>? condition = null)
    {
        Predicate<StreamStatus> leads = s => s is { Role: Role.Leader, IsReady: true } && condition?.Invoke(s) != false;
        StreamStatus[] all = await Poll.UntilAsync(() => StatusAsync(members), all => Array.Exists(all, leads), what: "a member leads");
        return members[Array.FindIndex(all, leads)];
    }

    /// <summary>Lets the most up-to-date member campaign while no leader is known. Returns the leader once all members are ready.</summary>
    public static async Task<RaftStream> ElectAsync(IReadOnlyList<RaftStream> members)
    {
        StreamStatus[] ready = await Poll.UntilAsync(
            async () =>
            {
                StreamStatus[] all = await StatusAsync(members);
                if (all.All(s => s.Leader.IsNone))
                {
                    await members[all.Index().MaxBy(s => (s.Item.LastEntry.Term, s.Item.LastEntry.Index)).Index].TriggerElectionAsync();
                }

                return all;
            },
            all => all.All(s => s.IsReady && s.Term == all[0].Term) && all.Any(s => s.Role == Role.Leader),
            what: "all members are ready in one term");
        return members[Array.FindIndex(ready, s => s.Role == Role.Leader)];
    }

    /// <summary>Lets this member campaign until it knows a leader.</summary>
    public static Task CampaignAsync(this RaftStream member) => Poll.UntilAsync(
        async () =>
        {
            await member.TriggerElectionAsync();
            return !(await member.GetStatusAsync()).Leader.IsNone;
        },
        what: $"{member} knows a leader");

    /// <summary>Returns the first status that satisfies the condition.</summary>
    public static Task<StreamStatus> UntilAsync(
        this RaftStream member, Func<StreamStatus, bool> condition, [CallerArgumentExpression(nameof(condition))] string what = "") =>
        Poll.UntilAsync(() => member.GetStatusAsync(), condition, what: what);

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

    public static Task<StreamStatus[]> StatusAsync(IEnumerable<RaftStream> members) =>
        Task.WhenAll(members.Select(m => m.GetStatusAsync()));

    private static bool IsTransient(Exception e) =>
        e is ProposalFailedException { Answer: NotLeader or Overloaded or OutcomeUnknown }
            or QueryFailedException { Answer.CanRetry: true }
            or SessionNotOpenedException { LastAnswer: null or NotLeader or Overloaded or OutcomeUnknown };
}
