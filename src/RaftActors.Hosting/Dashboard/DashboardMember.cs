using RaftActors.Internal.Diagnostics;

namespace RaftActors.Hosting.Dashboard;

/// <summary>What the page shows of one member of a stream.</summary>
/// <param name="Node">Its node ID.</param>
/// <param name="IsWorking">Whether a quorum can count on it; null if nobody who was asked knows.</param>
/// <param name="Trouble">What is wrong with it, in a word or two; null for nothing.</param>
/// <param name="Lag">How many entries its log lacks; null if that is not known.</param>
internal sealed record DashboardMember(uint Node, bool? IsWorking, string? Trouble, long? Lag)
{
    /// <summary>What it says itself; null if it has not.</summary>
    public MemberReport? Report { get; init; }
}
