using RaftActors.Internal.Diagnostics;

namespace RaftActors.Hosting.Dashboard;

/// <summary>A node that the page knows of, and what it has said.</summary>
/// <param name="Id">Null for an address at which no node has answered yet.</param>
/// <param name="Address">Where it is asked.</param>
/// <param name="Reports">Its streams.</param>
/// <param name="Answers">Null before its first answer or timeout.</param>
internal sealed record DashboardNode(uint? Id, string Address, IReadOnlyList<MemberReport> Reports, bool? Answers)
{
    /// <summary>The node that serves the page.</summary>
    public bool IsHere { get; init; }

    /// <summary>Why there is nothing, or not everything, from it, as a sentence.</summary>
    public string? Trouble { get; init; }
}
