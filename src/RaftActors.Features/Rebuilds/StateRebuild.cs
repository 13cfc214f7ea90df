using RaftActors.Features.Comparison;
using RaftActors.Features.Machines;
using RaftActors.Features.Messaging;

namespace RaftActors.Features.Rebuilds;

/// <summary>
/// Rebuilds this member: it stops applying, copies a fresh snapshot from the leader, records it as its own newest snapshot, and restarts
/// from it.
/// </summary>
/// <remarks>
/// Log, term and vote are untouched, so the member counts towards the quorum during the copy, and a crash at any point loses nothing.
/// </remarks>
internal sealed class StateRebuild : Feature
{
    private readonly FeatureContext _member;
    private readonly OwnVerdicts _verdicts;
    private readonly FeatureTimer _next;
    private Attempt? _attempt;

    public StateRebuild(FeatureContext member) =>
        (_member, _verdicts, _next) = (member, member.Get<OwnVerdicts>(), new FeatureTimer(member, () => Continue(_attempt!)));

    /// <summary>A finished attempt may still wait for its cancelled fetch, and clears the member's verdict only then.</summary>
    public override bool DelaysRestart => _attempt is { IsDone: true };

    /// <summary>A member that has lost its store starts in memory too, but its log no longer begins at the first entry.</summary>
    private bool HasSnapshots => _member.Machine.SupportsSnapshots
        && (!_member.Machine.LacksSnapshotsInMemory || _member.Conditions.IsOnDisk || _member.Raft.Snapshot is not null);

    public override void Handle(IFeatureInput input)
    {
        if (input is RebuildRequest request)
        {
            Take(request);
        }
        else if (_attempt is { } attempt)
        {
            Handle(attempt, input);
        }
    }

    private void Take(RebuildRequest request)
    {
        if (_attempt is not null)
        {
            _member.Answer(request, RequestOutcome.Refused, "this member is already being rebuilt");
        }
        else if (_verdicts.HasMissedCheckpoint && !_member.Peers.WithState.Skip(1).Any())
        {
            // It would only forget the checkpoint, and no comparison would follow.
            _member.Answer(request, RequestOutcome.Refused, $"no other member has the state, and {_member.Failure}");
        }
        else if (!HasSnapshots)
        {
            _member.Restart("an operator has asked for a rebuild");
            _verdicts.OnRebuilt();
            _member.Answer(request, RequestOutcome.Done, "the state machine has no snapshots, so the member replays its whole log");
        }
        else if (_member.Raft.Leader.IsNone || _member.Leads)
        {
            _member.Answer(
                request,
                RequestOutcome.Refused,
                "a member is rebuilt from the leader, so another member must lead; transfer leadership to one that you trust");
        }
        else
        {
            _attempt = new Attempt(_member.Raft.Leader, WasApplying: _member.Stopped is null) { Request = request };
            string reason = $"this member's state is being rebuilt from member {_attempt.Source}";
            _member.AskMachine(new StopMachine(StopCause.Rebuilding, reason));
            Continue(_attempt);
        }
    }

    private void Handle(Attempt attempt, IFeatureInput input)
    {
        switch (input)
        {
            case RequestEnded ended when ended.Request == attempt.Request:
                attempt.Request = null;
                EndIfIdle(attempt);
                break;
            case ReplicaEnvelope { Message: StateRefused refused } envelope when envelope.From == attempt.Source && !attempt.IsCopied:
                Answer(attempt, RequestOutcome.Refused, $"member {envelope.From} cannot provide its state: {refused.Reason}");
                break;
            case ReplicaEnvelope { Message: StateOffered offer } envelope
                when envelope.From == attempt.Source && attempt.Offered is null && offer.Snapshot > attempt.After:
                (attempt.Offered, attempt.OfferedAt) = (offer.Snapshot, _member.Now);
                Continue(attempt);
                break;
            case SnapshotFetched fetched when attempt.Fetching is { } snapshot:
                OnFetched(attempt, snapshot, fetched);
                break;
#if RAFT_MUTANTS
            case SnapshotRecorded when Protocol.Mutants.Active == Mutant.RebuildEndsWithOwnSnapshot:
                attempt.IsDone = true;
                Answer(attempt, RequestOutcome.Done, "");
                break;
#endif
            case SnapshotRecorded recorded when recorded.Index > attempt.After:
                // The copy, or a snapshot that the leader has sent because this member was far behind.
                attempt.IsDone = true;
                Answer(attempt, RequestOutcome.Done, $"the member restarts from the leader's state at index {recorded.Index}");
                break;
        }
    }

