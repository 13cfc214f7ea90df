using RaftActors.LifeCycle.Tests.Driver.Locks;
using RaftActors.LifeCycle.Tests.Model;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>
/// The users of locks and leases. The steady ones run in the background, also while the other clients pause, so that locks are held and
/// awaited through every procedure.
/// </summary>
internal sealed class Rivals
{
    public const string Name = FencedResource.ContendedLock;

    // Names differ in case, and have up to 1,024 bytes.
    private static readonly string[] SteadyNames = ["till", "till", "Till", new('ü', 512)];

    private readonly Cluster _cluster;
    private readonly Calm _calm;
    private readonly LockWatch _watch;
    private readonly LockCalls _calls;
    private readonly HashSet<Machine> _processes = [];
    private Task? _watching;
    private int _open;
    private int _names;

    public Rivals(Cluster cluster, Calm calm)
    {
        (_cluster, _calm) = (cluster, calm);
        _watch = new LockWatch(cluster, calm);
        _calls = new LockCalls(cluster, new Holders(cluster, calm, _watch));
    }

    /// <summary>From the first call on, the locks are watched until the life ends.</summary>
    public void Watch() => _watching ??= InBackgroundAsync(WatchAsync);

    /// <summary>The steady load. It may start a rival or a queue, and does not wait for that.</summary>
    public Task UseAsync()
    {
        int kind = _open < 4 ? _cluster.Random.Next(30) : -1;
        if (kind == 0)
        {
            _ = CountAsync(new LockQueue(_cluster, _calm, _watch, _calls, $"queue {++_names}").RunAsync);
        }
        else if (kind is > 0 and < 6)
        {
            _ = CountAsync(() => ContendAsync(_cluster.OneOf(SteadyNames)));
        }

        return Task.CompletedTask;
    }

    /// <summary>Three rivals for one lock, in a <see cref="Storm"/>.</summary>
    public Task ContendAsync() => Task.WhenAll(Enumerable.Range(0, 3).Select(_ => Cluster.TryAsync(() => ContendAsync(Name))));

    /// <summary>Nobody awaits it, so an unexpected exception becomes a violation, which the <see cref="DefectWatch"/> sees.</summary>
    private static async Task InBackgroundAsync(Func<Task> work)
    {
        try
        {
            await work();
        }
        catch (Exception e) when (Cluster.IsOrdinary(e))
        {
            // Whether locks are available is checked after the faults.
        }
        catch (Exception e) when (e is not ViolationException)
        {
            throw new ViolationException($"unexpected {e.GetType().Name}", e.ToString());
        }
    }

    private async Task CountAsync(Func<Task> work)
    {
        _open++;
        await InBackgroundAsync(work);
        _open--;
    }

    private async Task WatchAsync()
    {
        int oneIn = _cluster.Plan.Setup.HasFlag(Setup.Idle) ? 4 : 2;
        while (true)
        {
            _calm.Observe();
            await InBackgroundAsync(_watch.CheckAsync);
            foreach (ServiceNode node in _cluster.Running.Where(node => !node.Joins && !node.Machine!.IsKilled))
            {
                if (_processes.Add(node.Machine!) && _cluster.Random.Next(oneIn) == 0)
                {
                    // After a crash, the first name is still taken by the node's previous process.
                    _ = InBackgroundAsync(() => KeepAsync(NodeProcess.Of(node), $"kept by {node}", _calls.WaitAsync));
                    Take take = _cluster.OneOf<Take>(_calls.WaitAsync, _calls.LeaseAsync);
                    _ = InBackgroundAsync(() => KeepAsync(NodeProcess.Of(node), $"kept {++_names}", take));
                }
            }

            await EventLoop.DelayAsync(0.25);
        }
    }

    /// <summary>Holds a lock for as long as the process runs, and takes it again after a loss.</summary>
    private static async Task KeepAsync(NodeProcess host, string name, Take take)
    {
        while (!host.IsEnding)
        {
            await take(host, name, seconds: 3600, CancellationToken.None);
        }
    }

    private async Task ContendAsync(string name)
    {
        ServiceNode node = _cluster.AnyNode();
        Take take = _cluster.OneOf<Take>(
            _calls.WaitAsync, _calls.WaitAsync, _calls.TryAsync, _calls.LeaseAsync, _calls.ScopeAsync, _calls.ScopeAsync);
        await Task.WhenAll(
            _cluster.Random.Next(3) == 0 ? Cluster.TryAsync(() => TakeAsync(patience: 0.001)) : Task.CompletedTask,
            TakeAsync(_cluster.OneOf(0.001, 0.005, 3, 8, 15)));

        // A caller who gives up at once leaves a release behind, which must not cost the next one on that node its lock.
        async Task TakeAsync(double patience)
        {
            using CancellationTokenSource limit = new(TimeSpan.FromSeconds(patience));
            await node.CallAsync(_ => take(NodeProcess.Of(node), name, _cluster.UpTo(_cluster.OneOf(6, 6, 6, 25)), limit.Token));
        }
    }

    private delegate Task<bool> Take(NodeProcess host, string name, double seconds, CancellationToken token);
}
