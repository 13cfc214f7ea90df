using RaftActors.Features.Machines;
using RaftActors.Features.Messaging;

namespace RaftActors.Features.Comparison;

/// <summary>Acts on what the leader's <see cref="StateComparison"/> has found about this member.</summary>
/// <remarks>
/// A divergence is stored. A member that starts with one applies the log, but serves nothing until a comparison agrees with it or it is
/// rebuilt. The record is then deleted, and the node restarts as an ordinary member.
/// </remarks>
internal sealed class OwnVerdicts : Feature
{
    private static readonly TimeSpan LogInterval = TimeSpan.FromMinutes(1);

    private readonly FeatureContext _member;
    private readonly FeatureTimer _retry;
    private readonly Queue<HashReport> _reported = new();
    private TimeSpan? _loggedAt;
    private LogIndex _judged;
    private bool _isStoring;
    private bool _isWriting;
    private bool _isStopped;
    private bool _isDisputed;
    private StopMachine? _stop;

    // What holds, what the store has, and what the write in progress puts there.
    private StoredVerdict? _verdict;
    private StoredVerdict? _stored;
    private StoredVerdict? _written;

    public OwnVerdicts(FeatureContext member) => (_member, _retry) = (member, new FeatureTimer(member, Continue));

    /// <summary>The last index at which this member's state was found equal to the majority's.</summary>
    public LogIndex Verified { get; private set; }

    /// <summary>A restart during a write could find a verdict that no longer holds, or miss one.</summary>
    public override bool DelaysRestart => _isWriting;

    public override void Handle(IFeatureInput input)
    {
        switch (input)
        {
            case VerdictRecovered recovered:
                Start(recovered);
                break;
            case StateHashed hashed:
                _reported.Enqueue(hashed.Report);
                if (_reported.Count > HashPoll.MaxOpenRounds)
                {
                    _reported.Dequeue();
                }

                break;
            case StateReplaced:
                // A verdict about the state that a snapshot has replaced is void.
                _reported.Clear();
                break;
            case ReplicaEnvelope { Message: HashVerdict verdict } envelope when envelope.IsFromMember(_member.Raft):
                OnVerdict(verdict);
                break;
            case VerdictWritten written:
                OnWritten(written);
                break;
        }
    }

    public void OnRebuilt()
    {
        _reported.Clear();
        _verdict = null;
        Store();
    }

    private void Start(VerdictRecovered start)
    {
        _isStoring = start.IsStoring;

        // A record that does not count is deleted when a comparison agrees.
        _stored = start.IsUnreadable ? new StoredVerdict(0, LogIndex.Zero, string.Empty) : start.Verdict;
        if (start.Verdict is not { } verdict || verdict.Incarnation != _member.Raft.Incarnation)
        {
            return;
        }

        _verdict = verdict;
        _member.Failure = $"this member's state differed from the majority's at index {verdict.Index}, before it restarted, and has not "
            + $"matched since. Unless the next comparison agrees, replace it with 'raftactors rebuild' ({verdict.Hashes})";
        _member.Emit(new DoubtState(_member.Failure));
        _member.Emit(new FeatureEffect.StepRaft(new RaftInput.StateMachineFailed { KeepsApplying = true }));
    }

    private void OnVerdict(HashVerdict verdict)
    {
        if (verdict.Index < _judged || !_reported.Any(r => r.Index == verdict.Index && r.Hash == verdict.Hash))
        {
            return;
        }

        _judged = verdict.Index;
        switch (verdict.Agreement)
        {
            case Agreement.Agrees:
                (Verified, _isDisputed) = (verdict.Index, false);
                _member.Emit(new ShowDispute(null));
                _verdict = _isStopped ? _verdict : null;
                Store();
                break;
            case Agreement.Diverged:
                _verdict ??= new StoredVerdict(_member.Raft.Incarnation, verdict.Index, verdict.Hashes);
                Store();
                Stop(verdict);
                break;
            case Agreement.Disputed:
                string why = $"the members' states differ at index {verdict.Index}, and no majority agrees. "
                    + $"Check that Apply and StateHash are deterministic ({verdict.Hashes})";
                if (!_isDisputed)
                {
                    _isDisputed = true;
                    ComparisonLogLines.Disputed(_member, why);
                }

                _member.Emit(new ShowDispute(why));
                break;
        }
    }

    private void OnWritten(VerdictWritten written)
    {
        _isWriting = false;
        if (written.Failure is not { } failure)
        {
            _stored = _written;
            Continue();
            if (_member is { Failure: not null, Stopped: null } && _verdict is null && _stored is null)
            {
                _member.Restart("its state matches the majority's again");
            }

            return;
        }

        if (!(_member.Now - _loggedAt < LogInterval))
        {
            _loggedAt = _member.Now;
            ComparisonLogLines.VerdictNotWritten(_member, failure);
        }

        SendStop();
        _retry.Start(_member.Options.SnapshotRetryInterval);
    }

    private void Continue()
    {
        SendStop();
        Store();
    }

    /// <summary>Whoever sees the verdict may restart the member at once, so it shows when it is stored, unless the store is slow.</summary>
    private void Stop(HashVerdict verdict)
    {
        if (_isStopped)
        {
            return;
        }

        _isStopped = true;
        _stop = new StopMachine(
            StopCause.Diverged,
            $"this member's state differs from the majority's at index {verdict.Index}. "
            + $"Replace it with 'raftactors rebuild' ({verdict.Hashes})");
        if (_isWriting)
        {
            _retry.Start(_member.Options.HeartbeatInterval);
        }
        else
        {
            SendStop();
        }
    }

    private void SendStop()
    {
        if (_stop is not null)
        {
            _member.AskMachine(_stop);
            _stop = null;
        }
    }

    private void Store()
    {
        if (_isStoring && !_isWriting && _verdict != _stored)
        {
            (_isWriting, _written) = (true, _verdict);
            _member.Emit(new StoreVerdict(_verdict));
        }
    }
}
