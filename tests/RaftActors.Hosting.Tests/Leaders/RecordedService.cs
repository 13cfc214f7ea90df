using System.Collections.Concurrent;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Leaders;

/// <summary>A leader service that records its runs and does what the test says.</summary>
internal sealed class RecordedService(RecordedService.Runs runs) : ILeaderService, IDisposable
{
    private bool _isDisposed;

    public LeaderContext Leader { get; private set; } = null!;

    public CancellationToken Token { get; private set; }

    public int Node => (int)Leader.Stream.NodeId.Value;

    public bool IsDisposed => Volatile.Read(ref _isDisposed);

    public Task RunAsync(LeaderContext leader, CancellationToken cancellationToken)
    {
        (Leader, Token) = (leader, cancellationToken);
        runs.All.Enqueue(this);
        return runs.Work(this);
    }

    public void Dispose() => Volatile.Write(ref _isDisposed, true);

    public override string ToString() => $"{Leader.Name} on node {Node} in term {Leader.Term}, cancelled: {Token.IsCancellationRequested}";

    internal sealed class Runs
    {
        public ConcurrentQueue<RecordedService> All { get; } = new();

        public Func<RecordedService, Task> Work { get; init; } = run => Task.Delay(Timeout.Infinite, run.Token);

        public RecordedService[] Active => [.. All.Where(run => !run.Token.IsCancellationRequested)];

        /// <summary>Waits until one run is active, in a term after the given one.</summary>
        public async Task<RecordedService> OnlyAsync(Term after = default) =>
            (await Poll.UntilAsync(() => Task.FromResult(Active), active => active is [var only] && only.Leader.Term > after))[0];
    }
}
