namespace RaftActors.Internal.Client.Published;

/// <summary>What keeps an empty member from founding its stream: a backup folder shows that the cluster may have lost its data.</summary>
/// <param name="By">The node that has that folder, which may be this one.</param>
/// <param name="Reason">The finding and its remedies, for the operator.</param>
internal sealed record FoundingVeto(NodeId By, string Reason)
{
    public static FoundingVeto OfBackups(NodeId self, string folder) =>
        new(self, $"this node has no data, but {folder} holds backups, so no empty stream is founded. {Remedies(folder)}");

    public static FoundingVeto OfFailure(NodeId self, string folder, string failure) => new(
        self,
        $"this node has no data, and cannot tell whether {folder} holds backups, so no empty stream is founded: {failure.TrimEnd('.')}. "
        + "Repair that folder, or set another backup path");

    public static FoundingVeto OfPeer(NodeId peer) => new(
        peer,
        $"node {peer} has no data, but its backup folder holds backups or cannot be read, so no empty stream is founded. "
        + Remedies("FOLDER"));

    public static string Remedies(string folder) =>
        "Follow 'raftactors status', which knows whether another node still has the data. If none has, set Raft:RestoreUntil on all nodes, "
        + $"or stop them, move their data aside, and run for each: raftactors restore --from {folder} --config FILE --node-id N. "
        + "To start empty instead, move the content of every node's data folder and backup folder elsewhere";
}
