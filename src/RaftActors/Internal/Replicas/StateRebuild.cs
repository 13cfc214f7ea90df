using Akka.Actor;
using RaftActors.Internal.Diagnostics;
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
    PendingRebuild request, INode node, ReplicaPeers peers, Applying applying, SnapshotStorage storage, IActorRef self)
{
    private readonly NodeId _source = node.Core.Leader;
    private readonly bool _wasApplying = !applying.HasStopped;
    private readonly RateLimitedLog _progress = new(TimeSpan.FromSeconds(5));
    private TimeSpan _heardAt = node.Now;
    private LogIndex? _after;
    private LogIndex? _offered;
    private SnapshotInfo? _snapshot;
    private SnapshotWriteStream? _content;
    private int _nextBlock;
    private uint _checksum;
    private bool _isWriting;
    private bool _hasAllBlocks;

    public bool HasEnded => request.IsAnswered && !_isWriting;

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
        if (request.IsAnswered || _isWriting || _hasAllBlocks || !applying.HasStopped)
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
        else if (node.Now - _heardAt > node.Link.Settings.SnapshotTimeout)
        {
            request.GiveUp($"the copy from member {_source} makes no progress; repeat the request");
        }
        else if ((_snapshot ??= node.Core.DescribeSnapshot(index)) is not null && !(node.Core.Snapshot?.Last.Index >= index))
        {
            peers.Send(_source, new StateBlockWanted(index, _nextBlock));
            ReplicaTimer.Rebuild.Start(node, node.Link.Settings.SnapshotRetryInterval);
        }
    }

    public void OnMessage(NodeId from, ReplicaMessage message)
    {
        if (from != _source || request.IsAnswered || _isWriting || _hasAllBlocks)
        {
            return;
        }

        switch (message)
        {
            case StateRefused refused:
                request.GiveUp($"member {from} cannot provide its state: {refused.Reason}");
                break;
            case StateOffered offer when _offered is null && offer.Snapshot > _after:
                (_offered, _heardAt) = (offer.Snapshot, node.Now);
                Continue();
                break;
            case StateBlock block when block.Snapshot == _snapshot?.Last.Index && block.Block == _nextBlock:
                Store(block, _snapshot);
                break;
        }
    }

    public void OnWritten(RebuildWritten written)
    {
        _isWriting = false;
        if (written.Failure is { } failure)
        {
            request.GiveUp($"the snapshot could not be stored: {failure.GetBaseException().Message}");
        }
        else if (!_hasAllBlocks)
        {
            Continue();
        }
        else if (!request.IsAnswered)
        {
            request.MarkUnderWay();
            node.Step(new RaftInput.Applied(_snapshot!.Last.Index));

            // The log stays until the next snapshot: only the new state says which part of it readers hold.
            node.Step(new RaftInput.SnapshotTaken(_snapshot)
            {
                Bytes = _content!.Length,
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

    private static async Task WriteAsync(SnapshotWriteStream content, ReadOnlyMemory<byte> data, SnapshotInfo? completed)
    {
        await content.WriteAsync(data).ConfigureAwait(false);
        if (completed is not null)
        {
            await content.CompleteAsync(completed).ConfigureAwait(false);
        }
    }

    private void Store(StateBlock block, SnapshotInfo snapshot)
    {
        _heardAt = node.Now;
        _checksum = Crc32C.Compute(block.Data.Span, _checksum);
        _hasAllBlocks = ++_nextBlock >= block.Blocks;
        if (_hasAllBlocks && _checksum != block.Checksum)
        {
            request.GiveUp($"the snapshot of member {_source} has a wrong checksum");
            return;
        }

        if (_progress.MayWrite(node.Now, out _))
        {
            ReplicaLogLines.Rebuilding(node.Log, node.Link.Id, node.Link.Self, _source, _nextBlock, block.Blocks);
        }

        _isWriting = true;
        _content ??= new SnapshotWriteStream(storage, block.Snapshot, node.Link.Settings.SnapshotBlockBytes);
        _ = WriteAsync(_content, block.Data, _hasAllBlocks ? snapshot : null)
            .PipeTo(self, self, () => new RebuildWritten(null), e => new RebuildWritten(e));
    }
}
