using System.Net.Http.Json;
using Xunit.Abstractions;

namespace RaftActors.Hosting.Tests;

/// <summary>A context on <c>UseRaft</c>, sharded actors on <c>WithRaftCluster</c>, and their backup folder, of release 0.6.0.</summary>
public sealed class ReleasedClubSpec(ITestOutputHelper output) : ReleasedApplicationSpec("1b85474e", "Club", output)
{
    protected override string Backup => Released("backups");

    [Fact]
    public async Task An_empty_node_must_wait_in_its_migration_and_then_be_restored_to_the_moment_before_the_deletion()
    {
        StartClub([1]);
        Assert.Contains($"raftactors restore --from {Backup}", await Nodes.LoggedAsync(1, "does not serve"), StringComparison.Ordinal);
        Assert.Null(await Nodes.TrySendAsync(1, HttpMethod.Get, "/members"));
        await Nodes.KillAsync(1);

        await RestoreAsync("--until", (string)Expected["moment"]!);

        StartClub([1]);
        await CheckAsync([1], "before");
    }

    [Fact]
    public async Task A_database_that_the_restore_has_left_out_must_start_empty_before_the_restored_stream_runs()
    {
        StartClub([1]);
        await Nodes.LoggedAsync(1, "does not serve");
        await Nodes.KillAsync(1);

        await RestoreAsync("--stream", "raft-persistence");

        StartClub([1]);
        Assert.Equal("[]", (await Nodes.GetAsync(1, "/members")).Body);
        Assert.Equal(Expected["now"]!["orders"]!.ToJsonString(), (await Nodes.GetAsync(1, "/orders")).Body);
    }

    protected override Task StartAndCheckAsync(int[] nodes, params string[] options)
    {
        StartClub(nodes, options);
        return CheckAsync(nodes, "now");
    }

    private void StartClub(int[] nodes, params string[] options) => Start(
        nodes,
        hocon: "",
        [$"--Raft:BackupPath={Backup}", "--Raft:BackupRetention=3650d", "--Raft:WaitForAllFounders=true", .. options]);

    private async Task CheckAsync(int[] nodes, string state)
    {
        // Two waits, because the leases of the earlier processes begin to expire only once the nodes have started.
        await Task.WhenAll(nodes.Select(node => Nodes.GetAsync(node, "/health/live")));
        foreach (int node in nodes)
        {
            await Nodes.GetAsync(node, "/health/ready");
            await AssertAnswersAsync(node, state);
        }

        using HttpResponseMessage response = await Nodes.Http.PostAsJsonAsync(Nodes.UrlOf(1, "/members"), new { Name = "newcomer" });
        Assert.Equal((int)Expected["nextId"]![state]!, await response.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<int>());
        foreach (int node in nodes)
        {
            Assert.Contains("newcomer", (await Nodes.GetAsync(node, "/members")).Body, StringComparison.Ordinal);
        }
    }
}
