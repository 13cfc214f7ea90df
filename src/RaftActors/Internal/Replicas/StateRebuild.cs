using Akka.Actor;
using RaftActors.Internal.NodeParts;
using RaftActors.Internal.Snapshots;
using RaftActors.Internal.StateMachine;
using RaftActors.Internal.Wire;

namespace RaftActors.Internal.Replicas;

/// <summary>
/// One rebuild of this member: it stops applying, copies a fresh snapshot from the leader block by block, records it as its own newest
/// snapshot, and restarts from it.
/// </summary>
/// <remarks>
/// Log, term and vote are untouched, so the member counts towards the quorum during the copy, and a crash at any point loses nothing.
/// </remarks>
internal sealed class StateRebuild(
    PendingRebuild request, INode node, ReplicaPeers peers, Applying applying, IActorRef snapshots)
{
    private readonly NodeId _source = node.Core.Leader;
    private readonly bool _wasApplying = !applying.HasStopped;
    private LogIndex? _after;
    private LogIndex? _offered;
    private SnapshotInfo? _snapshot;
    private bool _isFetching;

    public bool HasEnded => request.IsAnswered && !_isFetching;

    public bool IsDone { get; private set; }

    /// <summary>A rebuild that fails must not leave a member stopped that worked before.</summary>
    public bool NeedsRestart => IsDone || _wasApplying;

    public void Start(IActorRef stateMachine)
    {
        stateMachine.Tell(new StopApplying(StreamHealth.CatchingUp, $"this member's state is being rebuilt from member {_source}"));
        Continue();
    }

    /// <summary>Asks for whatever is needed next.</summary>
    public void Continue()
    {
        ReplicaTimer.Rebuild.Start(node, node.Link.Settings.HeartbeatInterval);
        if (_isFetching && (request.IsAnswered || node.Core.Snapshot?.Last.Index >= _offered))
        {
            snapshots.Tell(new CancelFetch());
        }

        if (request.IsAnswered || _snapshot is not null || !applying.HasStopped)
        {
            return;
        }

        if (_offered is not { } index)
        {
            // The stopped state machine cannot have applied, or saved, more than is committed now.
            _after ??= node.Core.CommitIndex;
            peers.Send(_source, new StateWanted(_after.Value));
            if (node.Core.Leader != _source)
            {
                request.GiveUp("the leader changed; repeat the request");
            }
        }
        else if (!(node.Core.Snapshot?.Last.Index >= index) && (_snapshot = node.Core.DescribeSnapshot(index)) is not null)
        {
            _isFetching = true;
            snapshots.Tell(new FetchSnapshot(_source, _snapshot));
        }
    }

    public void OnMessage(NodeId from, ReplicaMessage message)
    {
        if (from != _source || request.IsAnswered)
        {
            return;
        }

        switch (message)
        {
            case StateRefused refused:
                request.GiveUp($"member {from} cannot provide its state: {refused.Reason}");
                break;
            case StateOffered offer when _offered is null && offer.Snapshot > _after:
                _offered = offer.Snapshot;
                Continue();
                break;
        }
    }

    public void OnFetched(SnapshotFetched fetched)
    {
        _isFetching = false;
        if (node.Core.Snapshot?.Last.Index >= fetched.Index)
        {
            return;
        }

        if (fetched.Failure is { } failure)
        {
            request.GiveUp(failure);
        }
        else if (!request.IsAnswered)
        {
            request.MarkUnderWay();
            node.Step(new RaftInput.Applied(_snapshot!.Last.Index));

            // The log stays until the next snapshot: only the new state says which part of it readers hold.
            node.Step(new RaftInput.SnapshotTaken(_snapshot)
            {
                Bytes = fetched.Bytes,
                Readers = [node.Core.LogBase.Index],
                MaxReaderLag = long.MaxValue,
            });
        }
    }

    /// <summary>The journal names a new snapshot: the copy, or one that the leader has sent because this member was far behind.</summary>
    public void OnCompacted(LogIndex snapshot)
    {
        if (snapshot > _after)
        {
            IsDone = true;
            request.Answer(new RepairAnswer(RepairOutcome.Done, $"the member restarts from the leader's state at index {snapshot}"));
        }
    }
}
