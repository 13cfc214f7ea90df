using RaftActors.Features.Messaging;

namespace RaftActors.Features.Comparison;

/// <summary>
/// After a restart, keeps a state in memory unready and unsaved until the replay has reached the stored checkpoint, and has been compared
/// with the other members for the entries after it. So a rollout stops at the first node, and no snapshot holds a changed history.
/// </summary>
/// <remarks>A comparison that does not come is given up after a few election timeouts.</remarks>
internal sealed class ReplayCheck : Feature
{
    // In election timeouts.
    private const int NodeWaits = 5;
    private const int MemberWaits = 15;
    private const int VerdictWaits = 2;

    private readonly FeatureContext _member;
    private readonly FeatureTimer _tick;
    private Checkpoint? _expected;
    private bool _awaitsVerdict;
    private bool _holdsNode;
    private LogIndex? _polled;
    private bool _hasHashed;
    private LogIndex _applied;
    private int _idle;
    private int _waited;
    private ShowReplay? _shown;

    public ReplayCheck(FeatureContext member) => (_member, _tick) = (member, new FeatureTimer(member, OnTick));

    private enum Phase
    {
        NoLeader,
        Replaying,
        Stuck,
        Hashing,
        AwaitingVerdict,
    }

    /// <summary>Other binaries, or another runtime, have written the checkpoint.</summary>
    public bool HasCodeChanged { get; private set; }

    public bool IsPending => _expected is not null || _awaitsVerdict;

    private bool HasOtherVoter => _member.Peers.WithState.Any(id => id != _member.Self && _member.Raft.Membership.IsVoter(id));

    /// <summary>Without a checkpoint, a replay is compared only in a stream that is typed or has a version.</summary>
    private bool HasRules => _member.Rules.AtEnd is { Format: > 0 } or { Version: > 0 };

    public void OnPolled(LogIndex index) => _polled ??= index;

    public override void Handle(IFeatureInput input)
    {
        if (input is ReplayBegins start)
        {
            Start(start);
        }
        else if (IsPending)
        {
            Continue(input);
        }
    }

    private void Start(ReplayBegins start)
    {
        StoredVerdict? stored = start.Stored.Verdict is { } verdict && verdict.Concerns(_member) ? verdict : null;
        _expected = stored is { Finding: Finding.Reached } ? stored.Checkpoint : null;

        // A state on disk has a checkpoint only while it has yet to move there.
        _awaitsVerdict = stored is null or { Finding: Finding.Reached or Finding.Disputed } && _member.Machine.IsComparable
            && _member.Options.StateCheckInterval > TimeSpan.Zero && _member.Raft.LastEntry.Index > LogIndex.Zero && HasOtherVoter
            && _member.Peers.WithState.Contains(_member.Self)
            && (_expected is not null || (HasRules && !_member.Conditions.IsOnDisk));
        if (stored is { Finding: Finding.Reached or Finding.NotReached })
        {
            _member.AskMachine(new ExpectCheckpoint(stored, IsCompared: _awaitsVerdict));
        }

        _holdsNode = stored is { Finding: Finding.NotReached } or { IsOfReplay: true } || (IsPending && start.MayHoldNode);
        Show();
    }

    private void Continue(IFeatureInput input)
    {
        switch (input)
        {
            case RoleChanged:
                (_polled, _hasHashed) = (null, false);
                Ask();
                break;
            case StateReplaced:
                (_expected, _polled, _hasHashed) = (null, null, false);
                Ask();
                Review();
                break;
            case ReplayChecked { IsCodeToBlame: false } replay:
                (_expected, HasCodeChanged) = (null, replay.HasCodeChanged);
                Review();
                break;
            case StateNotHashed:
                _awaitsVerdict = false;
                Review();
                break;
            case ReplicaEnvelope { Message: HashPoll poll }:
                OnPolled(poll.Index);
                break;
            case StateHashed:
                (_hasHashed, _waited) = (true, _hasHashed ? _waited : 0);
                break;
            case ReplicaEnvelope { Message: HashVerdict { Agreement: Agreement.Disputed } }:
                // One against one: the member that runs new code yields.
                _waited = HasCodeChanged ? 0 : _waited;
                break;
            case ReplicaEnvelope { Message: HashVerdict { Agreement: Agreement.Agrees or Agreement.Unknown or Agreement.NotRepeatable } }
                when _hasHashed:
                _awaitsVerdict = false;
                Review();
                break;
            case ApplyStopped:
                End(isWrong: _member.Get<OwnVerdicts>().HasDiverged);
                break;
        }
    }

