using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.Advice;

namespace RaftActors.Hosting.Dashboard;

/// <summary>A node that the page knows of, and what it has said.</summary>
/// <param name="Id">Null for an address at which no node has answered yet.</param>
/// <param name="Answer">Its latest answer.</param>
internal sealed record DashboardNode(uint? Id, NodeAnswer Answer)
{
    /// <summary>The node that serves the page.</summary>
    public bool IsHere { get; init; }

    /// <summary>What the page says about a missing or incomplete answer, as a sentence; null for nothing.</summary>
    public string? Notice { get; init; }

    public IReadOnlyList<MemberReport> Reports => Answer.Reports;

    /// <summary>Null before its first answer or timeout, and if its answer cannot be read.</summary>
    public bool? Answers => Answer switch
    {
        { IsSilent: true } => false,
        { Trouble: null } => true,
        _ => null,
    };
}