    /// <summary>Asks for whatever is needed before the copy can begin.</summary>
    private void Continue(Attempt attempt)
    {
        _next.Start(_member.Options.HeartbeatInterval);
        RaftCore raft = _member.Raft;
        if (_member.Stopped is null)
        {
            return;
        }

        if (attempt.Offered is not { } index)
        {
            // The stopped state machine cannot have applied, or saved, more than is committed now.
            attempt.After ??= raft.CommitIndex;
            _member.Peers.Send(attempt.Source, new StateWanted(attempt.After.Value));
            if (raft.Leader != attempt.Source)
            {
                Answer(attempt, RequestOutcome.Refused, "the leader changed; repeat the request");
            }
        }
        else if (raft.DescribeSnapshot(index) is { } snapshot && !(raft.Snapshot?.Last.Index >= index))
        {
            attempt.Fetching = snapshot;
            _next.Cancel();
            _member.Emit(new FetchSnapshot(attempt.Source, snapshot));
        }
        else if (_member.Now - attempt.OfferedAt > _member.Options.SnapshotTimeout)
        {
            Answer(attempt, RequestOutcome.Refused, $"the copy from member {attempt.Source} makes no progress; repeat the request");
        }
    }

    private void OnFetched(Attempt attempt, SnapshotInfo snapshot, SnapshotFetched fetched)
    {
        attempt.Fetching = null;
        if (fetched.Failure is not null || attempt.Request is null)
        {
            Answer(attempt, RequestOutcome.Refused, fetched.Failure ?? string.Empty);
            return;
        }

        attempt.IsCopied = true;
        _member.Emit(new FeatureEffect.MayTakeEffect(attempt.Request));
        _member.Emit(new FeatureEffect.StepRaft(new RaftInput.Applied(snapshot.Last.Index)));

        // The log stays until the next snapshot: only the new state says which part of it readers hold.
        _member.Emit(new FeatureEffect.StepRaft(new RaftInput.SnapshotTaken(snapshot)
        {
            Bytes = fetched.Bytes,
            Readers = [_member.Raft.LogBase.Index],
            MaxReaderLag = long.MaxValue,
        }));
    }

    private void Answer(Attempt attempt, RequestOutcome outcome, string reason)
    {
        if (attempt.Request is { } request)
        {
            attempt.Request = null;
            _member.Answer(request, outcome, reason);
        }

        EndIfIdle(attempt);
    }

    private void EndIfIdle(Attempt attempt)
    {
        _next.Cancel();
        if (attempt.Fetching is not null)
        {
            _member.Emit(new CancelFetch());
            return;
        }

        _attempt = null;

        // A rebuild that fails must not leave a member stopped that worked before.
        if (attempt.IsDone || attempt.WasApplying)
        {
            _member.Restart("a rebuild has ended");
        }

        if (attempt.IsDone)
        {
            _verdicts.OnRebuilt();
        }
    }

    private sealed record Attempt(NodeId Source, bool WasApplying)
    {
        /// <summary>Null once it is answered.</summary>
        public RebuildRequest? Request { get; set; }

        /// <summary>Only a snapshot after this index cannot be this member's own.</summary>
        public LogIndex? After { get; set; }

        public LogIndex? Offered { get; set; }

        public TimeSpan OfferedAt { get; set; }

        public SnapshotInfo? Fetching { get; set; }

        public bool IsCopied { get; set; }

        public bool IsDone { get; set; }
    }
}
