using RaftActors.Features.Messaging;

namespace RaftActors.Features.Comparison;

/// <summary>Stores the member's latest hash, regularly and when it stops, for the <see cref="ReplayCheck"/> of its next start.</summary>
/// <remarks>It uses the hashes of the comparisons, and hashes by itself only where there are none.</remarks>
internal sealed class Checkpoints : Feature
{
    public static readonly TimeSpan MaxStopDelay = TimeSpan.FromSeconds(1);

    // Without comparisons, nothing covers the entries after the checkpoint of a process that is killed, so it is renewed more often.
    private const int UncomparedFactor = 10;

    private readonly FeatureContext _member;
    private readonly OwnVerdicts _verdicts;
    private readonly ReplayCheck _replay;
    private readonly FeatureTimer _hash;
    private readonly FeatureTimer _write;
    private readonly FeatureTimer _stop;
    private ICheckpointPace? _pace;
    private HashReport? _latest;
    private LogIndex _kept;
    private LogIndex? _last;
    private TimeSpan? _writtenAt;

    public Checkpoints(FeatureContext member)
    {
        (_member, _verdicts, _replay) = (member, member.Get<OwnVerdicts>(), member.Get<ReplayCheck>());
        (_hash, _write, _stop) = (new(member, Hash), new(member, Write), new(member, static () => { }));
    }

    /// <summary>The last checkpoint is being hashed or written.</summary>
    public bool DelaysStop => _stop.IsRunning && (_verdicts.DelaysRestart || (MayKeep && _kept < _last));

    private bool MayKeep => _pace is not null && _member.Failure is null && !_member.Conditions.IsOnDisk && !_replay.IsPending
        && _member.Peers.WithState.Contains(_member.Self);

    private bool IsCompared => _member.Machine.IsComparable && _member.Peers.WithState.Skip(1).Any();

    public override void Handle(IFeatureInput input)
    {
        switch (input)
        {
            case ReplayBegins { Stored.IsStoring: true } start when _member.Options.StateCheckInterval > TimeSpan.Zero:
                _pace = start.Pace;
                break;
            case EntriesApplied when !_hash.IsRunning && _pace is not null && !_member.Conditions.IsOnDisk:
                TimeSpan spacing = (_latest?.Cost ?? TimeSpan.Zero) * StateComparison.CostFactor;
                TimeSpan interval = _member.Options.StateCheckInterval / (IsCompared ? 1 : UncomparedFactor);
                _hash.Start(spacing > interval ? spacing : interval);
                break;
            case StateHashed { Report: { Checkpoint: not null } report }:
                _latest = report;
                OnHashed();
                break;
            case ReplicaEnvelope { Message: HashVerdict }:
                // It may have ended the check of the replay, before which nothing is stored.
                OnHashed();
                break;
            case StateNotHashed when _last is not null:
                _last = LogIndex.Zero;
                break;
            case StateReplaced:
                _latest = null;
                break;
            case VerdictWritten when _writtenAt is { } begin:
                _writtenAt = null;
                _pace!.OnWritten(_member.Now - begin);
                break;
            case Stopping when _last is null:
                OnStopping();
                break;
        }
    }

    private void Hash()
    {
        if (MayKeep && !IsCompared && _member.Raft.AppliedIndex != _latest?.Index)
        {
            _member.AskMachine(new HashAt(null));
        }
    }

    private void OnHashed()
    {
        if (!MayKeep || !(_latest?.Index > _kept))
        {
            return;
        }

        if (_last is null && !_write.IsRunning)
        {
            _write.Start(_pace!.Reserve());
        }
        else if (_stop.IsRunning && _last > LogIndex.Zero)
        {
            Write();
        }
    }

    private void OnStopping()
    {
        _last = LogIndex.Zero;
        _write.Cancel();
        _stop.Start(MaxStopDelay * 2);
        if (!MayKeep || _member.Raft.AppliedIndex <= _kept || !_pace!.TryReserveLast())
        {
            return;
        }

        // A large state keeps the checkpoint of its last comparison.
        _last = _latest?.Cost > MaxStopDelay ? _latest.Index : _member.Raft.AppliedIndex;
        if (_latest?.Index >= _last)
        {
            OnHashed();
        }
        else
        {
            _member.AskMachine(new HashAt(null));
        }
    }

    private void Write()
    {
        if (MayKeep && _latest is { Checkpoint: { } checkpoint, Index: var index })
        {
            (_kept, _writtenAt) = (index, _last is null ? _member.Now : null);
            _verdicts.OnReached(index, checkpoint);
            _writtenAt = _verdicts.DelaysRestart ? _writtenAt : null;
        }
    }
}

/// <summary>The member stops in order, and has answered its requests.</summary>
internal sealed record Stopping : IFeatureInput;
