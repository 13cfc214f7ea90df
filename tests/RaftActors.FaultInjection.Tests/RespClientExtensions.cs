using KvServer.Client;
using RaftActors.Tests.Shared;

namespace RaftActors.FaultInjection.Tests;

internal static class RespClientExtensions
{
    /// <summary>Repeats a command that does no harm twice until it gets a final answer: any pause can start an election.</summary>
    public static Task<Outcome> SettledAsync(this RespClient client, params string[] words) => Poll.UntilAsync(
        () => client.TryAsync(words),
        outcome => client.IsBroken || !(outcome.MayRetry || outcome.Kind == OutcomeKind.Unknown),
        TestCluster.Patience,
        $"a final answer to {string.Join(' ', words)}");

    /// <summary>The same for a command that must succeed.</summary>
    public static async Task<RespReply> AcknowledgedAsync(this RespClient client, params string[] words)
    {
        Outcome outcome = await client.SettledAsync(words);
        Assert.True(outcome.IsAcknowledged, $"{string.Join(' ', words)}: {outcome.Reason}");
        return outcome.Reply!;
    }
}
