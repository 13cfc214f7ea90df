using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Model;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>Short-lived persistent actors that recover, write batches, save a snapshot, and delete all their events.</summary>
internal sealed class Wallets(Cluster cluster, Func<long> nextNumber)
{
    // A node's local wallet is lost with its disk.
    private readonly Dictionary<MemoryDisk, StreamModel> _local = [];
    private readonly HashSet<MemoryDisk> _inUse = [];

    /// <summary>The wallet in the replicated journal. Other incarnations may do the same meanwhile.</summary>
    public Task UseReplicatedAsync() => UseAsync(cluster.AnyNode(), Account.Wallet, cluster.Model.ListOf(Account.Wallet));

    /// <summary>The wallet in one node's write-ahead log. Akka.Persistence allows it one incarnation at a time.</summary>
    public async Task UseLocalAsync(ServiceNode node)
    {
        MemoryDisk disk = node.Disk;
        if (_inUse.Add(disk))
        {
            try
            {
                _local.TryAdd(disk, new StreamModel($"{Account.Local} of {node}"));
                await UseAsync(node, Account.Local, _local[disk]);
            }
            finally
            {
                _inUse.Remove(disk);
            }
        }
    }

    /// <summary>Each wallet that has been used recovers what was acknowledged, and takes more.</summary>
    public Task CheckAsync() => Cluster.RetryAsync("persistent actors do not recover", () => Task.WhenAll(
    [
        cluster.Plan.HasJournal && cluster.Model.ListOf(Account.Wallet).MinCount > 0 ? UseReplicatedAsync() : Task.CompletedTask,
        .. cluster.Running.Where(node => _local.ContainsKey(node.Disk)).Select(UseLocalAsync),
    ]));

    private async Task UseAsync(ServiceNode node, string id, StreamModel model)
    {
        (int least, Incarnation wallet) = (model.MinCount, new Incarnation(node, id));
        model.VerifyPrefix(await wallet.AskAsync<long[]>(new Entries()), least);
        if (cluster.Random.Next(3) == 0)
        {
            // The journal rejects both, and their sequence numbers are spent.
            string note = id == Account.Local ? Account.Unwritable : cluster.OneOf(Account.Unwritable, Account.LongTag);
            await Cluster.TryAsync(() => wallet.DepositAsync(model, [new(nextNumber()), new(nextNumber(), note)]));
        }

        (int count, int bytes) = cluster.OneOf((1, 0), (3, 0), (1, 70_000), (150, 0), (12, 12_000));
        await wallet.DepositAsync(model, [.. Enumerable.Range(0, count).Select(_ => new Account.Deposit(nextNumber(), new('n', bytes)))]);
        long[] numbers = await wallet.AskAsync<long[]>(new Entries());
        model.VerifyPrefix(numbers, least);
        if (cluster.Random.Next(3) > 0)
        {
            await wallet.AskAsync<long>(new Account.Trim(numbers.Length));
        }

        if (cluster.Random.Next(3) == 0)
        {
            // Akka deletes a snapshot whose save has failed. That must not take the one before it, which has the same number.
            await Cluster.TryAsync(() => wallet.AskAsync<long>(new Account.Trim(0, Account.Unwritable)));
        }

        wallet.Stop();
    }
}
