using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.Advice;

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

    /// <summary>Why it does not answer. Meaningful only while <see cref="Answers"/> is false.</summary>
    public Silence Silence { get; init; }

    /// <summary>The same for the diagnosis.</summary>
    public NodeAnswer ToAnswer() => Answers switch
    {
        true => new NodeAnswer(Address, Reports),
        false => new NodeAnswer(Address, [], Trouble) { Silence = Silence },
        null => new NodeAnswer(Address, Reports, Trouble ?? "has not answered yet"),
    };
}
