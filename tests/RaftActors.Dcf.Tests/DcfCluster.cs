using RaftActors.Protocol;
using RaftActors.Tests.Shared;

namespace RaftActors.Dcf.Tests;

/// <summary>An <see cref="InProcessCluster"/> of DCF nodes. They share its folder as their data path.</summary>
/// <param name="inFiles">Their logs are where a data path puts them, and not in SQLite.</param>
internal sealed class DcfCluster(bool inFiles = true) : InProcessCluster(3)
{
    /// <summary>An only voter leads at once, so its timeouts can outlast any pause of a busy disk.</summary>
    public const string LongTimeouts = "raft-actors.stream-defaults { election-timeout-min = 10 s, election-timeout-max = 20 s }";

    /// <summary>The configuration of stream 1 with only node 1.</summary>
    public string OneNode => Describe("LEADER");

    /// <summary>The configuration of stream 1 with three nodes; node 1 is to lead.</summary>
    public string ThreeNodes => Describe("LEADER FOLLOWER FOLLOWER");

    /// <summary>A cluster configuration in DCF's short form.</summary>
    /// <param name="roles">Of nodes 1, 2 and so on, separated by spaces.</param>
    public static string Describe(Func<int, int> port, string roles, int streams = 1) => string.Join(',',
        from stream in Enumerable.Range(1, streams)
        from node in roles.Split(' ').Index()
        select $"{stream}${node.Index + 1}$127.0.0.1${port(node.Index + 1)}${node.Item}");

    public static Task StartAsync(IEnumerable<TestNode> nodes, string configuration) =>
        Task.WhenAll(nodes.Select(node => node.Dcf.StartAsync(node.Id, configuration)));

    /// <summary>Waits until one of the nodes leads and all are ready.</summary>
    public static async Task<TestNode> LeaderAsync(TestNode[] nodes, StreamId stream)
    {
        RaftStream[] members = [.. nodes.Select(node => node.Dcf.GetStream(stream))];
        return nodes[Array.IndexOf(members, await Elections.ElectAsync(members))];
    }

    public string Describe(string roles, int streams = 1) => Describe(Port, roles, streams);

    /// <summary>Creates a node, which the test starts once it has set its parameters and callbacks.</summary>
    /// <param name="join">It waits until it is added.</param>
    /// <param name="more">Settings that override all others.</param>
    public TestNode Create(uint id, bool join = false, string more = "")
    {
        TestNode node = new(Folder.Path, id, join, inFiles, $"{Settings}\n{more}");
        Add((int)id, () => node.Dcf.System, () => node.Dcf.DisposeAsync().AsTask());
        return node;
    }

    public TestNode CreateOnlyVoter(uint id = 1) => Create(id, more: LongTimeouts);

    /// <summary>Creates nodes 1 to this number.</summary>
    public TestNode[] CreateAll(int count = 3, string more = "") =>
        [.. Enumerable.Range(1, count).Select(id => Create((uint)id, more: more))];
}
