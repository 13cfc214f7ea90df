using Dapper;

namespace RaftActors.Sqlite.Tests.Hangs;

internal interface ITillCommand;

/// <summary>A negative amount is added, hangs, and is added again.</summary>
internal sealed record Pay(long Amount, bool ByTimer = false) : ITillCommand, ICommand<bool>;

internal sealed record Takings(bool Hangs = false) : IQuery<long>;

/// <summary>Where the state machines of one test hang, until it is disposed.</summary>
internal sealed class Trap : IDisposable
{
    private readonly TaskCompletionSource _open = new();
    private int _caught;

    /// <summary>The callback that hangs from now on.</summary>
    public string? At { get; set; }

    public int Caught => Volatile.Read(ref _caught);

    public void Pass(string callback) => HangIf(At == callback);

    public bool HangIf(bool hangs)
    {
        if (hangs)
        {
            Interlocked.Increment(ref _caught);
            _open.Task.Wait();
            Interlocked.Decrement(ref _caught);
        }

        return hangs;
    }

    public bool Apply(Pay command, IApplyContext context, Action add)
    {
        if (command.ByTimer)
        {
            context.Schedule("pay", new Pay(command.Amount), TimeSpan.FromMilliseconds(100));
            return false;
        }

        add();
        if (HangIf(command.Amount < 0))
        {
            add();
        }

        return true;
    }

    public void Dispose() => _open.TrySetResult();
}

/// <summary>A replay within the process takes every payment for a duplicate.</summary>
internal sealed class DeduplicatingTill(Trap trap) : IStateMachine<ITillCommand>, ITimedApply<Pay, bool>, IAnswer<Takings, long>
{
    private static readonly HashSet<long> Seen = [];
    private long _sum;

    public bool Apply(Pay command, IApplyContext context)
    {
        _sum += Seen.Add(command.Amount) ? command.Amount : 0;
        return trap.HangIf(command.Amount < 0);
    }

    public long Answer(Takings query) => _sum;
}

internal sealed class MemoryTill(Trap trap) : IStateMachine<ITillCommand>, ITimedApply<Pay, bool>, IAnswer<Takings, long>, ISnapshotOf<long>
{
    private long _sum;

    public bool Apply(Pay command, IApplyContext context) => trap.Apply(command, context, () => _sum += command.Amount);

    public long Answer(Takings query) => trap.HangIf(query.Hangs) ? 0 : _sum;

    public long Save()
    {
        trap.Pass(nameof(Save));
        return _sum;
    }

    public void Load(long state)
    {
        trap.Pass(nameof(Load));
        _sum = state;
    }
}

internal sealed class DiskTill : SqliteStateMachine, IStateMachine<ITillCommand>, ITimedApply<Pay, bool>, IAnswer<Takings, long>
{
    private readonly Trap _trap;

    public DiskTill(Trap trap) => (_trap = trap).Pass(nameof(DiskTill));

    public override void OnVersionRaised(int previous, int current)
    {
        Connection.Execute("CREATE TABLE payments (id INTEGER PRIMARY KEY, amount INTEGER NOT NULL)");
        _trap.Pass(nameof(OnVersionRaised));
    }

    public bool Apply(Pay command, IApplyContext context) =>
        _trap.Apply(command, context, () => Connection.Execute("INSERT INTO payments (amount) VALUES (@Amount)", command));

    public long Answer(Takings query) =>
        _trap.HangIf(query.Hangs) ? 0 : Connection.ExecuteScalar<long>("SELECT coalesce(sum(amount), 0) FROM payments");

    public void OnShutdown() => _trap.Pass(nameof(OnShutdown));
}
