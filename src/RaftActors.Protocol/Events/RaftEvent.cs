namespace RaftActors.Protocol;

/// <summary>
/// A change of a member's durable state, as it is stored in the journal. A start replays the events through the same method that applied
/// them first. They are a public, extend-only format.
/// </summary>
internal abstract record RaftEvent;

/// <summary>The durable part of an election: the current term, and whom this member voted for in it.</summary>
/// <param name="Term">The term entered.</param>
/// <param name="VotedFor">The vote cast in that term; <see cref="NodeId.None"/> while there is none.</param>
internal sealed record TermState(Term Term, NodeId VotedFor) : RaftEvent
{
    /// <summary>The state before the first election: term 0, and no vote.</summary>
    public static TermState Initial { get; } = new(Term.Zero, NodeId.None);

    /// <summary>
    /// The generation of the stream that this member belongs to. A forced recovery, in which the survivors of a lost majority continue
    /// alone, begins a new one. Members of different generations ignore each other.
    /// </summary>
    public Generation Generation { get; init; }

    /// <summary>
    /// The term in which the stream's latest forced recovery (after the loss of a majority) took place; 0 if there was none. Until its log
    /// holds an entry of at least that term, the member neither votes nor campaigns, because it may lack entries of the survivor that the
    /// recovery started from.
    /// </summary>
    public Term Since { get; init; }

    /// <summary>
    /// The stream's random identity, which tells it from streams of other clusters. It is recorded once the member knows it for certain,
    /// and compactions repeat it.
    /// </summary>
    public StreamIdentity Identity { get; init; }

    /// <summary>
    /// An index up to which entries are known to be committed; usually 0. It is written before a member stops because a leader would
    /// overwrite a committed entry, so that the member still protects those entries after a restart. A restore from a backup also sets it,
    /// to the backup's last index.
    /// </summary>
    public LogIndex Committed { get; init; }
}

/// <summary>
/// The journal event for a batch that was appended at <see cref="EntryBatch.FirstIndex"/>. It also truncates any earlier entries from that
/// index on: a journal can delete only a prefix, so removing a suffix has to be part of an event.
/// </summary>
/// <param name="Batch">The entries.</param>
internal sealed record EntriesAppended(EntryBatch Batch) : RaftEvent;
