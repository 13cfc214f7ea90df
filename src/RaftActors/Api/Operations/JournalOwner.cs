using RaftActors.Internal.Members;

namespace RaftActors;

/// <summary>
/// Determines which node owns a journal, for applications that check before they start streams. A node that is given another node's journal
/// finds nothing under its own persistence IDs, and would start as if it had never voted or acknowledged an entry.
/// </summary>
public static class JournalOwner
{
    /// <summary>The other node that owns the journal; none if it belongs to this node, or to no node yet.</summary>
    /// <param name="node">The node that is about to use it; none if that is unknown, in which case the result is none too.</param>
    /// <param name="persistenceIds">
    /// The persistence IDs in the journal. Those that belong to no stream are ignored, as other actors may share the journal.
    /// </param>
    public static NodeId OtherThan(NodeId node, IEnumerable<string> persistenceIds)
    {
        ArgumentNullException.ThrowIfNull(persistenceIds);
        NodeId other = NodeId.None;
        foreach (NodeId writer in persistenceIds.Select(PersistenceIds.NodeOf).Where(n => !n.IsNone))
        {
            if (writer == node)
            {
                return NodeId.None;
            }

            other = other.IsNone ? writer : other;
        }

        return node.IsNone ? NodeId.None : other;
    }
}
