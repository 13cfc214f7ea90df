using Akka.Actor;

namespace RaftActors.Coordination.Joining;

/// <summary>Whether this node is known to be in the one cluster.</summary>
/// <param name="IsConfirmed">It is.</param>
/// <param name="Reason">If not, what it waits for.</param>
/// <param name="AwaitsRollout">It cannot be before the deployment has reached more nodes.</param>
internal sealed record Standing(bool IsConfirmed, string Reason = "", bool AwaitsRollout = false)
{
    /// <summary>The members whose entities may not answer.</summary>
    public IReadOnlyList<Address> Unreachable { get; init; } = [];
}
