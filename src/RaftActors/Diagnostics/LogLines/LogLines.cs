using Akka.Actor;
using Akka.Event;

namespace RaftActors.Internal.Diagnostics.LogLines;

/// <summary>Every line that this library logs, declared once. One per role change, none per heartbeat.</summary>
internal static class LogLines
{
    public static void RoleChanged(ILoggingAdapter log, StreamId stream, NodeId node, Effect.RoleChanged change) =>
        log.Event(1).Info(
            "Stream {Stream} node {Node}: {Role} in term {Term}, leader {Leader}: {Reason}",
            stream, node, change.Role, change.Term, change.Leader, change.Reason);

    public static void MembershipChanged(ILoggingAdapter log, StreamId stream, NodeId node, Effect.MembershipChanged change) =>
        log.Event(2).Info(
            "Stream {Stream} node {Node}: membership as of entry {Index}: {Membership}",
            stream, node, change.Index, change.Membership);

    public static void RecoveryForced(
        ILoggingAdapter log,
        StreamId stream,
        NodeId node,
        Effect.RecoveryDone done,
        StreamMembership membership) =>
        log.Event(3).Warning(
            "Stream {Stream} node {Node}: a recovery was FORCED here. Generation {Generation} starts after entry {Base} with "
            + "{Membership}. Acknowledged writes that this member did not have are lost, and members {Excluded} are excluded",
            stream, node, done.Generation, done.Base, membership, string.Join(",", membership.Recovery?.Excluded.Select(m => m.Id) ?? []));

    public static void RecoveryRefused(ILoggingAdapter log, StreamId stream, NodeId node, string reason) =>
        log.Event(4).Warning("Stream {Stream} node {Node}: a forced recovery was refused: {Reason}", stream, node, reason);

    public static void RecoveryFollowed(ILoggingAdapter log, StreamId stream, NodeId node, Generation generation, NodeId by) =>
        log.Event(5).Warning(
            "Stream {Stream} node {Node}: follows the forced recovery of generation {Generation}, reported by member {By}",
            stream, node, generation, by);

    public static void Recovered(
        ILoggingAdapter log, StreamId stream, NodeId node, long events, TimeSpan time, RaftCore core) =>
        log.Event(6).Info(
            "Stream {Stream} node {Node}: recovered {Events} journal events in {Milliseconds} ms, term {Term}, last entry {LastEntry}",
            stream, node, events, (long)time.TotalMilliseconds, core.Term, core.LastEntry);

    public static void NodeFailed(ILoggingAdapter log, Exception? cause, StreamId stream, NodeId node, string reason) =>
        log.Event(7).Error(
            cause!,
            "Stream {Stream} node {Node} has failed and stays offline until the stream is restarted: {Reason}",
            stream, node, reason);

    public static void NodeWaits(ILoggingAdapter log, StreamId stream, NodeId node, string reason) =>
        log.Event(8).Error(
            "Stream {Stream} node {Node} is offline until disk space is available, and then restarts automatically: {Reason}",
            stream, node, reason);

    public static void NodeCrashed(ILoggingAdapter log, StreamId stream, NodeId node, TimeSpan wait) =>
        log.Event(9).Warning(
            "Stream {Stream} node {Node} crashed and restarts from its journal in {Milliseconds} ms",
            stream, node, (long)wait.TotalMilliseconds);

    public static void StateMachineFailed(ILoggingAdapter log, Exception cause, StreamId stream, NodeId node, string reason) =>
        log.Event(10).Error(
            cause,
            "Stream {Stream} node {Node}: {Reason}. The member still votes and stores the log, but applies nothing until the stream is "
            + "restarted",
            stream, node, reason);

    public static void ObserverFailed(ILoggingAdapter log, Exception cause, StreamId stream, NodeId node, long suppressed) =>
        log.Event(11).Warning(
            cause,
            "Stream {Stream} node {Node}: an observer threw an exception, which is ignored ({Suppressed} similar messages suppressed)",
            stream, node, suppressed);

