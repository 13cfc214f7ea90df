using RaftActors.Internal.Diagnostics;

namespace RaftActors.Internal.Client.Published;

/// <summary>What keeps an empty member from founding its stream: a node has signs that the stream has had data before.</summary>
/// <param name="By">That node, which may be this one.</param>
/// <param name="Reason">The finding and its remedies, for the operator.</param>
/// <param name="Fault">The finding as a code, if the diagnosis has advice for it.</param>
internal sealed record FoundingVeto(NodeId By, string Reason, Faults Fault = Faults.None)
{
    public static FoundingVeto OfBackups(NodeId self, string folder) => new(
        self,
        $"this node has no data, but {folder} holds backups, so no empty stream is founded. {Remedies(folder)}",
        Faults.AwaitsRestore);

    public static FoundingVeto OfRecord(NodeId self, string place, string record) => new(
        self,
        $"this node has had data in {place}, and has none now, so no empty stream is founded. Check its volume and its data path, and "
        + "follow 'raftactors status', which knows whether another node still has the data. If none has, restore a backup, with a new time "
        + $"in Raft:RestoreUntil. To start empty instead, delete {record}",
        Faults.HadData);

    public static FoundingVeto OfSnapshots(NodeId self, string folder) => new(
        self,
        $"this node has had data in this stream, as {folder} shows, and has no log of it, so no empty stream is founded. Check the volume "
        + "and the path of its log, and follow 'raftactors status'. To start empty instead, move that folder away",
        Faults.HadData);

    public static FoundingVeto OfRehearsal(NodeId self) => new(
        self,
        "this node belongs to a rehearsal and has restored nothing, so no empty stream is founded. Set Raft:RestoreUntil on all nodes. "
        + "Each time is restored only once, so to repeat a rehearsal, change it by a second");

    public static FoundingVeto OfAbandonedLog(NodeId self, string folder) => new(
        self,
        $"this node has no data, but {folder} holds a write-ahead log that it does not use, so no empty stream is founded. If that is its "
        + "data, stop the node, and move the data or correct the path. Otherwise move that folder away");

    public static FoundingVeto OfUnclaimedData(NodeId self, string name, IReadOnlyList<StreamId> unclaimed) => new(
        self,
        $"this node has data of streams that the application does not declare (IDs {string.Join(", ", unclaimed)}), so no empty stream is "
        + $"founded. If {name} is one of them under a new name, give it that ID (RaftStreamOptions.Id, or id in HOCON) or its former name. "
        + "If it is new, list those IDs in Raft:UnusedStreams (raft-actors.unused-streams)");

    /// <param name="self">This node.</param>
    /// <param name="folder">Its backup folder; null if it has none.</param>
    /// <param name="failure">What went wrong.</param>
    public static FoundingVeto OfFailure(NodeId self, string? folder, string failure) => new(
        self,
        folder is null
            ? $"this node cannot tell whether it has had data, so no empty stream is founded: {failure.TrimEnd('.')}"
            : $"this node has no data, and cannot tell whether {folder} holds backups, so no empty stream is founded: "
                + $"{failure.TrimEnd('.')}. Repair that folder, or set another backup path");

    public static FoundingVeto OfPeer(NodeId peer) => new(
        peer,
        $"node {peer} has signs of earlier data, such as backups, so no empty stream is founded. Its health and its log name them. Follow "
        + "'raftactors status', which knows whether a node still has the data. If none has, restore a backup with Raft:RestoreUntil");

    private static string Remedies(string folder) =>
        "Follow 'raftactors status', which knows whether another node still has the data. If none has, set Raft:RestoreUntil on all nodes, "
        + $"or stop them, move their data aside, and run for each: raftactors restore --from {folder} --config FILE --node-id N. "
        + "To start empty instead, move the content of every node's data folder and backup folder elsewhere";
}
