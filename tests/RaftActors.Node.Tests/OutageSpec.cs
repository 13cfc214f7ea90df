using RaftActors.Hosting.Dashboard;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.Advice;
using Xunit;

namespace RaftActors.Node.Tests;

/// <summary>What the <c>nodes</c> commands conclude from the reports of the nodes that run.</summary>
public sealed class OutageSpec
{
    private static readonly (uint First, uint Last) Catalog = (1, 9);

    [Fact]
    public void Recovery_must_name_the_node_that_is_down_too()
    {
        Outage outage = Of([4, 5], Replica(1, 1, 4, 5));

        Assert.Empty(outage.Recoverable([4]));
        Assert.Equal(["Left without a quorum: t/1. Start node 5, or if gone for good, add --id 5."], outage.WhyNotRecoverable([4]));
        Assert.Single(outage.Recoverable([4, 5]));
        Assert.Empty(outage.WhyNotRecoverable([4, 5]));
    }

    [Fact]
    public void Stream_without_a_copy_must_not_be_offered_for_recovery()
    {
        Outage outage = Of([4, 5], Replica(1) with { LastIndex = 0 });

        string? why = outage.WhyNotDrained(4, Catalog, string.Empty);
        Assert.Contains("no running node has a copy of t/1", why);
        Assert.DoesNotContain("nodes recover", why);
        Assert.Empty(outage.Recoverable([4, 5]));
        Assert.Contains("no running node has a copy of t/1", Assert.Single(outage.WhyNotRecoverable([4, 5])));
    }

    [Fact]
    public void Drain_must_say_when_every_running_node_has_the_stream_already()
    {
        MemberReport leader = Replica(1, 1, 2, 4) with { Role = "leader" };

        Assert.Equal(
            "No running node can take node 4's replica of t/1. Start node 5, or add another node.",
            Of([4, 5], leader, Replica(2, 1, 2, 4)).WhyNotDrained(4, Catalog, string.Empty));
        Assert.Null(Of([4, 5], leader, Replica(2, 1, 2, 4), Replica(3) with { StreamId = 10 }).WhyNotDrained(4, Catalog, string.Empty));
    }

    private static MemberReport Replica(uint node, params uint[] voters) =>
        new() { StreamId = 1, Stream = "t/1", NodeId = node, Role = "follower", LastIndex = 7, Membership = new(voters, [], [], []) };

    private static Outage Of(uint[] down, params MemberReport[] running) => new(
        running.Select(r => (r.NodeId, (MemberReport[]?)[r])).Concat(down.Select(id => (id, (MemberReport[]?)null))).ToDictionary());
}
