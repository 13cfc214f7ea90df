using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Driver.Dossiers;
using RaftActors.LifeCycle.Tests.Model;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>The load: commands of all kinds and reads, to any stream through any node. Every answer goes into the model.</summary>
internal sealed class Clients(Cluster cluster)
{
    private static readonly CommandKind[] Kinds =
    [
        CommandKind.Plain, CommandKind.Plain, CommandKind.Plain, CommandKind.Remind, CommandKind.Remind, CommandKind.NewType,
        CommandKind.NewProperty, CommandKind.MediumResult, CommandKind.Rejected,
    ];

    private readonly Subscribers _subscribers = new(cluster);
    private CancellationTokenSource _pause = new();
    private Task _running = Task.CompletedTask;
    private bool _isPaused = true;
    private TimeSpan _resumedAt;

    public PersistentActors Actors { get; } = new(cluster);

    public Repetitions Repetitions => field ??= new(cluster, NextNumber);

    public Wallets Wallets => field ??= new(cluster, NextNumber);

    public Shards Shards => field ??= new(cluster, NextNumber);

    public Tapes Tapes => field ??= new(cluster, NextNumber);

    public Tallies Tallies => field ??= new(cluster, NextNumber);

    public Tellers Tellers => field ??= new(cluster, Calm, NextNumber);

    public Calm Calm { get; } = new(cluster);

    public Rivals Rivals => field ??= new(cluster, Calm);

    public Archivists Archivists => field ??= new(cluster, Calm);

    /// <summary>The number of the latest command.</summary>
    public long Last { get; private set; }

    public int Acknowledged { get; private set; }

    /// <summary>What all reads ask.</summary>
    public IQuery<int> Query { get; set; } = new EntryCount();

    // A brief life that waits for long is usually failing, and would spend most of its time on the load.
    private bool IsOverdue => cluster.Plan.Setup.HasFlag(Setup.Brief) && (EventLoop.Current.Now - _resumedAt).TotalSeconds > 30;

    private bool IsResting => (cluster.Plan.Setup.HasFlag(Setup.Idle) || IsOverdue) && cluster.Random.Next(30) > 0;

    public void Resume()
    {
        _resumedAt = EventLoop.Current.Now;
        if (_isPaused)
        {
            (_isPaused, _pause) = (false, new());
            CancellationToken pause = _pause.Token;
            Rivals.Watch();
            _running = Task.WhenAll(
                RunAsync(),
                RunAsync(),
                RepeatAsync(isOn: true, () => cluster.Random.Next(2) == 0 ? Repetitions.CallAsync() : CallInOrderAsync()),
                RepeatAsync(isOn: true, () => Query is EntryCount ? _subscribers.FollowAsync(pause) : Task.CompletedTask),
                RepeatAsync(cluster.Plan.HasJournal, () => Actors.WriteAsync(++Last)),
                RepeatAsync(cluster.Plan.HasJournal, Archivists.WorkAsync),
                RepeatAsync(isOn: true, Rivals.UseAsync),
                RepeatAsync(cluster.Plan.IsSharded, Shards.DepositAsync),
                RepeatAsync(cluster.Plan.App.HasTape, Tapes.WriteAsync),
                RepeatAsync(cluster.Plan.App.HasTally, Tallies.WriteAsync),
                Task.WhenAll(Enumerable.Range(0, 3).Select(_ => RepeatAsync(cluster.Plan.App.HasBank, Tellers.WriteAtFreeNodeAsync))));
        }
    }

    /// <summary>Returns when no call is open.</summary>
    public Task PauseAsync()
    {
        _isPaused = true;
        _pause.Cancel();
        return Cluster.InTimeAsync(_running, "a client's call");
    }

    /// <summary>Proposes one command, and repeats it with its key until it is acknowledged.</summary>
    /// <returns>Its number.</returns>
    public async Task<long> WriteAsync(string name, CommandKind kind = CommandKind.Plain, Action<long>? before = null)
    {
        long number = ++Last;
        before?.Invoke(number);
        await Cluster.RetryAsync("a stream takes no write", async () =>
        {
            ServiceNode node = cluster.AnyNode();
            IAppStream stream = await node.CallAsync(client => client.FindAsync(name)) ?? throw new ViolationException("lost tenant", name);
            StreamModel model = cluster.Model.Of(stream.Id, name);
            model.Begin(number, setsTimer: kind == CommandKind.Remind);
            int place = await node.CallAsync(_ => stream.ProposeAsync(kind, number, Repetitions.KeyOf(number), inSession: false));
            model.Acknowledge(number, place);
            Repetitions.OnAcknowledged(stream.Id, name, kind, number, place);
        });
        return number;
    }