    public static void ShutdownFailed(ILoggingAdapter log, Exception cause, StreamId stream, NodeId node) =>
        log.Event(12).Warning(
            cause,
            "Stream {Stream} node {Node}: the state machine's OnShutdown threw an exception, which is ignored",
            stream, node);

    public static void ErrorCallbackFailed(ILoggingAdapter log, Exception cause, StreamId stream, NodeId node) =>
        log.Event(13).Warning(
            cause,
            "Stream {Stream} node {Node}: the state machine's OnError threw an exception, which is ignored",
            stream, node);

    public static void Stopped(ILoggingAdapter log, StreamId stream, NodeId node) =>
        log.Event(14).Info("Stream {Stream} node {Node}: stopped", stream, node);

    public static void StartFailed(ILoggingAdapter log, Exception cause, StreamId stream) =>
        log.Event(15).Error(cause, "Stream {Stream} of raft-actors.streams could not be started", stream);

    public static void BadFrame(ILoggingAdapter log, string from, string error, long suppressed) =>
        log.Event(16).Warning(
            "A frame from {From} was dropped: {Reason} ({Suppressed} similar messages suppressed)",
            from, error, suppressed);

    public static void UnknownStream(ILoggingAdapter log, string from, StreamId stream, NodeId node, long suppressed) =>
        log.Event(17).Warning(
            "A frame from {From} was for stream {Stream}, node {Node}, which is not running here ({Suppressed} similar messages "
            + "suppressed)",
            from, stream, node, suppressed);

    public static void PeerLacksStream(ILoggingAdapter log, StreamId stream, NodeId node, NodeId peer, long suppressed) =>
        log.Event(18).Warning(
            "Stream {Stream} node {Node}: the process at the address of node {Peer} is not running that member of the stream "
            + "({Suppressed} similar messages suppressed)",
            stream, node, peer, suppressed);

    public static void PeerAway(ILoggingAdapter log, Address member, string reason) =>
        log.Event(863).Info("The member at {Member} cannot be reached at the moment: {Reason}", member, reason);

    public static void PeerUnreachable(ILoggingAdapter log, Address member, string reason, TimeSpan reminder) =>
        log.Event(19).Warning(
            "The member at {Member} cannot be reached: {Reason}. Retrying; the next message follows when it is reachable, or in "
            + "{Minutes} minutes",
            member, reason, (int)reminder.TotalMinutes);

    public static void PeerStillUnreachable(ILoggingAdapter log, Address member, TimeSpan since, string reason) =>
        log.Event(20).Warning(
            "The member at {Member} has been unreachable for {Minutes} minutes: {Reason}",
            member, (int)since.TotalMinutes, reason);

    public static void PeerReachable(ILoggingAdapter log, Address member, TimeSpan away) =>
        log.Event(21).Info("The member at {Member} can be reached again, after {Seconds} s", member, Math.Round(away.TotalSeconds, 1));

    public static void SnapshotTaken(ILoggingAdapter log, StreamId stream, NodeId node, LogCompacted compaction, long bytes) =>
        log.Event(22).Info(
            "Stream {Stream} node {Node}: snapshot of entry {Snapshot}, {Bytes} bytes; the log starts after {Base}",
            stream, node, compaction.Snapshot.Last, bytes, compaction.Base);

    public static void SnapshotNotTaken(ILoggingAdapter log, Exception? cause, StreamId stream, NodeId node, string reason) =>
        log.Event(23).Warning(
            cause!,
            "Stream {Stream} node {Node}: no snapshot was taken, so the log is not compacted: {Reason}",
            stream, node, reason);

    public static void SnapshotInstalled(ILoggingAdapter log, StreamId stream, NodeId node, LogIndex index) =>
        log.Event(24).Info("Stream {Stream} node {Node}: the leader's snapshot up to {Index} is installed", stream, node, index);

    public static void OlderSnapshot(ILoggingAdapter log, StreamId stream, NodeId node, LogIndex index, string why) =>
        log.Event(25).Warning(
            "Stream {Stream} node {Node}: starts from the older snapshot {Index} and the entries after it, because {Reason}",
            stream, node, index, why);

