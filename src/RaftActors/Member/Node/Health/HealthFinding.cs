using RaftActors.Internal.Diagnostics;

namespace RaftActors.Internal.Members.Node.Health;

/// <summary>What <see cref="MemberHealth"/> reports.</summary>
/// <param name="Health">The member's health.</param>
/// <param name="Why">The reason, for people; null if the member is healthy.</param>
internal readonly record struct HealthFinding(StreamHealth Health, string? Why)
{
    /// <summary>The reason as codes, by which the diagnosis of a cluster goes.</summary>
    public Faults Faults { get; init; }
}
