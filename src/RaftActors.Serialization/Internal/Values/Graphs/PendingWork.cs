namespace RaftActors.Internal.Values.Graphs;

/// <summary>
/// Steps that complete objects after their fields were read: filling a collection, or running a constructor or callback. A step may
/// change its own object. What it does to other stored objects is undone.
/// </summary>
internal sealed class PendingWork
{
    private readonly List<(object Owner, Step Run)> _steps = [];
    private bool _needsTrial;

    /// <param name="checkpoint">A step adds to it what the application's code can reach, before it runs that code.</param>
    /// <param name="isTrial">Everything will be undone, including subscriptions and excluded members, and the step will run again.</param>
    public delegate void Step(Checkpoint checkpoint, bool isTrial);

    public PendingWork Add(object owner, Step step, bool needsTrial = false)
    {
        _steps.Add((owner, step));
        _needsTrial |= needsTrial;
        return this;
    }

    public void Run(IReadOnlySet<object>? shared)
    {
        if (_needsTrial)
        {
            Checkpoint before = new(withExcluded: true);
            _steps.ForEach(step => before.Add(step.Owner));
            Run(shared, isTrial: true);
            before.Restore();
        }

        Run(shared, isTrial: false);
    }

    /// <summary>Runs the steps while the objects that they lead to are still being read. The reader restores the checkpoint.</summary>
    public void RunEarly(Checkpoint checkpoint)
    {
        _steps.ForEach(step => checkpoint.Add(step.Owner));
        Action restoreOpen = checkpoint.SaveOpen();
        RunSteps(checkpoint, isTrial: false);
        restoreOpen();
    }

    // The steps share one checkpoint. One for each would take quadratic time where all objects lead to each other.
    private void Run(IReadOnlySet<object>? shared, bool isTrial)
    {
        Checkpoint checkpoint = new(withExcluded: false, shared);
        RunSteps(checkpoint, isTrial);
        checkpoint.Restore();
    }

    private void RunSteps(Checkpoint checkpoint, bool isTrial)
    {
        foreach ((object owner, Step step) in _steps)
        {
            try
            {
                checkpoint.RestoreOwn(owner);
                step(checkpoint, isTrial);
                checkpoint.AcceptOwn(owner);
            }
            catch (Exception e) when (isTrial && e is not OutOfMemoryException)
            {
                // A trial calls no callbacks, on which a key may depend. A real failure recurs in the second run.
            }
        }
    }
}
