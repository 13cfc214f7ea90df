namespace RaftActors.Protocol;

// Members that lost their journals.
internal abstract partial record Effect
{
    /// <summary>
    /// A member is another incarnation than the one that belongs to the stream: it lost its journal. Its messages are ignored until it is
    /// removed and added again. Reported once for each run and incarnation.
    /// </summary>
    /// <param name="Member">The member.</param>
    /// <param name="Known">The incarnation that belongs to the stream.</param>
    /// <param name="Met">The sender's current incarnation.</param>
    public sealed record IncarnationRefused(NodeId Member, ulong Known, ulong Met) : Effect;

    /// <summary>
    /// A member lacks entries that it has acknowledged to this leader: its disk was restored to an earlier state. They do not count any
    /// more, and this leader sends them again.
    /// </summary>
    /// <param name="Member">The member.</param>
    /// <param name="Acknowledged">How far it had acknowledged the log.</param>
    /// <param name="Last">Where its log ends now.</param>
    public sealed record AcknowledgementForgotten(NodeId Member, LogIndex Acknowledged, LogIndex Last) : Effect;

    /// <summary>
    /// This member is the one that lost its journal: another one knows its former incarnation. It neither votes nor campaigns until it is
    /// removed and added again.
    /// </summary>
    /// <param name="By">The member that reported it.</param>
    /// <param name="Known">The incarnation that belongs to the stream.</param>
    public sealed record JournalWasLost(NodeId By, ulong Known) : Effect;
}
