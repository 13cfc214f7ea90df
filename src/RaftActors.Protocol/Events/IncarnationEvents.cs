namespace RaftActors.Protocol;

/// <summary>A member whose journal named no incarnation has taken this one. Written before it sends any message.</summary>
/// <param name="Incarnation">Above 0; see <see cref="RaftOptions.Incarnation"/>.</param>
internal sealed record IncarnationTaken(ulong Incarnation) : RaftEvent
{
    /// <summary>How the history of this incarnation began; null while that is open. The event is repeated once it is known.</summary>
    public Founding? Founding { get; init; }
}

/// <summary>
/// This member knows from now on which incarnation of another one belongs to the stream: the one that it met first in that one's present
/// tenure. Written before it counts a promise of that incarnation.
/// </summary>
/// <param name="Member">The other one.</param>
/// <param name="Joined">
/// When its tenure began (<see cref="StreamMembership.JoinedAt"/>): a member that is removed and added again begins another.
/// </param>
/// <param name="Incarnation">Above 0.</param>
internal sealed record MemberMet(NodeId Member, EntryId Joined, ulong Incarnation) : RaftEvent;