    public static void SendingSnapshot(ILoggingAdapter log, StreamId stream, NodeId node, NodeId peer, SnapshotInfo snapshot) =>
        log.Event(26).Info(
            "Stream {Stream} node {Node}: node {Peer} needs entries that have been compacted; sending {Snapshot}",
            stream, node, peer, snapshot);

    public static void SnapshotNotSent(ILoggingAdapter log, StreamId stream, NodeId node, NodeId peer, string reason) =>
        log.Event(27).Warning(
            "Stream {Stream} node {Node}: the snapshot transfer to node {Peer} failed: {Reason}",
            stream, node, peer, reason);

    public static void SnapshotNotReceived(ILoggingAdapter log, StreamId stream, NodeId node, NodeId from, string reason) =>
        log.Event(28).Warning(
            "Stream {Stream} node {Node}: a snapshot from node {From} could not be stored: {Reason}",
            stream, node, from, reason);

    public static void PruneFailed(ILoggingAdapter log, StreamId stream, NodeId node, string reason) =>
        log.Event(29).Warning("Stream {Stream} node {Node}: {Reason}", stream, node, reason);

    public static void MemberLostJournal(ILoggingAdapter log, StreamId stream, NodeId node, Effect.IncarnationRefused refused) =>
        log.Event(30).Error(
            "Stream {Stream} node {Node}: node {Member} has incarnation ID {Met:x16} instead of {Known:x16}: it lost its journal, and "
            + "its messages are ignored. Unless it is healed, follow 'raftactors status'",
            stream, node, refused.Member, refused.Met, refused.Known);

    public static void AcknowledgementForgotten(
        ILoggingAdapter log,
        StreamId stream,
        NodeId node,
        Effect.AcknowledgementForgotten forgotten) =>
        log.Event(31).Error(
            "Stream {Stream} node {Node}: node {Member} had acknowledged entries up to {Acknowledged}, but its log now ends at {Last}: "
            + "it was restored from an old copy of its disk, or lost part of its data. This leader sends it those entries again",
            stream, node, forgotten.Member, forgotten.Acknowledged, forgotten.Last);

    public static void JournalWasLost(ILoggingAdapter log, StreamId stream, NodeId node, NodeId by) =>
        log.Event(32).Error(
            "Stream {Stream} node {Node}: node {By} reports that this node lost its journal, so it cannot take part in the stream. "
            + "Unless it is healed, follow 'raftactors status'",
            stream, node, by);

    public static void TakesNoPart(ILoggingAdapter log, StreamId stream, NodeId node, string why) =>
        log.Event(33).Warning("Stream {Stream} node {Node} is not ready: {Reason}", stream, node, why);

    public static void DiskIsSlow(ILoggingAdapter log, StreamId stream, NodeId node, string why) =>
        log.Event(34).Warning("Stream {Stream} node {Node}: {Reason}", stream, node, why);

    public static void TakesPartAgain(ILoggingAdapter log, StreamId stream, NodeId node) =>
        log.Event(35).Info(
            "Stream {Stream} node {Node} is up to date and ready again",
            stream, node);

    public static void MemberMoved(ILoggingAdapter log, StreamId stream, NodeId node, NodeId member, string before, string now) =>
        log.Event(36).Warning(
            "Stream {Stream} node {Node}: node {Member} has moved from {Before} to {Now}, which is used from now on. Update the "
            + "configuration, so that it is found after a restart",
            stream, node, member, before, now);

    public static void MemberMissing(ILoggingAdapter log, StreamId stream, NodeId node, NodeId member, string address, string? next)
    {
        if (next is null)
        {
            log.Event(37).Warning(
                "Stream {Stream} node {Node}: node {Member} does not answer at {Address}, and no other address is known for it. If it "
                + "has moved, configure its new address and restart this node. Streams that notice this together log it once",
                stream, node, member, address);
        }
        else
        {
            log.Event(38).Warning(
                "Stream {Stream} node {Node}: node {Member} does not answer at {Address}; trying {Next}, because the configuration and "
                + "the log give different addresses. Streams that notice this together log it once",
                stream, node, member, address, next);
        }
    }

