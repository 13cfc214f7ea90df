namespace ShardedKv.Placement;

/// <summary>The newest map on this server, and a way to wait for the next.</summary>
internal sealed class PlacementView
{
    private readonly Lock _gate = new();
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private PlacementMap _map = new();

    public PlacementMap Map => Volatile.Read(ref _map);

    public void Show(PlacementMap map)
    {
        lock (_gate)
        {
            Volatile.Write(ref _map, map);
            _changed.SetResult();
            _changed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        }
    }

    /// <summary>Returns when there is another map than this one, or the time is up.</summary>
    public async Task WaitAsync(PlacementMap known, TimeSpan most, CancellationToken cancellation)
    {
        Task changed;
        lock (_gate)
        {
            changed = _map.Version == known.Version ? _changed.Task : Task.CompletedTask;
        }

        await changed.WaitAsync(most, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellation.ThrowIfCancellationRequested();
    }
}
