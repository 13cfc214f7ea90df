namespace RaftActors.Internal.Diagnostics.Advice;

/// <summary>What one node answered when it was asked for its status.</summary>
/// <param name="Address">The node, as the user wrote it.</param>
/// <param name="Reports">What it says of its streams.</param>
/// <param name="Trouble">Why there is nothing, or not everything, from it; null when there is.</param>
internal sealed record NodeAnswer(string Address, IReadOnlyList<MemberReport> Reports, string? Trouble = null)
{
    /// <summary>Why the node did not answer, or that it refused to; null if it has answered, or still may.</summary>
    public Silence? Silence { get; init; }

    public bool IsSilent => Silence is not null;

    /// <summary>Reads a status as the node has sent it, a line for each stream.</summary>
    public static NodeAnswer Read(string address, IReadOnlyList<string> lines)
    {
        MemberReport[] reports = MemberReport.ReadAll(lines);
        return new NodeAnswer(address, reports, reports.Length == lines.Count ? null : "sent a status that this version cannot read");
    }

    public static NodeAnswer Of(string address, NodeUnreachableException failure) =>
        new(address, [], failure.Message) { Silence = failure.Silence };
}
