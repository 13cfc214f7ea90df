using System.ComponentModel;

namespace RaftActors.Protocol;

/// <summary>
/// A fact that goes to the journal. Recovery replays the same events through the same method that live
/// operation uses. Journal events are a public, extend-only format.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public abstract record RaftEvent;

/// <summary>The durable part of an election: the current term, and whom this member voted for in it.</summary>
/// <param name="Term">The term entered.</param>
/// <param name="VotedFor">The vote cast in that term; <see cref="NodeId.None"/> while there is none.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record TermState(Term Term, NodeId VotedFor) : RaftEvent
{
    /// <summary>Before the first election.</summary>
    public static TermState Initial { get; } = new(Term.Zero, NodeId.None);

    /// <summary>Which history this member belongs to.</summary>
    public Generation Generation { get; init; }

    /// <summary>
    /// The term in which that history began. Until its log holds an entry of at least that term, the member neither votes nor campaigns: it
    /// does not know yet what the survivor knew.
    /// </summary>
    public Term Since { get; init; }

    /// <summary>Which stream this member belongs to; recorded when it has become certain, and repeated by compactions.</summary>
    public StreamIdentity Identity { get; init; }

    /// <summary>
    /// Entries up to here are known to be committed. Written before a member stops because a peer would overwrite one of them: after its
    /// next start it must still know.
    /// </summary>
    public LogIndex Committed { get; init; }
}

/// <summary>
/// Entries were appended at <see cref="EntryBatch.FirstIndex"/>. What the log held from there on is gone: a journal can only
/// delete a prefix, so the truncation of a suffix is part of this event.
/// </summary>
/// <param name="Batch">The entries.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record EntriesAppended(EntryBatch Batch) : RaftEvent;
