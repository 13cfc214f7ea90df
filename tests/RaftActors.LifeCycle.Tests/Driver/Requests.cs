using RaftActors.Hosting;
using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Model;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>What callers do in a <see cref="Storm"/>, beyond the steady load of the <see cref="Clients"/>.</summary>
internal sealed class Requests(Cluster cluster, Clients clients)
{
    private static readonly CommandKind[] SmallKinds =
        [CommandKind.Plain, CommandKind.Remind, CommandKind.MediumResult, CommandKind.Rejected];

    public IEnumerable<Func<Task>> All =>
    [
        BurstAsync, BurstAsync, ReadAsync, () => ManyAsync(cluster.OneOf(1, 1, 7), ReportAsync), WatchAsync,
        .. cluster.Plan.HasJournal ? OfJournal : [], .. cluster.Plan.IsSharded ? OfShards : [], .. cluster.Plan.App.HasTape ? OfTape : [],
        .. cluster.Plan.Setup.HasFlag(Setup.Wal) ? OfLog : [], .. cluster.Plan.App.HasBank ? OfBank : [],
        .. cluster.Plan.IsOnDisk ? OfKeys : [],
    ];

    private Func<Task>[] OfShards => [() => ManyAsync(8, clients.Shards.DepositAsync), cluster.Guest.DisturbAsync];

    private Func<Task>[] OfTape => [() => ManyAsync(20, clients.Tapes.WriteAsync), () => ManyAsync(5, clients.Tapes.ReadAsync)];

    private Func<Task>[] OfBank =>
        [() => ManyAsync(8, () => clients.Tellers.WriteAsync(cluster.AnyNode())), () => ManyAsync(3, clients.Tellers.ReadAsync)];

    private Func<Task>[] OfJournal => [clients.Actors.QueryAsync, () => ManyAsync(3, clients.Wallets.UseReplicatedAsync)];

    private Func<Task>[] OfKeys => [RepeatManyKeysAsync, RepeatManyKeysAsync];

    private Func<Task>[] OfLog => [() => ManyAsync(3, () => clients.Wallets.UseLocalAsync(cluster.AnyNode()))];

    /// <summary>A state on disk defers the names of its keys from 100 a second.</summary>
    public Task RepeatManyKeysAsync() => ManyAsync(140, RepeatKeyLaterAsync);

    /// <summary>Some calls begin together, and the others within milliseconds.</summary>
    private Task ManyAsync(int count, Func<Task> call) => Task.WhenAll(Enumerable.Range(0, count).Select(async _ =>
    {
        await EventLoop.DelayAsync(cluster.UpTo(0.05));
        await Cluster.TryAsync(call);
    }));

    /// <summary>One caller of four gives up early.</summary>
    private CancellationTokenSource NewLimit() => cluster.Random.Next(4) == 0 ? new(TimeSpan.FromSeconds(cluster.UpTo(0.5))) : new();

    private async Task RepeatKeyLaterAsync()
    {
        (long number, int history, StreamModel model) = (clients.NextNumber(), cluster.History, cluster.Model.Orders);
        string key = Repetitions.KeyOf(number);
        model.Begin(number, setsTimer: false);
        int place = await ProposeAsync();
        model.Acknowledge(number, place);
        clients.Repetitions.OnAcknowledged(RaftStreamOptions.IdOf(IAppClient.Orders), IAppClient.Orders, CommandKind.Plain, number, place);
        await EventLoop.DelayAsync(1 + (cluster.Random.NextDouble() * 3));
        int again = cluster.History == history && number % 3 == 0 ? await ProposeAsync() : place;
        ViolationException.ThrowUnless(again == place, "applied twice", () => $"key {number} got {place}, then {again}");

        Task<int> ProposeAsync() => cluster.AnyNode().CallAsync(async client =>
            await (await client.FindAsync(IAppClient.Orders))!.ProposeAsync(CommandKind.Plain, number, key, inSession: false));
    }

    private Task BurstAsync()
    {
        (ServiceNode node, string name) = (cluster.AnyNode(), cluster.AnyStream());
        return ManyAsync(20, async () =>
        {
            using CancellationTokenSource limit = NewLimit();
            CommandKind[] kinds = cluster.Random.Next(15) == 0 ? [CommandKind.LargeResult, CommandKind.LargeCommand] : SmallKinds;
            await clients.CallOnceAsync(node, name, cluster.OneOf(kinds), token: limit.Token);
        });
    }

    private Task ReadAsync() => ManyAsync(8, () => CallAsync(async (stream, model, token) =>
    {
        ReadConsistency consistency = cluster.OneOf(Enum.GetValues<ReadConsistency>());
        int least = consistency == ReadConsistency.Stale ? 0 : model.MinCount;
        model.VerifyPrefix(await stream.QueryAsync(new Entries(), consistency, token), least);
    }));

    /// <summary>A query that is slow, or throws.</summary>
    private Task ReportAsync() => CallAsync(async (stream, model, token) =>
    {
        int least = model.MinCount;
        model.Read(await stream.QueryAsync(new Report(cluster.OneOf(-1, 1, 2)), token: token), least);
    });

    /// <summary>The next command may be one that does not fit into a frame.</summary>
    private Task WatchAsync() => ManyAsync(3, () => CallAsync(async (stream, model, token) =>
    {
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(token);
        limit.CancelAfter(TimeSpan.FromSeconds(5));
        Task<(int, Booked)> watch = stream.WatchAsync(limit.Token);
        if (cluster.Random.Next(4) == 0)
        {
            await ManyAsync(1, () => clients.CallOnceAsync(cluster.AnyNode(), model.Name, CommandKind.LargeCommand));
        }

        (int before, Booked next) = await watch;
        model.VerifyNextEvent(before, next);
    }));

    private Task CallAsync(Func<IAppStream, StreamModel, CancellationToken, Task> call) => cluster.AnyNode().CallAsync(async client =>
    {
        (ServiceModel service, string name) = (cluster.Model, cluster.AnyStream());
        IAppStream? stream = await client.FindAsync(name);
        using CancellationTokenSource limit = NewLimit();
        await (stream is null ? Task.CompletedTask : call(stream, service.Of(stream.Id, name), limit.Token));
        return stream;
    });
}
