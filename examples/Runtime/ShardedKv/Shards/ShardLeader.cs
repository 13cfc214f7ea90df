using System.Globalization;
using RaftActors.Hosting;
using ShardedKv.Placement;

namespace ShardedKv.Shards;

/// <summary>Runs on the leader of each shard: tells the map who leads, and moves slots. Every step may be repeated.</summary>
internal sealed class ShardLeader(RaftStream<PlacementCommand, bool> placement, PlacementView view, ShardStreams shards) : ILeaderService
{
    private const int SlotsAtOnce = 256;
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(300);

    public async Task RunAsync(LeaderContext leader, CancellationToken cancellationToken)
    {
        uint id = uint.Parse(leader.Name, CultureInfo.InvariantCulture);
        uint me = leader.Stream.NodeId.Value;
        while (true)
        {
            PlacementMap map = view.Map;
            if (map.Shards.FirstOrDefault(s => s.Id == id) is { } shard && shards.Find(shard) is { } stream)
            {
                if (shard.Leader != me)
                {
                    // The shard must know its slots before the map sends clients here.
                    int[] slots = [.. Enumerable.Range(0, PlacementMap.SlotCount).Where(s => map.Slots[s] == id)];
                    await stream.ProposeAsync(new Found(slots), cancellationToken);
                    await placement.ProposeAsync(new Lead(id, me), cancellationToken: cancellationToken);
                }

                foreach (SlotMove move in map.Moves.Where(m => m.From == id))
                {
                    if (shards.Find(map.Shards.First(s => s.Id == move.To)) is { } target)
                    {
                        await MoveAsync(move, stream, target, cancellationToken);
                    }
                }

                await ShareLeadershipAsync(map, shard, leader.Stream, cancellationToken);
            }

            await view.WaitAsync(map, Interval, cancellationToken);
        }
    }

    /// <summary>The old shard seals the slots, the new one adopts them, the map says so, and the old one forgets them.</summary>
    private async Task MoveAsync(SlotMove move, CatalogStream<ShardCommand> from, CatalogStream<ShardCommand> to, CancellationToken stop)
    {
        for (int first = move.First; first <= move.Last; first += SlotsAtOnce)
        {
            int last = Math.Min(move.Last, first + SlotsAtOnce - 1);
            ShardResult held = (ShardResult)(await from.ProposeAsync(new Seal(move.Number, first, last), stop))!;
            await to.ProposeAsync(new Adopt(move.Number, first, last, held.Values ?? []), stop);
            await placement.ProposeAsync(new Arrived(move.Number, last), cancellationToken: stop);
            await from.ProposeAsync(new Forget(move.Number, first, last), stop);
        }
    }

    /// <summary>Redis clients go to leaders, and the runtime balances only ten or more streams. One shard moves at a time.</summary>
    private async Task ShareLeadershipAsync(PlacementMap map, Shard shard, RaftStream stream, CancellationToken stop)
    {
        uint me = stream.NodeId.Value;
        int Leads(uint server) => map.Shards.Count(s => s.Leader == server);
        StreamStatus status = await stream.GetStatusAsync(stop);
        uint least = status.Peers.Where(p => p.Reachable).Select(p => p.Node.Value).Append(me).MinBy(Leads);
        bool isCalm = map.Moves.Length == 0 && map.Shards.All(s => s.Leader != 0 && shards.Find(s) is { IsMoving: false });
        if (isCalm && Leads(me) > Leads(least) + 1
            && map.Shards.FirstOrDefault(s => s.Leader == me && shards.ServersOf(map, s).Any(server => server.Id == least)) == shard)
        {
            await stream.TransferLeadershipAsync(new NodeId(least), cancellationToken: stop);
        }
    }
}
