using Akka.Hosting;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Operations;

/// <summary>A node answers the tool before it has started all its streams. A command for all of them must not leave one out.</summary>
[Collection(VirtualTime.Name)]
public sealed class StartingNodeSpec
{
    private readonly TaskCompletionSource _mayGoOn = new();
    private bool _isHeld;

    [Theory]
    [InlineData("nodes drain --id 3")]
    [InlineData("members remove --all-streams --id 3")]
    public async Task A_change_of_all_streams_waits_for_the_start(string command)
    {
        await using VirtualHosts cluster = await FoundAsync(3);
        Task start = await RestartHalfwayAsync(cluster);

        (int code, string output) = await RunAsync(cluster, $"{command} --timeout 3".Split(' '));
        Assert.NotEqual(0, code);
        Assert.Contains("does not run second now, because the node is starting or stopping. Nothing was changed", output);

        Task<(int Code, string Output)> waiting = RunAsync(cluster, command.Split(' '));
        await Task.Delay(TimeSpan.FromSeconds(5));
        _mayGoOn.SetResult();
        await start;
        Assert.True((await waiting).Code == 0, (await waiting).Output);
        foreach (string name in (string[])["first", "second"])
        {
            Assert.Equal([1u, 2u], (await cluster.Stream(2, name).GetStatusAsync()).Membership.Members.Select(member => member.Id.Value));
        }
    }

    [Fact]
    public async Task A_drain_is_refused_by_a_node_that_has_a_stream_offline()
    {
        await using VirtualHosts cluster = await FoundAsync(3);
        cluster.MachineOf(1).IsDiskBroken = true;

        // The write makes node 1 meet its broken disk. Its outcome does not matter.
        await Record.ExceptionAsync(() => cluster.System(2).GetRaftStream<Add, long>("second").ProposeAsync(new Add(1)));
        await Poll.UntilAsync(async () => (await cluster.Stream(1, "second").GetStatusAsync()).Health == StreamHealth.Failed);

        (int code, string output) = await RunAsync(cluster, "nodes", "drain", "--id", "3");

        Assert.NotEqual(0, code);
        Assert.Matches("does not know the members of stream (first|second), which is offline.*Nothing was changed", output);
    }

    [Fact]
    public async Task A_backup_and_a_purge_name_the_stream_that_does_not_run_yet()
    {
        await using VirtualHosts cluster = await FoundAsync(1);
        string[] backup = ["backup", "--all-streams", "--out", cluster.Folder.File("all.backup")];
        Task start = await RestartHalfwayAsync(cluster);

        (int code, string output) = await RunAsync(cluster, backup);
        Assert.NotEqual(0, code);
        Assert.Contains("Stream second cannot be backed up now", output);
        (code, output) = await RunAsync(cluster, "purge", "--confirm", "purge deleted data");
        Assert.NotEqual(0, code);
        Assert.Contains("stream second: the node is starting or stopping", output);

        _mayGoOn.SetResult();
        await start;
        (code, output) = await RunAsync(cluster, backup);
        Assert.True(code == 0, output);
        Assert.Contains("\"stream\":\"second\"", output);
    }

    [Fact]
    public async Task A_purge_by_ID_does_not_pass_over_a_node_that_has_not_started_that_stream()
    {
        await using VirtualHosts cluster = await FoundAsync(3);
        Task start = await RestartHalfwayAsync(cluster);

        (int code, string output) = await PurgeAsync("second");
        Assert.True(code != 0, output);
        Assert.Contains("stream second: the node is starting or stopping", output);
        (code, output) = await PurgeAsync("first");
        Assert.True(code == 0, output);

        _mayGoOn.SetResult();
        await start;

        Task<(int Code, string Output)> PurgeAsync(string name) =>
            RunAsync(cluster, "purge", "--stream", $"{cluster.Stream(2, name).Id}", "--confirm", "purge deleted data");
    }

    private static Task<(int Code, string Output)> RunAsync(VirtualHosts cluster, params string[] words) =>
        cluster.RunToolAsync([.. words, "--node", cluster.Address(1), "--system", cluster.Name]);

    private async Task<VirtualHosts> FoundAsync(int nodes)
    {
        VirtualHosts cluster = new(nodes, streams: akka => akka
            .WithRaftStream<Counter>("first")
            .AddStartup((_, _) => _isHeld ? _mayGoOn.Task : Task.CompletedTask)
            .WithRaftStream<Counter>("second"));
        await cluster.StartAllAsync();
        await cluster.ElectAsync();
        return cluster;
    }

    private async Task<Task> RestartHalfwayAsync(VirtualHosts cluster)
    {
        await cluster.StopAsync(1);
        _isHeld = true;
        Task start = cluster.StartAsync(1);
        await Task.Delay(TimeSpan.FromSeconds(5));
        return start;
    }
}
