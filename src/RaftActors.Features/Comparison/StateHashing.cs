using RaftActors.Features.Machines;

namespace RaftActors.Features.Comparison;

/// <summary>Hashes the state at exactly the indexes that the leader has asked for, and at that of the stored checkpoint.</summary>
internal sealed class StateHashing(AppliedState state) : MachinePart
{
    private readonly SortedSet<LogIndex> _wanted = [];
    private StoredVerdict? _expected;
    private Checkpoint? _atStart;
    private bool _hasFailed;
    private bool _isBusy;

    public override LogIndex? NextPause => Wanted is not { } wanted || _expected?.Index < wanted ? _expected?.Index : wanted;

    private LogIndex? Wanted => _wanted.Count > 0 ? _wanted.Min : null;

    /// <param name="index">Null for the applied one.</param>
    public void Want(LogIndex? index)
    {
        if ((state.Traits.IsComparable || index is null) && _wanted.Count < HashPoll.MaxOpenRounds)
        {
            _wanted.Add(index ?? state.Machine.AppliedIndex);
            OnApplied();
        }
    }

    public void Expect(StoredVerdict stored, bool isCompared)
    {
        state.Tables?.InMemoryUpTo = stored.Index;

        // A miss of the same code would only be reported, which is not worth a second hash of a large state before it serves.
        if (isCompared && stored.Checkpoint is { IsCostly: true } checkpoint && checkpoint.Code == state.Machine.Code)
        {
            state.Post(new ReplayChecked(stored, null));
            return;
        }

        (_expected, _atStart) = (stored, state.Traits.IsTyped || stored.Index == state.Machine.AppliedIndex ? null : HashAtOnce());
        OnApplied();
    }

    public override void OnApplied()
    {
        if (_expected is { } expected && expected.Index <= state.Machine.AppliedIndex && !state.Machine.HasFailed)
        {
            _expected = null;
            Check(expected);
        }

        while (Wanted is { } index && index <= state.Machine.AppliedIndex)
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

    /// <summary>Nothing more is applied before this has decided, so that no caller gets a result from a wrong state.</summary>
    private void Check(StoredVerdict expected)
    {
        Checkpoint? replay = expected.Index == state.Machine.AppliedIndex ? HashAtOnce() : null;

        // A byte state machine may keep its state outside the process, and ignore the entries that it has already.
        if (replay is not null && _atStart is not null && _atStart.Witnesses.SequenceEqual(replay.Witnesses))
        {
            replay = null;
        }

        ReplayChecked result = new(expected, replay);
        state.Post(result);
        if (result.IsCodeToBlame && !expected.IsDoubt)
        {
            state.Machine.Stop(StopCause.Diverged, result.Explanation);
        }
    }

    private Checkpoint? HashAtOnce()
    {
        try
        {
            return state.Machine.HasFailed ? null : state.Machine.Hash(isAtOnce: true)?.Checkpoint;
        }
        catch (Exception e)
        {
            OnFailed(e);
            return null;
        }
    }

    private void Hash()
    {
        try
        {
            if (state.Machine.Hash(isAtOnce: false) is { } report)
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
        state.Post(new StateNotHashed(failure.Message));
        if (!_hasFailed)
        {
            _hasFailed = true;
            ComparisonLogLines.NotHashed(state, failure);
        }
    }
}

internal sealed record ExpectCheckpoint(StoredVerdict Stored, bool IsCompared) : MachineRequest
{
    public override void Run(AppliedState state) => state.Get<StateHashing>().Expect(Stored, IsCompared);
}

/// <summary>The replay has come to the stored checkpoint. Its own is null if that cannot be told.</summary>
internal sealed record ReplayChecked(StoredVerdict Stored, Checkpoint? Replay) : IFeatureInput
{
    /// <inheritdoc cref="Checkpoint.Contradiction"/>
    public ulong? Contradiction => Replay is null ? null : Stored.Checkpoint!.Contradiction(Replay);

    public bool HasCodeChanged => Replay is not null && Replay.Code != Stored.Checkpoint!.Code;

    /// <summary>Only then is there something to roll back.</summary>
    public bool IsCodeToBlame => HasCodeChanged && Contradiction is not null;

    /// <summary>What has happened.</summary>
    public string Miss => $"replaying the log has not led to the state that this member had at index {Stored.Index} before its restart";

    /// <summary>What has happened and what to do, if the code is to blame.</summary>
    public string Explanation =>
        $"{Miss}: "
        + (Replay!.Runtime != Stored.Checkpoint!.Runtime
            ? $"this build on {Replay.Runtime} applies old entries differently than the one on {Stored.Checkpoint.Runtime}"
            : "this build applies old entries, or loads the snapshot, differently than the one before")
        + ". Nothing stored is changed. Roll back, and raise StateMachineVersion for new logic. If old entries are meant to have other "
        + "results now, accept that by raising the setting history-revision. If the previous build is disputed after the rollback, its "
        + "replays differ too: deploy again";
}

internal sealed record StateNotHashed(string Reason) : IFeatureInput;

internal sealed record HashAt(LogIndex? Index) : MachineRequest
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
