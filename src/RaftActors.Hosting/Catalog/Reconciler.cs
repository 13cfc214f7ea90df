using RaftActors.Internal.Host.Catalogs;

namespace RaftActors.Hosting.Catalog;

/// <summary>
/// Compares this node's replicas with the catalog, again and again, and starts the steps that are missing. It remembers nothing that
/// matters, so a crash at any point is harmless. Each stream has at most one step under way, and none waits for another stream.
/// </summary>
internal sealed class Reconciler(CatalogLink catalog, LocalReplicas replicas, StreamRouter router)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan AfterFailure = TimeSpan.FromSeconds(5);

    // The result of a step is the time before which the next one should not begin.
    private readonly Dictionary<uint, Task<TimeSpan>> _steps = [];
    private volatile string? _whyNotReady = "it waits for the catalog's leader";

    /// <summary>Null once the node has read the catalog and has started its replicas.</summary>
    public string? WhyNotReady => _whyNotReady;

    public async Task RunAsync(RaftStream stream, CancellationToken stopping)
    {
        // Without this read, the replayed log would show placements that are long gone.
        await catalog.ReadAsync(stopping).ConfigureAwait(false);
        CatalogState state = await catalog.View.UntilAsync(s => s.Nodes.ContainsKey(catalog.Self), stopping).ConfigureAwait(false);
        if (state.FirstId != catalog.FirstId)
        {
            _whyNotReady = $"its ids start at {state.FirstId}, but FirstId is {catalog.FirstId} on this node. FirstId cannot be changed";
            CatalogLogLines.OtherRange(catalog.Log, catalog.Name, _whyNotReady);
            return;
        }

        await RegisterAsync(stream, stopping).ConfigureAwait(false);
        _whyNotReady = "it is starting its replicas";
        try
        {
            IEnumerable<Placement> own = OwnStreams(catalog.View.State);
            await Task.WhenAll(own.Select(s => RunStepAsync(s.Id, () => replicas.StartAsync(s, stopping), stopping))).ConfigureAwait(false);
            _whyNotReady = null;
            catalog.View.Pulse();
            while (true)
            {
                Task changed = catalog.View.Changed;
                TimeSpan wait = Look(stopping) ? Interval : Timeout.InfiniteTimeSpan;
                await changed.WaitAsync(wait, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                await Task.Delay(catalog.PassInterval, stopping).ConfigureAwait(false);
            }
        }
        finally
        {
            await Task.WhenAll(_steps.Values).ConfigureAwait(false);
        }
    }

    private IEnumerable<Placement> OwnStreams(CatalogState state) => state.Streams.Values.Where(s => s.IsHeldBy(catalog.Self));

    private async Task RegisterAsync(RaftStream stream, CancellationToken stopping)
    {
        ulong incarnation;
        while ((incarnation = (await stream.ProbeAsync(stopping).ConfigureAwait(false)).Incarnation) == 0)
        {
            await Task.Delay(Interval, stopping).ConfigureAwait(false);
        }

        if (catalog.View.State.Nodes[catalog.Self].Incarnation != incarnation)
        {
            await EndDrainOfEarlierDiskAsync(stopping).ConfigureAwait(false);
            await catalog.WriteAsync(new CatalogCommand.Register(catalog.Self, incarnation), stopping).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// A drain ends when a survey lacks its node. If the node was removed and added again between two surveys, it would never get a
    /// replica. So it reports its own absence, and the leader's next survey lists it again.
    /// </summary>
    private async Task EndDrainOfEarlierDiskAsync(CancellationToken stopping)
    {
        CatalogState state = catalog.View.State;
        if (!state.Nodes[catalog.Self].IsDraining || OwnStreams(state).Any())
        {
            return;
        }

        IEnumerable<CatalogCommand.SurveyedNode> others = state.Nodes.Values
            .Where(node => node.IsMember && node.Id != catalog.Self)
            .Select(node => new CatalogCommand.SurveyedNode(node.Id, node.Address, node.IsAway));
        await catalog.WriteAsync(new CatalogCommand.Survey(state.FirstId, state.Replicas, [.. others]), stopping).ConfigureAwait(false);
    }

    /// <summary>True while there is work left.</summary>
    private bool Look(CancellationToken stopping)
    {
        foreach ((uint id, Task<TimeSpan> step) in _steps)
        {
            if (step.IsCompleted && step.Result <= catalog.Now)
            {
                _steps.Remove(id);
            }
        }

        // Read after the steps above have ended, so it includes what they wrote.
        CatalogState state = catalog.View.State;
        router.Update();
        foreach (uint id in state.Nodes[catalog.Self].Obsolete.Where(id => !_steps.ContainsKey(id)))
        {
            _steps[id] = RunStepAsync(id, () => replicas.DeleteAsync(id, stopping), stopping);
        }

        bool hasAnyNodeMoved = state.Nodes.Values.Any(catalog.HasMoved);
        foreach (Placement stream in OwnStreams(state).Where(s => !_steps.ContainsKey(s.Id)))
        {
            if (replicas.NextStep(stream, hasAnyNodeMoved) is { } step)
            {
                _steps[stream.Id] = RunStepAsync(stream.Id, () => step(stream, stopping), stopping);
            }
        }

        // A member whose state machine has stopped announces no leadership, so a stream that moves is looked at again.
        return _steps.Count > 0 || replicas.HasUnconfirmed || OwnStreams(state).Any(stream => !stream.IsSettled);
    }

    private async Task<TimeSpan> RunStepAsync(uint stream, Func<Task> step, CancellationToken stopping)
    {
        try
        {
            await Task.Run(step, stopping).ConfigureAwait(false);
            return TimeSpan.Zero;
        }
        catch (Exception e)
        {
            if (!stopping.IsCancellationRequested && !catalog.IsShuttingDown)
            {
                CatalogLogLines.StepFailed(catalog.Log, catalog.Name, new StreamId(stream), CatalogLink.Describe(e));
            }

            return catalog.Now + AfterFailure;
        }
    }
}
