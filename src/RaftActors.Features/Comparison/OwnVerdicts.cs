using RaftActors.Features.Machines;
using RaftActors.Features.Messaging;

namespace RaftActors.Features.Comparison;

/// <summary>Acts on what the leader's <see cref="StateComparison"/> has found about this member, and on its own replay.</summary>
/// <remarks>
/// A divergence is stored. A member that starts with one applies the log, but serves nothing until a comparison agrees with it or it is
/// rebuilt. The record is then deleted, and the node restarts as an ordinary member. A replay that misses its checkpoint is stored in
/// the same way, and is also lifted by a later replay that reaches it, as after a rollback. If the same code misses it, there is
/// nothing to roll back: the member serves, and its replays are not held against it any more, whatever the build. A dispute
/// without a majority is stored as well, because the member must not lead writes again after a restart.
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
    private bool _replaysAgain;
    private StopMachine? _stop;

    // What holds, what the store has, and what the write in progress puts there.
    private StoredVerdict? _verdict;
    private StoredVerdict? _stored;
    private StoredVerdict? _written;

    public OwnVerdicts(FeatureContext member) => (_member, _retry) = (member, new FeatureTimer(member, Continue));

    /// <summary>The last index at which this member's state was found equal to the majority's.</summary>
    public LogIndex Verified { get; private set; }

    public bool HasDiverged => _verdict is { IsDoubt: true };

    public bool HasMissedCheckpoint => _verdict is { Finding: Finding.NotReached };

    /// <summary>True from a comparison in which the states differed without a majority, until one has found a majority.</summary>
    public bool LacksMajority { get; private set; }

    /// <inheritdoc cref="HashReport.Yields"/>
    public bool Yields => HasDiverged || _member.Get<ReplayCheck>() is { IsPending: true, HasCodeChanged: true };

    /// <summary>False if no comparison could end a dispute: this build has no hash, or no other member has a state.</summary>
    private bool IsCompared => _member.Machine.IsComparable && _member.Peers.WithState.Any(id => id != _member.Self);

    /// <summary>Whether this report of its own must not count.</summary>
    public bool Doubts(HashReport report) => HasMissedCheckpoint || (report.IsOfOutcomes && _verdict is { Finding: Finding.NotRepeatable });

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
            case ReplayChecked replay:
                OnReplayChecked(replay);
                break;
            case VerdictWritten written:
                OnWritten(written);
                break;
            case RoleChanged or MembershipChanged when LacksMajority:
                ReviewDispute();
                break;
        }
    }

    public void OnRebuilt()
    {
        _reported.Clear();

        // The copied state need not be a majority's.
        _verdict = _verdict is { Finding: Finding.Disputed } ? _verdict : null;
        Store();
    }

    /// <summary>Keeps the checkpoint, unless the state is in question.</summary>
    public void OnReached(LogIndex index, Checkpoint checkpoint)
    {
        if (!HasDiverged && !_isDisputed && _member.Raft.TermAt(index) is { } term)
        {
            _verdict = Record(index, string.Empty) with { Finding = Finding.Reached, Term = term, Checkpoint = checkpoint };
            Store();
        }
    }

    private StoredVerdict Record(LogIndex index, string text) =>
        new(_member.Raft.Incarnation, index, text) { Revision = _member.Options.HistoryRevision };

    private void OnReplayChecked(ReplayChecked replay)
    {
        StoredVerdict stored = replay.Stored;
        if (_verdict?.Index != stored.Index || _verdict.Finding != stored.Finding)
        {
            return;
        }

        if (replay.Contradiction is null)
        {
            _verdict = stored.IsDoubt ? stored with { Finding = Finding.Reached, Hashes = string.Empty } : _verdict;
        }
        else if (replay.IsCodeToBlame)
        {
            // The stopped state machine is restarted in doubt, because a comparison may clear it.
            _replaysAgain = !stored.IsDoubt;
            _verdict = stored with { Finding = Finding.NotReached, Hashes = replay.Explanation };
        }
        else
        {
            OnNotRepeatable(stored with { Hashes = replay.Miss });
        }

        Store();
    }

    private void OnNotRepeatable(StoredVerdict found)
    {
        _verdict = found with { Finding = Finding.NotRepeatable };
        LacksMajority = false;
        Dispute($"{found.Hashes}, although code and runtime were the same. The state is changed outside of Apply, as by a query or "
            + "OnLeaderStart, or Apply depends on something besides the log, such as a setting, a clock or a database of its own. "
            + "Replays are no longer checked. If that is intended, set state-check-interval = 0. Otherwise fix it, and raise "
            + "history-revision");
    }

    private void OnNoMajority(LogIndex index, string hashes)
    {
        LacksMajority = true;
        Dispute($"the members' states differ at index {index}, and no majority agrees ({hashes}). Start any voter that is down. Otherwise "
            + "transfer leadership to a member that you trust and run 'raftactors rebuild' on the others, or deploy a build whose Apply "
            + "and StateHash are deterministic");
    }

    /// <summary>Asks for a comparison at once, because a new leader may not know of the dispute, or it may be settled.</summary>
    private void ReviewDispute()
    {
        if (!IsCompared)
        {
            EndDispute();
            _verdict = _verdict is { Finding: Finding.Disputed } ? null : _verdict;
            Store();
        }
        else if (!_member.Raft.Leader.IsNone)
        {
            _member.Peers.Send(_member.Raft.Leader, HashReport.Request);
        }
    }

    private void Dispute(string why)
    {
        if (!_isDisputed)
        {
            _isDisputed = true;
            _member.AskMachine(new DisputeChanged(true));
            ComparisonLogLines.Disputed(_member, why);
        }

        _member.Emit(new ShowDispute(why, LacksMajority));
    }

    private void EndDispute()
    {
        if (_isDisputed)
        {
            _isDisputed = false;
            _member.AskMachine(new DisputeChanged(false));
        }

        LacksMajority = false;
        _member.Emit(new ShowDispute(null, LacksMajority));
    }

    private void Start(VerdictRecovered start)
    {
        _isStoring = start.IsStoring;

        // A record that does not count is deleted when a comparison agrees.
        _stored = start.IsUnreadable ? new StoredVerdict(0, LogIndex.Zero, string.Empty) : start.Verdict;
        if (start.Verdict is not { } verdict || !verdict.Concerns(_member))
        {
            return;
        }

        _verdict = verdict;
        if (verdict.Finding == Finding.NotRepeatable)
        {
            OnNotRepeatable(verdict);
        }
        else if (verdict.Finding == Finding.Disputed)
        {
            OnNoMajority(verdict.Index, verdict.Hashes);
            ReviewDispute();
        }

        if (!verdict.IsDoubt)
        {
            return;
        }

        _member.Failure = HasMissedCheckpoint
            ? verdict.Hashes
            : $"this member's state differed from the majority's at index {verdict.Index}, before it restarted, and has not "
                + $"matched since. Unless the next comparison agrees, replace it with 'raftactors rebuild' ({verdict.Hashes})";
        _member.Emit(new DoubtState(_member.Failure));
        _member.Emit(new FeatureEffect.StepRaft(new RaftInput.StateMachineFailed { KeepsApplying = true }));
    }

    private void OnVerdict(HashVerdict verdict)
    {
        if (verdict.Index < _judged || _reported.LastOrDefault(r => r.Index == verdict.Index && r.Hash == verdict.Hash) is not { } own)
        {
            return;
        }

        _judged = verdict.Index;
        switch (verdict.Agreement)
        {
            case Agreement.Agrees when HasMissedCheckpoint && _replaysAgain:
            case not Agreement.Agrees when HasMissedCheckpoint:
            case var _ when Doubts(own) && !HasMissedCheckpoint:
                break;
            case Agreement.NotRepeatable when !_isStopped && own.Checkpoint is not null:
                string what = $"the members' results up to index {verdict.Index} differ ({verdict.Hashes})";
                OnNotRepeatable(Record(verdict.Index, what) with { Checkpoint = own.Checkpoint });
                Store();
                break;
            case Agreement.Agrees:
                Verified = verdict.Index;
                EndDispute();
                _verdict = _isStopped || _verdict is { Finding: Finding.Reached } ? _verdict : null;
                Store();
                break;
            case Agreement.Diverged:
                _verdict = HasDiverged
                    ? _verdict
                    : Record(verdict.Index, verdict.Hashes) with { IsOfReplay = _member.Get<ReplayCheck>().IsPending };
                Store();
                Stop(verdict);
                break;
            case Agreement.Disputed:
                OnNoMajority(verdict.Index, verdict.Hashes);

                // The record replaces the checkpoint: no restart could reach a state that is not deterministic, and reads are to go on.
                _verdict = Yields || _verdict is { Finding: Finding.Disputed }
                    ? _verdict
                    : Record(verdict.Index, verdict.Hashes) with { Finding = Finding.Disputed };
                Store();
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
            if (_member is { Failure: not null, Stopped: null } && !HasDiverged && _verdict == _stored)
            {
                _member.Restart(_verdict is null ? "its state matches the majority's again" : "its replay is no longer in doubt");
            }
            else if (_replaysAgain && _verdict == _stored)
            {
                _member.Restart("its replay has not reached the state that it had before, and is repeated");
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
        bool isReplaced = verdict.HasMixedSqlite && _member.Machine.RunsOnlySql;
        string remedy = isReplaced
            ? "Versions of SQLite have differed, so it fetches the leader's state"
            : "If it runs a new build or runtime, roll that back, or accept its results by raising history-revision. Otherwise replace the "
                + "state with 'raftactors rebuild'";
        _stop = new StopMachine(
            isReplaced ? StopCause.SqlDiverged : StopCause.Diverged,
            $"this member's state differs from the majority's at index {verdict.Index}. {remedy} ({verdict.Hashes})");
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
