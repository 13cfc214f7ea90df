using Akka.Actor;
using RaftActors.Administration;

namespace RaftActors.Internal.Operations.Nodes;

/// <summary>
/// The request <c>relay MILLISECONDS REQUEST</c>: a node passes a request on to the leader for an operator, who may be unable to reach
/// the leader's address. The reply is one line with the answer, or two: <c>refused</c> or <c>silent</c>, and the reason.
/// </summary>
internal static class LeaderRelay
{
    public const string Verb = "relay";
    private const string Refused = "refused";
    private const string Silent = "silent";

    public static string Request(string verb, TimeSpan timeout) => $"{Verb} {MembershipWords.Milliseconds(timeout)} {verb}";

    /// <summary>The leader's answer, from the lines of the node's reply.</summary>
    /// <exception cref="NodeUnreachableException">The leader refused, or did not answer the node.</exception>
    public static string AnswerOf(IReadOnlyList<string> lines) =>
        lines is [var kind, var reason] ? throw new NodeUnreachableException(reason) { HasAnswered = kind == Refused } : lines[0];

    public static async Task<AdminReply> RunAsync(ExtendedActorSystem system, string verb, TimeSpan timeout)
    {
        try
        {
            string self = system.Provider.DefaultAddress.ToString();
            Task<string> answer = new AdminChannel(system).FollowLeaderAsync(self, system.Name, verb, timeout, CancellationToken.None);
            return new AdminReply(true, [await answer.ConfigureAwait(false)]);
        }
        catch (NodeUnreachableException e)
        {
            return new AdminReply(true, [e.HasAnswered ? Refused : Silent, e.Message]);
        }
    }
}
