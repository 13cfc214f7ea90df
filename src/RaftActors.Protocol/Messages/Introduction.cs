using System.Collections.Immutable;

namespace RaftActors.Protocol;

/// <summary>
/// Tells which incarnations of the members its sender knows, so that everybody knows everybody's before it matters, and a member that lost
/// its journal learns of it. The sender's own is in the frame.
/// </summary>
/// <param name="Term">The sender's term.</param>
/// <param name="Context">A question's number, or the number of the question that is answered; 0 for what nobody asked.</param>
/// <param name="Asks">True when the receiver is to answer.</param>
/// <param name="Known">What the sender knows of the other members in force. While it waits to be healed, also its own former ID.</param>
internal sealed record Introduction(Term Term, ulong Context, bool Asks, ImmutableArray<MemberMet> Known) : PeerMessage(Term), IMayLeaveAtOnce
{
    /// <summary>The sender's membership in force, or its list while it has no founding record; null in a notice to a stranger.</summary>
    public StreamMembership? Membership { get; init; }

    /// <summary>The sender's durable founding record; null when it has none.</summary>
    public Founding? Founding { get; init; }

    /// <summary>The stream's identity as the sender has it, committed or not.</summary>
    public StreamIdentity LogIdentity { get; init; }

    /// <summary>The sender is empty, and has <see cref="RaftOptions.VetoesFounding"/>. Its list is then empty too.</summary>
    public bool VetoesFounding { get; init; }

    /// <summary>
    /// The sender is empty, and says whether it has a file to import. Releases up to 0.7.0 do not, so any of them may have one.
    /// </summary>
    public bool ComparesFiles { get; init; }

    /// <summary>The sender is empty, and has <see cref="RaftOptions.DefersFounding"/>.</summary>
    public bool DefersFounding { get; init; }

    /// <summary>The <see cref="RaftOptions.FoundingFile"/> of an empty sender.</summary>
    public FoundingFile? File { get; init; }
}