    public static void StreamIdentified(ILoggingAdapter log, StreamId stream, NodeId node, StreamIdentity identity) =>
        log.Event(39).Info("Stream {Stream} node {Node}: belongs to the stream with identity {Identity}", stream, node, identity);

    public static void StrangerRefused(ILoggingAdapter log, StreamId stream, NodeId node, string from, Effect.StrangerRefused refused) =>
        log.Event(40).Error(
            "Stream {Stream} node {Node}: {From} belongs to another stream with the same number (identity {Met}, this one: {Own}), and "
            + "its messages are ignored. Two clusters use the same address: remove that member from the cluster that it has left, or "
            + "correct its address there",
            stream, node, from, refused.Met, refused.Own);

    public static void DeleteFailed(ILoggingAdapter log, Exception cause, string persistenceId, long to) =>
        log.Event(41).Warning(
            cause,
            "The journal of '{PersistenceId}' could not delete events up to sequence number {SequenceNumber}; they use disk space until "
            + "a later attempt succeeds",
            persistenceId, to);

    public static void ReplicationPaused(ILoggingAdapter log, StreamId stream, NodeId node, NodeId peer, TimeSpan duration) =>
        log.Event(42).Info(
            "Stream {Stream} node {Node}: an operator has paused replication to node {Peer} for {Seconds} s",
            stream, node, peer, duration.TotalSeconds);

    public static void Tuned(ILoggingAdapter log, StreamId stream, NodeId node, RaftTuning tuning) =>
        log.Event(43).Info(
            "Stream {Stream} node {Node}: settings were changed at run time; the overrides are now {Tuning}",
            stream, node, tuning);

    public static void ReadOnlyMode(ILoggingAdapter log, StreamId stream, NodeId node, bool isReadOnly) =>
        log.Event(44).Info(
            isReadOnly
                ? "Stream {Stream} node {Node}: an operator has enabled read-only mode; this node refuses writes while it leads"
                : "Stream {Stream} node {Node}: an operator has disabled read-only mode",
            stream, node);

    public static void EntriesNotRead(
        ILoggingAdapter log,
        Exception? cause,
        StreamId stream,
        NodeId node,
        LogIndex first,
        NodeId reader,
        string reason) =>
        log.Event(45).Warning(
            cause!,
            "Stream {Stream} node {Node}: entries from {First} on could not be read from the journal for {Reader}: {Reason}",
            stream, node, first, reader.IsNone ? "this member" : $"node {reader}", reason);

    public static void NotHandled(ILoggingAdapter log, Exception cause, Type message) =>
        log.Event(48).Error(cause, "A {Message} could not be handled; nothing else is affected", message.Name);

    public static void JournalStalled(ILoggingAdapter log, StreamId stream, NodeId node, TimeSpan since) =>
        log.Event(49).Warning(
            "Stream {Stream} node {Node}: the journal has not confirmed a write for {Milliseconds} ms; this leader steps down",
            stream, node, (long)since.TotalMilliseconds);

    public static void JournalInMemory(ILoggingAdapter log, StreamId stream, NodeId node) =>
        log.Event(50).Warning(
            "Stream {Stream} node {Node}: its journal is in memory, as for all streams on this node. When the process exits, the "
            + "entries that it has acknowledged are lost, and the member must be removed and added again. Name no journal to get the "
            + "write-ahead log, or set raft-actors.journal.plugin to another durable one",
            stream, node);

    public static void OtherAddressListed(ILoggingAdapter log, StreamId stream, NodeId node, string address, string reason) =>
        log.Event(51).Warning(
            "Stream {Stream}: node {Node} is {Address} in the member list, but {Reason}",
            stream, node, address, reason);

    public static void CannotStart(ILoggingAdapter log, Exception cause) =>
        log.Event(52).Error(cause, "RaftActors cannot start: {Reason}", cause.FullMessage());

    public static void LeadersHandedOver(ILoggingAdapter log, int streams) =>
        log.Event(53).Info(
            "This node leads more streams than its share; transferring the leadership of {Streams} of them "
            + "(raft-actors.balance-leaders)",
            streams);
}
