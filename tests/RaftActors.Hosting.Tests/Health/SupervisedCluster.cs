using RaftActors.Hosting.Tests.Operations;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Health;

/// <summary>The nodes of one stream, each with a data folder that survives its restart.</summary>
internal sealed class SupervisedCluster(int size, string hocon = "") : IAsyncDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly int[] _ports = [.. Enumerable.Range(0, size).Select(_ => FreePort.Next())];
    private readonly SupervisedNode?[] _nodes = new SupervisedNode?[size];

    public SupervisedNode this[int id] => _nodes[id - 1]!;

    public string DataOf(int id) => SupervisedNode.DataOf(_folder.Path, id);

    public async Task<SupervisedNode> StartAsync(int id) =>
        _nodes[id - 1] = await SupervisedNode.StartAsync(_folder.Path, id, _ports, hocon);

    public async Task StartAllAsync()
    {
        await Task.WhenAll(Enumerable.Range(1, size).Select(StartAsync));
        await Task.WhenAll(_nodes.Select(node => node!.ReadyAsync()));
    }

    /// <summary>The id of a node that does not lead.</summary>
    public async Task<int> FollowerAsync()
    {
        NodeId leader = default;
        await Wait.UntilAsync(async () => !(leader = (await this[1].Stream.GetStatusAsync()).Leader).IsNone);
        return ((int)leader.Value % size) + 1;
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_nodes.OfType<SupervisedNode>().Select(node => node.DisposeAsync().AsTask()));
        _folder.Dispose();
    }
}