    private void OnTick()
    {
        RaftCore raft = _member.Raft;
        _awaitsVerdict &= HasOtherVoter && _member.Peers.WithState.Contains(_member.Self);
        (_idle, _applied) = (raft.AppliedIndex == _applied ? _idle + 1 : 0, raft.AppliedIndex);

        // A tenant that has lost its quorum, or hangs, must not keep its node out.
        _holdsNode &= _idle < NodeWaits;
        switch (PhaseOf(raft))
        {
            case Phase.NoLeader:
                _waited = 0;
                break;
            case Phase.Replaying when _polled is null:
                // The request may be lost. A poll would wait at the state machine.
                Ask();
                break;
            case Phase.Stuck:
                // The quorum may need a snapshot of this member before anything more is committed.
                (_expected, _awaitsVerdict) = (null, false);
                break;
            case Phase.Hashing:
                // A large state takes long to hash.
                _waited++;
                break;
            case Phase.AwaitingVerdict when _member.Get<OwnVerdicts>().HasDiverged || ++_waited < VerdictWaits:
                Ask();
                break;
            case Phase.AwaitingVerdict:
                _awaitsVerdict = false;
                break;
        }

        Review();
    }

    private Phase PhaseOf(RaftCore raft)
    {
        bool hasWork = _applied < raft.CommitIndex;
        bool isBehind = _expected is not null || _polled > _applied || (_polled is null && hasWork);
        return raft.Leader.IsNone ? Phase.NoLeader
            : isBehind ? (!hasWork && _idle >= MemberWaits ? Phase.Stuck : Phase.Replaying)
            : !_hasHashed && _polled is not null && _waited < MemberWaits ? Phase.Hashing
            : Phase.AwaitingVerdict;
    }

    private void Ask()
    {
        if (_awaitsVerdict && !_member.Raft.Leader.IsNone)
        {
            _member.Peers.Send(_member.Raft.Leader, HashReport.Request);
        }
    }

    private void Review() => End(isWrong: false, isOver: !IsPending);

    private void End(bool isWrong, bool isOver = true)
    {
        if (isOver)
        {
            (_expected, _awaitsVerdict, _holdsNode) = (null, false, isWrong);
            _tick.Cancel();
        }

        Show();
    }

    private void Show()
    {
        if (IsPending && !_tick.IsRunning)
        {
            _tick.Start(_member.Options.ElectionTimeoutMax);
        }

        ShowReplay show = new(
            _expected is not null ? "this member has not yet replayed its log up to the state that it had before its restart"
            : _awaitsVerdict ? "this member has restarted, and its state has not yet been found equal to the other members'"
            : null,
            _holdsNode);
        if (show != _shown)
        {
            _member.Emit(_shown = show);
        }
    }
}

/// <summary>The node has started, and the state machine has been given no entry yet.</summary>
/// <param name="Stored">What the snapshot store has.</param>
/// <param name="MayHoldNode">False if the member has served in this process.</param>
/// <param name="Pace">The node's.</param>
internal sealed record ReplayBegins(VerdictRecovered Stored, bool MayHoldNode, ICheckpointPace Pace) : IFeatureInput;

/// <param name="WhyUnchecked">While this is set, the member is not ready and takes no snapshot.</param>
/// <param name="HoldsNode">Its node is not ready either, even if this is only one tenant of a catalog.</param>
internal sealed record ShowReplay(string? WhyUnchecked, bool HoldsNode) : FeatureEffect;
