using System.Collections.Immutable;
using RaftActors.Configuration;
using RaftActors.Protocol;

namespace RaftActors.Dcf;

// An application that keeps what it has applied itself.
public sealed partial class Dcf
{
    private ImmutableDictionary<StreamId, LogIndex> _applied = ImmutableDictionary<StreamId, LogIndex>.Empty;

    /// <summary>
    /// Declares how far the application has durably applied a stream (DCF: <c>dcf_set_applied_index</c>). Before the start: the callbacks
    /// begin after that entry. If later entries have already been compacted, the start continues and reports a
    /// <see cref="DcfMissingLogException"/>. On a running node, also from within a callback: this node's log no longer needs the entries up
    /// to that index, and deletes them with its next snapshot (<c>snapshot-every-entries</c>, <c>snapshot-every-bytes</c>), except for a
    /// reserve. What the application has not released in this way, or with <see cref="TruncateAsync"/>, is kept. A custom state machine
    /// (<see cref="DcfOptions.StateMachine"/>) is not affected: it resumes from its snapshots. Do not combine this with
    /// <c>apply-before-own-disk</c>: after a crash the application could have applied more than the log holds.
    /// </summary>
    /// <param name="stream">The stream.</param>
    /// <param name="index">The last entry that the application has applied, from a callback of this node.</param>
    /// <exception cref="ArgumentOutOfRangeException">The node runs, and has not delivered that entry to the application yet.</exception>
    public void SetAppliedIndex(StreamId stream, LogIndex index)
    {
        if (_state == (int)State.New)
        {
            _applied = _applied.SetItem(stream, index);
        }
        else if (_runs.TryGetValue(stream, out DcfStreamRun? run))
        {
            run.Position.Release(index);
        }
        else
        {
            throw new StreamNotFoundException(stream);
        }
    }

    /// <summary>
    /// Deletes old entries from this node's log (DCF: <c>dcf_truncate</c>): the application no longer needs anything before
    /// <paramref name="firstIndexKept"/>. A node that is down and lacks entries that no log has any more is told so when it comes back
    /// (<see cref="DcfMissingLogException"/>); <see cref="GetClusterMinAppliedIndexAsync"/> says what all nodes have applied. The log is
    /// shortened in steps, so a little more may stay. With a custom state machine, only what its newest snapshot covers is deleted.
    /// </summary>
    /// <param name="stream">The stream.</param>
    /// <param name="firstIndexKept">The first entry that is kept.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public async Task<DcfAdminResult> TruncateAsync(StreamId stream, LogIndex firstIndexKept, CancellationToken cancellationToken = default)
    {
        RaftStream handle = GetStream(stream);
        if (_runs.TryGetValue(stream, out DcfStreamRun? run) && run.KeepsState && firstIndexKept.Value > 1)
        {
            try
            {
                run.Position.Release(firstIndexKept.Previous);
            }
            catch (ArgumentOutOfRangeException e)
            {
                return new DcfAdminResult(false, NodeId.None, e.Message);
            }

            SnapshotAnswer snapshot = await handle.TakeSnapshotAsync(cancellationToken).ConfigureAwait(false);
            if (snapshot is SnapshotFailed { IsNothingNew: true }
                || (snapshot is SnapshotCompleted taken && taken.Index < firstIndexKept.Previous))
            {
                // The request may have joined a snapshot that began before the release. The next one begins after it.
                snapshot = await handle.TakeSnapshotAsync(cancellationToken).ConfigureAwait(false);
            }

            LogIndex covered = (await handle.GetStatusAsync(cancellationToken).ConfigureAwait(false)).SnapshotIndex;
            if (snapshot is SnapshotFailed failed && (covered == LogIndex.Zero || !failed.IsNothingNew))
            {
                return new DcfAdminResult(false, NodeId.None, failed.Reason);
            }

            firstIndexKept = LogIndex.Min(firstIndexKept, covered.Next);
        }

        return await handle.TruncateLogAsync(firstIndexKept, cancellationToken).ConfigureAwait(false) switch
        {
            LogTruncated => new DcfAdminResult(true, NodeId.None, null),
            LogNotTruncated not => new DcfAdminResult(false, NodeId.None, not.Reason),
            var answer => new DcfAdminResult(false, NodeId.None, $"Unexpected answer {answer.GetType().Name}."),
        };
    }

