using Akka.Actor;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.NodeParts;
using RaftActors.Internal.Snapshots;
using RaftActors.Internal.StateMachine;
using RaftActors.Internal.Wire;

namespace RaftActors.Internal.Replicas;

/// <summary>Acts on what the leader's <see cref="StateComparison"/> has found about this member.</summary>
/// <remarks>
/// A divergence is stored. A member that starts with one applies the log, but serves nothing until a comparison agrees with it or it is
/// rebuilt. The record is then deleted, and the node restarts as an ordinary member.
/// </remarks>
internal sealed class OwnVerdicts(INode node, Applying applying, IActorRef self, IActorRef stateMachine, Lazy<SnapshotStorage> storage)
{
    private readonly Queue<HashReport> _reported = new();
    private readonly RateLimitedLog _failures = new(TimeSpan.FromMinutes(1));
    private LogIndex _judged;
    private bool _isStoring;
    private bool _isStopped;
    private StopApplying? _stop;

    // What holds, what the store has, and what the write under way puts there.
    private StoredVerdict? _verdict;
    private StoredVerdict? _stored;
    private StoredVerdict? _written;

    /// <summary>The last index at which this member's state was found equal to the majority's.</summary>
    public LogIndex Verified { get; private set; }

    /// <summary>A restart has to wait, or it could find a verdict that no longer holds, or miss one.</summary>
    public bool IsWriting { get; private set; }

    /// <summary>The member has started with a verdict, which is now deleted.</summary>
    public bool IsAcquitted => applying is { Failure: not null, HasStopped: false } && _verdict is null && _stored is null;

    public void Start(NodeStart start)
    {
        _isStoring = start.StoresVerdicts;

        // A record that does not count is deleted when a comparison agrees.
        _stored = start.IsVerdictUnreadable ? new StoredVerdict(0, LogIndex.Zero, string.Empty) : start.Verdict;
        if (start.Verdict is not { } verdict || verdict.Incarnation != node.Core.Incarnation)
        {
            return;
        }

        _verdict = verdict;
        string why = $"this member's state differed from the majority's at index {verdict.Index}, before it restarted, and has not "
            + $"matched since. Unless the next comparison agrees, replace it with 'raftactors rebuild' ({verdict.Hashes})";
        applying.Doubt(why);
        node.Step(new RaftInput.StateMachineFailed { KeepsApplying = true });
        ReplicaLogLines.Diverged(node.Log, node.Link.Id, node.Link.Self, why);
    }

    public void OnHashed(HashReport report)
    {
        _reported.Enqueue(report);
        if (_reported.Count > HashPoll.MaxOpenRounds)
        {
            _reported.Dequeue();
        }
    }

    /// <summary>A verdict about the state that a snapshot has replaced is void.</summary>
    public void OnStateReplaced() => _reported.Clear();

    public void OnRebuilt()
    {
        _reported.Clear();
        _verdict = null;
        Store();
    }

    public void OnVerdict(HashVerdict verdict)
    {
        if (verdict.Index < _judged || !_reported.Any(r => r.Index == verdict.Index && r.Hash == verdict.Hash))
        {
            return;
        }

        _judged = verdict.Index;
        switch (verdict.Health)
        {
            case StreamHealth.Healthy:
                Verified = verdict.Index;
                applying.Dispute = null;
                _verdict = _isStopped ? _verdict : null;
                Store();
                break;
            case StreamHealth.Diverged:
                _verdict ??= new StoredVerdict(node.Core.Incarnation, verdict.Index, verdict.Hashes);
                Store();
                Stop(verdict);
                break;
            case StreamHealth.Disputed:
                string why = $"the members' states differ at index {verdict.Index}, and no majority agrees. "
                    + $"Check that Apply and StateHash are deterministic ({verdict.Hashes})";
                if (applying.Dispute is null)
                {
                    ReplicaLogLines.Disputed(node.Log, node.Link.Id, node.Link.Self, why);
                }

                applying.Dispute = why;
                break;
        }
    }

    public void OnWritten(VerdictWritten written)
    {
        IsWriting = false;
        if (written.Failure is not { } failure)
        {
            _stored = _written;
            OnTimer();
            return;
        }

        if (_failures.MayWrite(node.Now, out _))
        {
            ReplicaLogLines.VerdictNotWritten(node.Log, node.Link.Id, node.Link.Self, failure.GetBaseException().Message);
        }

        SendStop();
        ReplicaTimer.Verdict.Start(node, node.Link.Settings.SnapshotRetryInterval);
    }

    public void OnTimer()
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
        _stop = new StopApplying(
            StreamHealth.Diverged,
            $"this member's state differs from the majority's at index {verdict.Index}. "
            + $"Replace it with 'raftactors rebuild' ({verdict.Hashes})");
        if (IsWriting)
        {
            ReplicaTimer.Verdict.Start(node, node.Link.Settings.HeartbeatInterval);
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
            stateMachine.Tell(_stop);
            _stop = null;
        }
    }

    private void Store()
    {
        if (!_isStoring || IsWriting || _verdict == _stored)
        {
            return;
        }

        (IsWriting, _written) = (true, _verdict);
        _ = StoreAsync(_verdict).PipeTo(self, self, () => new VerdictWritten(null), e => new VerdictWritten(e));
    }

    // Async, so that a store that cannot be created fails the task.
    private async Task StoreAsync(StoredVerdict? verdict) => await storage.Value.StoreVerdictAsync(verdict).ConfigureAwait(false);
}
