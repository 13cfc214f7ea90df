namespace RaftActors.Internal.Operations.Backup;

/// <summary>What a backup folder knows about the nodes that have written it, as evidence for the <see cref="PurposeCheck"/>.</summary>
internal interface IRestoreSource
{
    /// <summary>
    /// The name of the node folder that was last written under this ID by any cluster, and its writer's address, which is empty if the
    /// files do not have it. Null if there is no such folder.
    /// </summary>
    (string Folder, string Address)? LastWriterAs(NodeId node);

    /// <summary>
    /// The folder of a running node whose place the restored node would take; null if there is none. That is a node with the same ID, or
    /// any of the restored history if this never had the ID. The other old nodes may still run, because a restore may go from node to node.
    /// </summary>
    Task<string?> FindWriterInPlaceOfAsync(NodeId node, CancellationToken cancellation);
}
