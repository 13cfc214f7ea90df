using System.Collections.Concurrent;

namespace RaftActors.Hosting.Tests.Queries;

public sealed record Sell(bool Throws = false) : ICommand<int>;

public sealed record Sold : IQuery<int>;

/// <summary>Runs until the test ends it.</summary>
public sealed record Report(string Name, bool Throws = false) : IQuery<int>;

/// <summary>The reports of one cluster.</summary>
public sealed class Reports : IDisposable
{
    private TaskCompletionSource _end = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public ConcurrentQueue<string> Started { get; } = new();

    public bool IsSellFixed { get; set; }

    public void Run(Report report)
    {
        Task end = Volatile.Read(ref _end).Task;
        Started.Enqueue(report.Name);
        end.Wait();
    }

    public void EndRunning() => Interlocked.Exchange(ref _end, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();

    public void Dispose() => _end.TrySetResult();
}

public sealed class Till(Reports reports)
    : IStateMachine<Sell>, ISnapshotOf<int>, IApply<Sell, int>, IAnswer<Sold, int>, IAnswer<Report, int>
{
    private int _sold;

    public int Apply(Sell command) => command.Throws && !reports.IsSellFixed ? throw new InvalidOperationException("A bug.") : ++_sold;

    public int Answer(Sold query) => _sold;

    public int Answer(Report query)
    {
        reports.Run(query);
        return query.Throws ? throw new InvalidOperationException("The report has a bug.") : _sold;
    }

    public int Save() => _sold;

    public void Load(int state) => _sold = state;
}
