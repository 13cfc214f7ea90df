using KvServer.Client;
using KvServer.Server;

namespace KvServer.Tests;

/// <summary>What a client is told when the log refuses for good.</summary>
[Trait("Tier", "Quick")]
public sealed class RefusalsSpec : RespServerFixture
{
    // No leader comes, so the server waits all of this time.
    internal override ServerOptions Configure(ServerOptions options) =>
        base.Configure(options) with { MaxProposals = 4, LeaderWait = TimeSpan.FromMilliseconds(50) };

    [Theory]
    [InlineData("NoLeader", "NOLEADER", OutcomeKind.Refused, true)]
    [InlineData("Overloaded", "OVERLOADED", OutcomeKind.Refused, true)]
    [InlineData("TooLarge", "TOOLARGE", OutcomeKind.Refused, false)]
    [InlineData("Stopping", "STOPPING", OutcomeKind.Refused, true)]
    [InlineData("Refused", "REFUSED", OutcomeKind.Refused, false)]
    [InlineData("Unknown", "UNKNOWN", OutcomeKind.Unknown, false)]
    [InlineData("NoSession", "NOSESSION", OutcomeKind.Refused, false)]
    public async Task Error_must_say_what_may_be_concluded(string outcome, string code, OutcomeKind kind, bool mayRetry)
    {
        RespClient client = await ConnectAsync();
        Log.OnPropose = _ => WriteOutcome.Not(Enum.Parse<WriteOutcomeKind>(outcome), "because\r\nof this");
        Outcome concluded = await client.TryAsync("SET", "a", "1");
        Assert.Equal(code, concluded.Code);
        Assert.Equal(kind, concluded.Kind);
        Assert.Equal(mayRetry, concluded.MayRetry);
        Assert.EndsWith("because of this", concluded.Reason, StringComparison.Ordinal);
        Log.OnPropose = _ => null;
        Assert.Equal("(nil)", (await client.SendAsync("GET", "a")).ToString());
    }

    [Fact]
    public async Task Read_without_a_leader_must_be_refused_and_a_stale_one_served()
    {
        RespClient client = await ConnectAsync();
        await client.SendAsync("SET", "a", "1");
        Log.OnBarrier = () => new ReadOutcome(false, true, "no leader is known");
        Assert.Equal("(error) NOLEADER not read: no leader is known", (await client.SendAsync("GET", "a")).ToString());
        await client.SendAsync("RAFT", "READ", "stale");
        Assert.Equal("1", (await client.SendAsync("GET", "a")).Text);
    }
}
