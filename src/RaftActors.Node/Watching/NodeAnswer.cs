using RaftActors.Internal.Diagnostics;

namespace RaftActors.Node.Watching;

/// <summary>What one node answered when it was asked for its status.</summary>
/// <param name="Address">The node, as the user wrote it.</param>
/// <param name="Reports">What it says of its streams.</param>
/// <param name="Trouble">Why there is nothing, or not everything, from it; null when there is.</param>
internal sealed record NodeAnswer(string Address, IReadOnlyList<MemberReport> Reports, string? Trouble)
{
    /// <summary>True when the node did not answer, or refused to.</summary>
    public bool IsSilent { get; init; }
}
