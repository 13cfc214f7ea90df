using RaftActors.Features.Machines;

namespace RaftActors.Features.Comparison;

/// <summary>Hashes the state at exactly the indexes that the leader has asked for.</summary>
internal sealed class StateHashing(AppliedState state) : MachinePart
{
    private readonly SortedSet<LogIndex> _wanted = [];
    private bool _hasFailed;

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
            if (index == state.Machine.AppliedIndex && !state.Machine.HasFailed)
            {
                Hash();
            }
        }
    }

    private void Hash()
    {
        try
        {
            state.Post(new StateHashed(state.Machine.Hash()));
        }
        catch (Exception e)
        {
            // Hashing changes nothing, so the state machine is as good as before.
            if (!_hasFailed)
            {
                _hasFailed = true;
                ComparisonLogLines.NotHashed(state, e);
            }
        }
    }
}

internal sealed record HashAt(LogIndex Index) : MachineRequest
{
    public override void Run(AppliedState state) => state.Get<StateHashing>().Want(Index);
}

/// <summary>The answer to <see cref="HashAt"/>. There is none if the state machine has passed the index.</summary>
internal sealed record StateHashed(HashReport Report) : IFeatureInput;
