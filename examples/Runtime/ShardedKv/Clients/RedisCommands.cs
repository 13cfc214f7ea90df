using System.Globalization;
using System.Text;
using Akka.Actor;
using KvServer.Resp;
using RaftActors.Hosting;
using ShardedKv.Placement;
using ShardedKv.Shards;

namespace ShardedKv.Clients;

/// <summary>Does what clients ask, or sends them to a server that can.</summary>
internal sealed class RedisCommands(ActorSystem system, PlacementView view, ShardStreams shards)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    private readonly uint _me = RaftStreams.Get(system).NodeId.Value;
    private readonly ClusterCommands _cluster = new(view, shards, RaftStreams.Get(system).NodeId.Value);

    public async Task RunAsync(string[] words, RespOutput output, CancellationToken stop)
    {
        try
        {
            switch (words[0].ToUpperInvariant(), words.Length)
            {
                case ("GET", 2):
                    await ReadAsync(words[1], output, stop);
                    break;
                case ("SET", 3):
                    await DoAsync(new Put(words[1], words[2]), output, _ => output.Ok(), stop);
                    break;
                case ("DEL" or "UNLINK", 2):
                    await DoAsync(new Remove(words[1]), output, r => output.Integer(r.Value is null ? 0 : 1), stop);
                    break;
                case ("INCR", 2):
                    await DoAsync(new Increase(words[1], 1), output, r => Number(r, output), stop);
                    break;
                case ("INCRBY", 3) when long.TryParse(words[2], CultureInfo.InvariantCulture, out long by):
                    await DoAsync(new Increase(words[1], by), output, r => Number(r, output), stop);
                    break;
                case ("SHARD", 3) when words[1].ToUpperInvariant() == "SPLIT" && uint.TryParse(words[2], out uint shard):
                    await system.GetRaftStream<PlacementCommand, bool>(ShardServer.PlacementStream)
                        .ProposeAsync(new Split(shard), cancellationToken: stop);
                    await UntilAsync(map => map.Moves.Length == 0, stop);
                    output.Ok();
                    break;
                default:
                    _cluster.Answer(words, output);
                    break;
            }
        }
        catch (CommandRejectedException e)
        {
            output.Error("ERR " + e.Message);
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            bool isCertain = e is QueryFailedException or ProposalFailedException { IsCertainlyNotApplied: true };
            output.Error($"{(isCertain ? "TRYAGAIN" : "UNCERTAIN it may have been done or not:")} {e.Message}");
        }
    }

    private Task ReadAsync(string key, RespOutput output, CancellationToken stop) => AtAsync(key, output, async shard =>
    {
        // The local replica saves a hop, unless it is still receiving its state.
        ShardResult answer = await (shard is { IsMoving: false, Local: { } local }
            ? local.QueryAsync<ShardResult>(new Get(key), cancellationToken: stop)
            : shard.QueryAsync<ShardResult>(new Get(key), cancellationToken: stop));
        if (answer is { IsHere: true, Value: { } value })
        {
            output.Bulk(Encoding.Latin1.GetBytes(value));
        }
        else if (answer.IsHere)
        {
            output.Nil();
        }

        return answer.IsHere;
    }, stop);

    private Task DoAsync(KeyCommand command, RespOutput output, Action<ShardResult> reply, CancellationToken stop) =>
        AtAsync(command.Key, output, async shard =>
        {
            ShardResult answer = (ShardResult)(await shard.ProposeAsync(command, stop))!;
            if (answer.IsHere)
            {
                reply(answer);
            }

            return answer.IsHere;
        }, stop);

    private static void Number(ShardResult result, RespOutput output) =>
        output.Integer(long.Parse(result.Value!, CultureInfo.InvariantCulture));

    private async Task UntilAsync(Func<PlacementMap, bool> condition, CancellationToken stop)
    {
        while (view.Map is var map && !condition(map))
        {
            await view.WaitAsync(map, Patience, stop);
        }
    }

    /// <summary>
    /// Here, when this server has the key's shard; otherwise the client is sent there. While the slot is on its way, it waits.
    /// </summary>
    private async Task AtAsync(string key, RespOutput output, Func<CatalogStream<ShardCommand>, Task<bool>> run, CancellationToken stop)
    {
        int slot = KeySlot.Of(key);
        using CancellationTokenSource late = CancellationTokenSource.CreateLinkedTokenSource(stop);
        late.CancelAfter(Patience);
        while (!late.IsCancellationRequested)
        {
            PlacementMap map = view.Map;
            if (map.ShardOf(slot) is { } shard && shards.Find(shard) is { } stream)
            {
                if (!stream.Nodes.Contains(new NodeId(_me)) && shards.ServersOf(map, shard) is [var server, ..])
                {
                    output.Error($"MOVED {slot} {server.Clients}");
                    return;
                }

                if (await run(stream))
                {
                    return;
                }
            }

            await view.WaitAsync(map, TimeSpan.FromMilliseconds(100), stop);
        }

        output.Error($"TRYAGAIN slot {slot} is on its way for too long");
    }
}
