namespace RaftActors.Features.Machines;

/// <summary>The logic of a replicated feature that runs beside the state machine, in order with its entries.</summary>
internal abstract class MachinePart
{
    /// <summary>The next index at which this part has to see the state, even in the middle of a run; null for none.</summary>
    public virtual LogIndex? NextPause => null;

    /// <summary>A run has been applied, up to its end or to a pause.</summary>
    public virtual void OnApplied()
    {
    }

    /// <inheritdoc cref="Comparison.DisputeChanged"/>
    public virtual void OnDisputeChanged(bool isDisputed)
    {
    }
}
