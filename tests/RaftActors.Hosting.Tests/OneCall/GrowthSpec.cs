using RaftActors.EntityFrameworkCore;
using RaftActors.Hosting.Tests.Backup;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Hosting.Tests.Database;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.OneCall;

/// <summary><c>raftactors nodes add</c>, beginning with one node.</summary>
[Collection(VirtualTime.Name)]
public sealed class GrowthSpec : IAsyncLifetime
{
    private readonly SeededBlogs _blogs = new(1);

    private VirtualHosts Hosts => _blogs.Hosts;

    public Task InitializeAsync() => _blogs.StartAsync(1);

    public async Task DisposeAsync() => await _blogs.DisposeAsync();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task One_node_must_grow_to_three_without_a_failed_or_slow_write(bool isJoinSet)
    {
        _blogs.Services = host =>
        {
            host.Configuration["Raft:Join"] = $"{isJoinSet}";
            Array.ForEach([2, 3], node => host.Configuration[$"Raft:Nodes:{node}"] = Hosts.Address(node));
        };
        Task started = Task.WhenAll(_blogs.StartAsync(2), _blogs.StartAsync(3));
        Task<(int Code, string Output)> added = AddAsync((2, 2), (3, 3));
        int writes = 0;
        for (; !(added.IsCompleted && (started.IsCompleted || (await added).Code != 0)); await Blogs.WaitAsync(0.05))
        {
            Assert.InRange((await Blogs.TimeAsync(() => _blogs.AddAsync(1, $"{writes++}"))).TotalSeconds, 0, 0.5);
        }

        BackedUpBank.Expect(await added, 0, "Done");
        await Hosts.ReadyAsync();
        BackedUpBank.Expect(await AddAsync((2, 2), (3, 3)), 0, "^Done");
        Hosts.MachineOf(1).Kill();
        await _blogs.AddAsync(2, "without the first");
        Assert.Equal(writes + 2, (await _blogs.NamesAsync(3)).Length);
    }

    [Fact]
    public async Task Node_that_is_absent_or_has_another_ID_or_a_cluster_of_its_own_must_be_refused()
    {
        await Hosts.StartHostAsync(
            2,
            host => host.Services.AddRaftDatabase(SeededBlogs.Main),
            (akka, _) => akka.WithRaft(raft => (raft.NodeId, raft.Nodes["2"]) = (2, Hosts.Address(2))));

        BackedUpBank.Expect(await AddAsync((3, 2)), 1, "is node 2, not node 3", "Nothing was changed");
        BackedUpBank.Expect(await AddAsync((2, 2)), 1, "a cluster of its own", "Nothing was changed");
        BackedUpBank.Expect(await AddAsync((3, 3)), 7, Hosts.Address(3));
        BackedUpBank.Expect(await AddAsync((2, 2), (2, 3)), 2, "an ID and an address of its own");

        Assert.Single((await Hosts.System(1).GetRaftStream(SeededBlogs.Main).GetStatusAsync()).Membership.Members);
    }

    private Task<(int Code, string Output)> AddAsync(params (int Id, int Host)[] nodes) => Hosts.RunToolAsync(
    [
        "nodes", "add", "--node", Hosts.Address(1), "--system", Hosts.Name,
        .. nodes.SelectMany(node => (string[])["--new", $"{node.Id}={Hosts.Address(node.Host)}"]),
    ]);
}
