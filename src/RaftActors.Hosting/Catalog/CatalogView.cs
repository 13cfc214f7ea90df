using RaftActors.Internal.Host.Catalogs;

namespace RaftActors.Hosting.Catalog;

/// <summary>The newest state of a catalog on this node, and a way to wait for news. Thread-safe.</summary>
internal sealed class CatalogView
{
    private volatile CatalogState _state = new();
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public CatalogState State => _state;

    /// <summary>Completes with the next news. Read it before the state, or a change in between is missed.</summary>
    public Task Changed => Volatile.Read(ref _changed).Task;

    /// <summary>A member that restarts replays its log. Acting on those old states would bring deleted replicas back.</summary>
    public void Publish(CatalogState state)
    {
        if (state.Index > _state.Index)
        {
            _state = state;
            Pulse();
        }
    }

    /// <summary>Wakes all who wait: something on this node has changed.</summary>
    public void Pulse() => Interlocked.Exchange(ref _changed, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();

    public async Task<CatalogState> UntilAsync(Func<CatalogState, bool> condition, CancellationToken cancellationToken)
    {
        while (true)
        {
            Task changed = Changed;
            if (State is var state && condition(state))
            {
                return state;
            }

            await changed.WaitAsync(cancellationToken).ConfigureAwait(false);
        }
    }
}
