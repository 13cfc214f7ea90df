using RaftActors.Features.Machines;

namespace RaftActors.Features.Comparison;

/// <summary>Hashes the state at exactly the indexes that the leader has asked for.</summary>
internal sealed class StateHashing(AppliedState state) : MachinePart
{
    private readonly SortedSet<LogIndex> _wanted = [];
    private bool _hasFailed;
    private bool _isBusy;

    public override LogIndex? NextPause => _wanted.Count > 0 ? _wanted.Min : null;

    public void Want(LogIndex index)
    {
        if (state.Traits.IsComparable && _wanted.Count < HashPoll.MaxOpenRounds)
        {
            _wanted.Add(index);
            OnApplied();
        }
    }

    public override void OnApplied()
    {
        while (NextPause is { } index && index <= state.Machine.AppliedIndex)
        {
            _wanted.Remove(index);

            // One at a time, because each holds a capture of the state.
            if (index == state.Machine.AppliedIndex && !state.Machine.HasFailed && !_isBusy)
            {
                Hash();
            }
        }
    }

    public void Complete(HashCompleted hash)
    {
        _isBusy = false;
        if (hash.Failure is { } failure)
        {
            OnFailed(failure);
        }
        else if (hash.Report is { } report && hash.IsOfCurrentState() && !state.Machine.HasFailed)
        {
            state.Post(new StateHashed(report));
        }
    }

    private void Hash()
    {
        try
        {
            if (state.Machine.Hash() is { } report)
            {
                state.Post(new StateHashed(report));
            }
            else
            {
                _isBusy = true;
            }
        }
        catch (Exception e)
        {
            OnFailed(e);
        }
    }

    // Hashing changes nothing, so the state machine is as good as before.
    private void OnFailed(Exception failure)
    {
        if (!_hasFailed)
        {
            _hasFailed = true;
            ComparisonLogLines.NotHashed(state, failure);
        }
    }
}

internal sealed record HashAt(LogIndex Index) : MachineRequest
{
    public override void Run(AppliedState state) => state.Get<StateHashing>().Want(Index);
}

/// <summary>The end of a hash that was computed while commands continued.</summary>
/// <param name="Report">Null if it has failed.</param>
/// <param name="Failure">Why.</param>
/// <param name="IsOfCurrentState">False once a snapshot has replaced the hashed state. A verdict on it would hit the new one.</param>
internal sealed record HashCompleted(HashReport? Report, Exception? Failure, Func<bool> IsOfCurrentState) : MachineRequest
{
    public override void Run(AppliedState state) => state.Get<StateHashing>().Complete(this);
}

/// <summary>The answer to <see cref="HashAt"/>. There is none if the state machine has passed the index, or is hashing.</summary>
internal sealed record StateHashed(HashReport Report) : IFeatureInput;