    /// <summary>Sets a timer that outlasts the next few seconds.</summary>
    public Task SetLongTimerAsync(string name)
    {
        while (!Book.HasLongTimer(Last + 1))
        {
            Last++;
        }

        return WriteAsync(name, CommandKind.Remind);
    }

    public long NextNumber() => ++Last;

    /// <summary>One read, or one command in any of the three ways. It is not repeated, and a failure is thrown.</summary>
    public Task CallOnceAsync(ServiceNode node, string name, CommandKind? kind, long? number = null, CancellationToken token = default) =>
        node.CallAsync(client => CallOnceAsync(client, name, kind, number, cluster.Random.Next(3), token));

    /// <summary>One command with neither a key nor a session of the caller's.</summary>
    public Task ProposeAsync(ServiceNode node, string name, CommandKind kind) =>
        node.CallAsync(client => CallOnceAsync(client, name, kind, null, way: 0, default));

    /// <summary>Checks what only some lives have: further streams, the database, Akka.Cluster and persistent actors.</summary>
    public async Task CheckOptionalPartsAsync()
    {
        await (cluster.Plan.App.HasTape ? Tapes.CheckAsync() : Task.CompletedTask);
        await (cluster.Plan.App.HasTally ? Tallies.CheckAsync() : Task.CompletedTask);
        await (cluster.Plan.App.HasBank ? Tellers.CheckAsync() : Task.CompletedTask);
        await (cluster.Plan.IsSharded ? Shards.CheckAsync() : Task.CompletedTask);
        if (cluster.Plan.HasJournal)
        {
            await PauseAsync();
            await Actors.CheckAsync(NextNumber);
            await Archivists.CheckAsync();
        }

        await Wallets.CheckAsync();
    }

    private static bool IsNotApplied(Exception e) => e is ProposalFailedException { IsCertainlyNotApplied: true }
        or ProposalCanceledException { IsCertainlyNotProposed: true } or CommandRejectedException;

    private void Refuse(StreamModel model, long number, CommandKind kind, Exception answer)
    {
        bool isBad = kind is CommandKind.Rejected or CommandKind.Fail or CommandKind.EndlessSql or CommandKind.Hang or CommandKind.Crash
            || cluster.ThrownByBrokenBuild.Contains(number);
        bool isBlamed = BadCommands.HasThrown(answer) || answer is CommandRejectedException;
        ViolationException.ThrowUnless(isBad || !isBlamed, CallerModel.InnocentFails, () => $"{kind} {number}: {answer.Message}");
        model.Refuse(number);
    }

    private async Task ReadAsync(IAppStream stream, StreamModel model)
    {
        int least = model.MinCount;
        model.Read(await stream.QueryAsync(Query), least);
    }

    private async Task<IAppStream> CallOnceAsync(
        IAppClient client, string name, CommandKind? kind, long? number, int way, CancellationToken token)
    {
        ServiceModel service = cluster.Model;
        IAppStream stream = await client.FindAsync(name) ?? throw new RaftActorsException($"There is no tenant {name}.");
        StreamModel model = service.Of(stream.Id, name);
        if (kind is null)
        {
            await ReadAsync(stream, model);
            return stream;
        }

        long id = number ?? ++Last;
        model.Begin(id, setsTimer: kind == CommandKind.Remind);
        try
        {
            string? key = way == 1 ? Repetitions.KeyOf(id) : null;
            model.Acknowledge(id, await stream.ProposeAsync(kind.Value, id, key, inSession: way == 2, token));
            return stream;
        }
        catch (Exception e) when (IsNotApplied(e))
        {
            Refuse(model, id, kind.Value, e);
            throw;
        }
    }

