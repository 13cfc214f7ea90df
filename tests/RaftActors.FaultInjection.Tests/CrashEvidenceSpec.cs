using KvServer.Client;

namespace RaftActors.FaultInjection.Tests;

/// <summary>Followers learn of a killed leader from its sockets.</summary>
public sealed class CrashEvidenceSpec
{
    [Fact]
    public async Task Killed_leader_must_be_replaced_although_no_election_timeout_elapses()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            3,
            "raft-actors.stream-defaults { election-timeout-min = 5m, election-timeout-max = 6m, session-timeout = 1h }",
            withSql: 0);
        int leader = await cluster.Nodes.WaitForLeaderAsync(TestCluster.Patience);
        await using (RespClient client = await cluster.ConnectAsync(leader))
        {
            await client.AcknowledgedAsync("SET", "a", "1");
        }

        await cluster.Nodes.WaitForAgreementAsync(TestCluster.Patience);

        await cluster.Nodes.KillAsync(leader);

        await using RespClient next = await cluster.ConnectAsync(await cluster.Nodes.WaitForLeaderAsync(TestCluster.Patience));
        Assert.Equal("1", (await next.AcknowledgedAsync("GET", "a")).Text);
        await cluster.LoggedAsync("the leader has closed its connection and refuses a new one", cluster.Nodes.NodeIds);
    }
}
