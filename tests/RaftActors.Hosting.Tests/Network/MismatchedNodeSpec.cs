using Akka.Actor;
using RaftActors.Hosting.Dashboard;
using RaftActors.Hosting.Tests.Monitoring;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Hosting.Tests.Network;

/// <summary>Node 3 is restarted with settings that the healthy majority refuses, and the operator asks with those settings.</summary>
public sealed class MismatchedNodeSpec
{
    private const string New = "0d6f3b8c1a9e47d2b5c8f1e3a7094c6b";
    private const string Mismatch = "is running, but its secret or TLS settings do not match";

    [Theory]
    [InlineData(Site.Secret, New)]
    [InlineData(Site.Secret, null)]
    [InlineData(null, New)]
    public async Task The_majority_must_not_be_given_up_until_it_has_stopped(string? secret, string? changed)
    {
        await using Site site = new(3) { Timeouts = HostCluster.QuickElections };
        ActorSystem[] nodes = await site.NodesAsync(node => node.Secret = secret);
        await nodes[2].GetRaftStream<Add>(Site.Stream).ProposeOnceAsync("1", new Add(1));
        await site.StopAsync(3);
        ActorSystem lone = await site.NodeAsync(3, node => node.Secret = changed);
        string[] status = ["status", "--nodes", string.Join(',', site.Founders.Select(site.AddressOf))];
        string[] recover = ["nodes", "recover", "--node", site.AddressOf(3), "--id", "1", "--id", "2"];

        ProcessResult advice = await ToolAsync(status);
        ProcessResult forced = await ToolAsync([.. recover, "--confirm", "lose data in 1 stream"]);
        ClusterView page = await OwnDashboard.ReadAsync(lone);

        Assert.DoesNotMatch("recover|drain|remove|Restore", advice.MustBe(7, Mismatch).Errors);
        forced.MustBe(1, Mismatch);
        Assert.Contains(" is running, but ", page.Diagnosis!.Problem, StringComparison.Ordinal);
        Assert.Null(page.Diagnosis.Command);
        Assert.Equal(["RunsWithoutAnswering", "RunsWithoutAnswering", "Up"], page.Nodes.Select(node => node.State));

        await site.StopAsync(1, 2);
        (await ToolAsync(status)).MustBe(7, "First:    If the current data of nodes 1 and 2 still exists");
        (await ToolAsync(recover)).MustBe(2, "lose data in 1 stream");

        Task<ProcessResult> ToolAsync(string[] words) =>
            Tool.Program([.. words, "--timeout", "60"]).With("Raft__Secret", changed).RunAsync();
    }
}