    /// <summary>Commands that are proposed on one member are applied in the order of the calls, also if none is awaited.</summary>
    private async Task CallInOrderAsync()
    {
        (ServiceNode node, StreamModel model) = (cluster.AnyNode(), cluster.Model.Orders);
        long[] numbers = [.. Enumerable.Range(0, 3).Select(_ => ++Last)];
        (CommandKind kind, double gap) = (cluster.OneOf(CommandKind.Plain, CommandKind.Remind), cluster.OneOf(0.01, 0.3));
        List<Task> calls = [];
        foreach (long number in numbers)
        {
            calls.Add(Cluster.TryAsync(() => node.CallAsync(app => CallOnceAsync(app, IAppClient.Orders, kind, number, way: 0, default))));
            await (cluster.Random.Next(4) > 0 ? EventLoop.DelayAsync(cluster.UpTo(gap)) : Task.CompletedTask);
        }

        await Task.WhenAll(calls);
        LogIndex[] indexes = [.. numbers.Where(model.Demands).Select(cluster.Bookings.Of).OfType<Booking>().Select(one => one.Id.Index)];
        ViolationException.ThrowUnless(indexes.Order().SequenceEqual(indexes), "calls are out of order", () => string.Join(", ", numbers));
    }

    private async Task RepeatAsync(bool isOn, Func<Task> write)
    {
        while (!_isPaused && isOn)
        {
            try
            {
                await (IsResting ? Task.CompletedTask : write());
            }
            catch (Exception e) when (Cluster.IsOrdinary(e))
            {
                cluster.Trace.Note($"    a write is not acknowledged: {e.Message}");
            }

            await EventLoop.DelayAsync(0.05 + (cluster.Random.NextDouble() * 0.5));
        }
    }

    private async Task RunAsync()
    {
        while (!_isPaused)
        {
            ServiceModel model = cluster.Model;
            StreamModel[] streams = [.. model.Streams];
            string name = cluster.Random.Next(2) == 0 ? IAppClient.Orders : streams[cluster.Random.Next(streams.Length)].Name;
            try
            {
                ServiceNode node = cluster.AnyNode();
                await node.CallAsync(async client =>
                {
                    IAppStream? stream = IsResting ? null : await client.FindAsync(name);
                    await (stream is null ? Task.CompletedTask : CallAsync(node, stream, model.Of(stream.Id, name)));
                    return stream;
                });
            }
            catch (Exception e) when (Cluster.IsOrdinary(e))
            {
                // Whether the service is available is checked between the faults.
            }

            await EventLoop.DelayAsync(0.05 + (cluster.Random.NextDouble() * 0.3));
        }
    }

    private async Task CallAsync(ServiceNode node, IAppStream stream, StreamModel model)
    {
        (int way, int history) = (cluster.Random.Next(4), cluster.History);
        if (way == 0)
        {
            await ReadAsync(stream, model);
            return;
        }

        (long number, CommandKind kind) = (++Last, Kinds[cluster.Random.Next(Kinds.Length)]);
        string? key = way == 1 ? Repetitions.KeyOf(number) : null;
        model.Begin(number, kind == CommandKind.Remind);
        int? place = null;
        try
        {
            place = await stream.ProposeAsync(kind, number, key, inSession: way == 2);
            model.Acknowledge(number, place.Value);
            Acknowledged++;
        }
        catch (Exception e) when (IsNotApplied(e))
        {
            Refuse(model, number, kind, e);

            // The key has stored the rejection, so the handler must not run again.
            await (key is not null && e is CommandRejectedException ? ProposeAgainAsync() : Task.CompletedTask);
            return;
        }
        catch (Exception e) when (key is not null && Cluster.IsOrdinary(e))
        {
            cluster.Trace.Note($"    command {number} through {node} is repeated: {e.Message}");
        }

        if (key is not null && Repetitions.IsRepeatable(kind) && cluster.History == history
            && await ProposeAgainAsync() is { } second)
        {
            ViolationException.ThrowUnless(second == (place ?? second), "false answer", () => $"{key} got {place}, then {second}");
            model.Acknowledge(number, second);
            Repetitions.OnAcknowledged(stream.Id, model.Name, kind, number, second);
        }

        Task<int?> ProposeAgainAsync() => Repetitions.ProposeAsync(stream.Id, model.Name, kind, number, key!);
    }
}
