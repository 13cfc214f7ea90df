using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Model;
using static RaftActors.LifeCycle.Tests.Model.ViolationException;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>A named reader that keeps its position outside the service, and continues through any node.</summary>
internal sealed class Outbox(Cluster cluster)
{
    private List<long> _received = [];
    private LogIndex _position;
    private LogIndex _highest;
    private (long Number, LogIndex Highest) _atNewHistory;
    private bool _mayBeLost;

    /// <summary>Its receiver is away, so it only holds the log. The service's durable readers have the same receiver.</summary>
    public bool IsAway
    {
        get => cluster.Broker.IsAway;
        set => cluster.Broker.IsAway = value;
    }

    public LogIndex Position => _position;

    private bool Exists => !cluster.Plan.Setup.HasFlag(Setup.Unheld);

    public Task HoldAsync() =>
        !Exists ? Task.CompletedTask : Cluster.RetryAsync("the log cannot be held", () => cluster.AnyNode().Client.HoldAsync(_position));

    /// <param name="kept">The new history has the old one up to this index.</param>
    /// <param name="lastNumber">Commands with higher numbers belong to the new history.</param>
    public void OnNewHistory(LogIndex kept, long lastNumber)
    {
        _mayBeLost |= _position > kept || kept == LogIndex.Zero;
        _atNewHistory = (lastNumber, _highest);
    }

    /// <summary>A member that has got the held commands within a snapshot loses them with its file.</summary>
    public Task OnDamagedSnapshotsAsync(ServiceNode node) => Chores.OnMemberAsync(node, IAppClient.Orders, async member =>
        _mayBeLost |= await member.ReadCommittedAsync(_position.Next) is not CommittedEntryFound);

    /// <summary>Reads up to the end of the checked list, through every node, because each must have the held log.</summary>
    public async Task CatchUpAsync()
    {
        long[] expected = cluster.Model.Orders.Verified;
        (List<long> before, LogIndex from) = (_received, _position);
        foreach (ServiceNode node in cluster.Nodes.Where(_ => Exists))
        {
            (_received, _position) = ([.. before], from);
            try
            {
                await ReadAsync(node, expected);
            }
            catch (RaftActorsException e) when (node.IsGoingDown)
            {
                cluster.Trace.Note($"  the reader leaves {node}: {e.Message}");
            }
            catch (Exception e) when (e is RaftActorsException or ArgumentOutOfRangeException)
            {
                ThrowUnless(_mayBeLost, "held position is not readable", () => $"after {from} through {node}: {e.Message}");
                cluster.Trace.Note($"  the reader starts again from the state: {e.Message}");
                await Cluster.RetryAsync("the reader cannot reload", async () =>
                {
                    (long[] state, _position) = await node.Client.ReloadAsync();
                    _received = [.. state];
                    await node.Client.HoldAsync(_position);
                });
                break;
            }
        }

        _mayBeLost = false;
        await HoldAsync();
    }

    private async Task ReadAsync(ServiceNode node, long[] expected)
    {
        // With a position of a lost history, the first call must fail, however the lengths compare.
        if (_received.Count >= expected.Length && _received.Take(expected.Length).SequenceEqual(expected) && !_mayBeLost)
        {
            return;
        }

        using CancellationTokenSource limit = new(Cluster.Patience);
        try
        {
            IAppStream orders = (await node.Client.FindAsync(IAppClient.Orders))!;
            await foreach (((long number, _), LogIndex index, _) in orders.FollowAsync(_position, limit.Token))
            {
                ThrowUnless(
                    number <= _atNewHistory.Number || index > _atNewHistory.Highest,
                    "position repeats",
                    () => $"command {number} has index {index}, and an earlier history had reached {_atNewHistory.Highest}");
                _received.Add(number);
                (_position, _highest) = (index, index > _highest ? index : _highest);
                if (_received.Count >= expected.Length)
                {
                    break;
                }
            }
        }
        catch (OperationCanceledException)
        {
            throw new ViolationException("reader is stuck", $"at {_position} through {node}");
        }

        int same = _received.ToArray().AsSpan().CommonPrefixLength(expected);
        if (same < expected.Length)
        {
            throw same == _received.Count && node.IsGoingDown
                ? new RaftActorsException("The subscription has ended with its stream.")
                : new ViolationException("reader has a gap", $"through {node}, it differs from command {same + 1} on");
        }
    }
}
