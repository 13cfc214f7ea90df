using System.Collections.Concurrent;
using System.Collections.Immutable;
using RaftActors.Internal.Host.Catalogs;

namespace RaftActors.Hosting.Catalog;

/// <summary>Keeps new streams off nodes that lack the file descriptors or the disk space for them. Thread-safe.</summary>
internal sealed class NodeCapacities(CatalogLink catalog)
{
    private static readonly TimeSpan ValidFor = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan AnswerWithin = TimeSpan.FromMilliseconds(500);

    private readonly ConcurrentDictionary<uint, NodeCapacity> _known = new();
    private readonly Lock _gate = new();
    private Task _asking = Task.CompletedTask;
    private TimeSpan _validUntil;

    /// <summary>Asks the nodes, unless that was done a moment ago. Of one that is silent, the last answer stands.</summary>
    public Task RefreshAsync(CancellationToken cancellationToken)
    {
        lock (_gate)
        {
            if (_asking.IsCompleted && catalog.Now >= _validUntil)
            {
                _validUntil = catalog.Now + ValidFor;
                _asking = Task.WhenAll(catalog.View.State.Nodes.Values.Where(n => n is { MayHold: true, IsAway: false }).Select(AskAsync));
            }

            return _asking.WaitAsync(cancellationToken);
        }

        async Task AskAsync(CatalogNode node) =>
            _known[node.Id] = await catalog.AskCapacityAsync(node, AnswerWithin).ConfigureAwait(false) ?? Of(node.Id);
    }

    /// <summary>Up to which load replicas should be moved to a node.</summary>
    public int MaxLoadOf(uint node) => Of(node) is { IsDiskFull: false } capacity ? capacity.Replicas : 0;

    /// <summary>Returns a state that has had the stream.</summary>
    /// <exception cref="RaftActorsException">Too few nodes can take it.</exception>
    public async Task<CatalogState> CreateAsync(string name, ImmutableArray<uint> founders, CancellationToken cancellationToken)
    {
        while (true)
        {
            await RefreshAsync(cancellationToken).ConfigureAwait(false);
            CatalogState state = catalog.View.State;
            if (state.Find(name) is not null)
            {
                return state;
            }

            CatalogCommand.Create create = Plan(state, name, founders);
            try
            {
                return await catalog.WriteAsync(create, cancellationToken).ConfigureAwait(false);
            }
            catch (CommandRejectedException)
                when (create.MaxStreams < catalog.Options.MaxStreams && catalog.View.State.Streams != state.Streams)
            {
                // Concurrent calls may have taken the capacity.
            }
        }
    }

    private NodeCapacity Of(uint node) => _known.GetValueOrDefault(node, NodeCapacity.Unlimited);

    private long RoomOn(CatalogNode node) => (long)Of(node.Id).Replicas - node.Load;

    private CatalogCommand.Create Plan(CatalogState state, string name, ImmutableArray<uint> founders)
    {
        CatalogNode[] nodes = [.. state.Nodes.Values.Where(n => n.MayHold && (founders.IsEmpty || founders.Contains(n.Id)))];
        if (founders.IsEmpty && nodes.Any(n => n.Load >= MaxLoadOf(n.Id)))
        {
            nodes = [.. nodes.OrderBy(n => (RoomOn(n) <= 0, !n.IsUp, Of(n.Id).IsDiskFull, n.Load)).Take(state.Replicas)];
            founders = [.. nodes.Select(n => n.Id)];
        }

        if (Array.Find(nodes, n => RoomOn(n) <= 0) is { } limited)
        {
            throw CatalogLink.OutOfFiles(
                $"Stream '{name}' was not created, because node {limited.Id} would have too many open files: {Of(limited.Id).Limit}.");
        }

        // Like a node that is down, a minority of full disks does not stop a stream.
        if (Array.FindAll(nodes, n => Of(n.Id).IsDiskFull) is [var first, ..] full && 2 * full.Length >= nodes.Length)
        {
            throw CatalogLink.DiskFull($"stream '{name}' was not created. On node {first.Id}, {Of(first.Id).WhyDiskFull}.");
        }

        // The log enforces this bound, so calls on many nodes cannot exceed the capacity together.
        long most = nodes.Select(n => state.Streams.Count + RoomOn(n)).Append(catalog.Options.MaxStreams).Min();
        return new CatalogCommand.Create(name, (int)most, founders);
    }
}