    /// <summary>
    /// Resumes after a <see cref="DcfMissingLogException"/>: the application has the state of another node (<see cref="FetchStateAsync"/>,
    /// or a copy made its own way), and gets the entries after it. It also resumes after a callback has thrown for an entry. The stream is
    /// started again on this node.
    /// </summary>
    /// <param name="stream">The stream.</param>
    /// <param name="applied">The last entry that is in the state.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="ArgumentOutOfRangeException">Later entries have already been compacted: the state is too old.</exception>
    public async Task ResumeAsync(StreamId stream, LogIndex applied, CancellationToken cancellationToken = default)
    {
        StreamStatus status = await GetStream(stream).GetStatusAsync(cancellationToken).ConfigureAwait(false);
        if (applied < status.SnapshotIndex)
        {
            throw new ArgumentOutOfRangeException(
                nameof(applied), applied, $"The log of this node starts after entry {status.SnapshotIndex}; a state that is at least "
                    + "as new is needed.");
        }

        DcfStreamRun run = _runs[stream];
        RaftStreams streams = RaftStreams.Get(System);
        await streams.StopStreamAsync(stream, cancellationToken).ConfigureAwait(false);
        run.Position.GoTo(applied);
        run.Position.Release(applied);
        RaftStream again = await streams.StartStreamAsync(run.Definition, cancellationToken).ConfigureAwait(false);
        ImmutableInterlocked.Update(ref _streams, (all, added) => all.SetItem(added.Id, added), again);
    }

    /// <exception cref="DcfConfigurationException">What the application has applied may be ahead of its log, and the log is what it goes on
    /// from.</exception>
    private void RefuseToBeAhead(StreamSettings settings)
    {
        if (settings.ApplyBeforeOwnDisk && !_applied.IsEmpty)
        {
            throw new DcfConfigurationException(
                "The application sets its applied index, and raft-actors.stream-defaults.apply-before-own-disk is on: after a crash "
                    + "the log may end before that index, and the node could not start. "
                + "Switch it off, or keep the application's state in a state machine with snapshots (DcfOptions.StateMachine).");
        }
    }

    /// <exception cref="DcfConfigurationException">The callbacks could not go on from there.</exception>
    private async Task CheckAppliedAsync(RaftStream stream, DcfStreamRun run, CancellationToken cancellationToken)
    {
        if (!_applied.TryGetValue(stream.Id, out LogIndex applied))
        {
            return;
        }

        StreamStatus status = await stream.GetStatusAsync(cancellationToken).ConfigureAwait(false);
        if (applied > status.LastEntry.Index)
        {
            throw new DcfConfigurationException(
                $"The applied index of stream {stream.Id} is set to {applied}, but the log of this node ends at "
                + $"{status.LastEntry.Index}: new entries would be treated as already applied. "
                + "Remove a node that lost its log and add it again. To start a stream from an existing state, use "
                + "RaftBootstrap (raftactors bootstrap).");
        }

        if (!run.KeepsState && applied < status.SnapshotIndex)
        {
            throw new DcfConfigurationException(
                $"The applied index of stream {stream.Id} is set to {applied}, but this node starts from a snapshot that covers the "
                    + $"entries up to {status.SnapshotIndex}: those after {applied} would be missing. "
                + "Keep the application's state in a state machine with snapshots (DcfOptions.StateMachine), or take snapshots only of "
                + "what the application has applied.");
        }
    }
}
