using Akka.Actor;
using RaftActors.Features.Deployments;
using RaftActors.Features.Messaging;
using RaftActors.Features.Versions;
using RaftActors.Internal.Network.Frames;
using RaftActors.Remoting;
using static RaftActors.Tests.Host.Deployments.Fleet;

namespace RaftActors.Tests.Host.Deployments;

/// <summary>A deployment is finalized for all streams at once, and only when every node serves with it.</summary>
public sealed class FinalizationSpec
{
    private const uint Tenant = Catalog + 1;

    [Fact]
    public void Version_that_fails_on_an_old_entry_must_not_be_finalized_in_any_stream()
    {
        using Fleet fleet = new(3) { BrokenStream = 2 };
        fleet.Found(1, 1, 2, 3);
        fleet.Found(2, 1, 2, 3);

        fleet.Deploy(2, 1, 2, 3);

        AssertOpen(fleet, "stream s2 has stopped", 1);
        RepairAnswer answer = fleet.FinalizeAt(2);
        Assert.Equal(RepairOutcome.Refused, answer.Outcome);
        Assert.Contains("on node 3, stream s2 has stopped", answer.Reason, StringComparison.Ordinal);
        fleet.Deploy(1, 1, 2, 3);
        AssertFinalized(fleet, 1, 1, 2);
    }

    [Theory]
    [InlineData("a good command", 2)]
    [InlineData("quiet", 2)]
    [InlineData("the operator", 2)]
    [InlineData("a rollback", 1)]
    public void Version_whose_commands_have_only_thrown_must_be_held(string until, int version)
    {
        using Fleet fleet = new(3);
        fleet.Declare(FirstTyped, [.. fleet.Running.Select(node => fleet.Member(node, MemberKind.Voter))]);
        fleet.Found(1, 1, 2, 3);
        fleet.Deploy(2, 1, 2);
        Assert.False(fleet.TryApply(FirstTyped, "bad"));
        fleet.Deploy(2, 3);
        AssertOpen(fleet, "commands of stream s50 throw, and none has succeeded with this build", 1);

        switch (until)
        {
            case "a good command":
                Assert.Equal((true, false), (fleet.TryApply(FirstTyped, "good"), fleet.TryApply(FirstTyped, "bad")));
                fleet.Pass(4);
                break;
            case "quiet":
                fleet.Pass(26);
                break;
            case "the operator":
                Assert.Equal(RepairOutcome.Done, fleet.FinalizeAt(3).Outcome);
                break;
            default:
                fleet.Deploy(1, 1, 2, 3);
                break;
        }

        AssertFinalized(fleet, version, 1);
    }

    [Fact]
    public void Health_must_return_during_a_manual_hold_when_commands_no_longer_only_throw()
    {
        using Fleet fleet = new(3, holds: true);
        fleet.Declare(FirstTyped, [.. fleet.Running.Select(node => fleet.Member(node, MemberKind.Voter))]);
        fleet.Deploy(2, 1, 2);
        Assert.False(fleet.TryApply(FirstTyped, "bad"));
        fleet.Deploy(2, 3);
        fleet.Pass(3);

        Assert.True(fleet.TryApply(FirstTyped, "good"));
        fleet.Pass(60);

        Assert.All(fleet.Statuses(FirstTyped), status => Assert.Equal((StreamHealth.Healthy, 1), (status.Health, status.EffectiveVersion)));
    }

    [Theory]
    [InlineData(1UL)]
    [InlineData(2UL)]
    public void Node_without_a_replica_must_hold_back_tenants_and_declared_streams(ulong seed)
    {
        using Fleet fleet = WithCatalog(seed: seed);
        fleet.Found(1, 1, 2, 3);

        fleet.Deploy(2, 1, 2, 3);

        AssertOpen(fleet, "version 2 on nodes 1, 2, 3 and version 1 on node 4 (finalized)", 1, Tenant);
        Assert.Equal(1, fleet.Found(Tenant + 1, 1, 2, 3));
        fleet.Deploy(1, 1, 2, 3);
        AssertFinalized(fleet, 1, 1, Tenant, Tenant + 1);
        fleet.Deploy(2, 4, 3, 2, 1);
        AssertFinalized(fleet, 2, 1, Tenant, Tenant + 1);
        Assert.Equal(2, fleet.Found(Tenant + 2, 2, 3, 4));
    }

    [Fact]
    public void Status_must_name_the_finalized_build_when_a_node_is_rolled_back_too_late()
    {
        using Fleet fleet = WithCatalog();
        foreach (byte schema in new byte[] { 1, 2 })
        {
            fleet.TenantSchema = [schema];
            fleet.Deploy(1, 1, 2, 3, 4);
        }

        fleet.TenantSchema = [1];
        fleet.Deploy(1, 4);

        Assert.Matches(@"on nodes 1, 2, 3 \(finalized\) and .* on node 4$", fleet.FinalizeAt(4).Reason);
        Assert.Matches(@"on nodes 1, 2, 3 \(finalized\) and .* on node 4$", fleet.Status(Catalog, 4).FinalizationWaitsFor);
    }

    [Fact]
    public void Node_that_lacks_a_stream_must_not_be_called_down()
    {
        using Fleet fleet = new(3);
        fleet.Found(1, 1, 2, 3);
        fleet.Found(2, 1, 2, 3);

        fleet.Stop(2, 3);

        Assert.EndsWith(
            "node 3 does not answer for stream s2 (it is running, but has not started that stream)",
            fleet.FinalizeAt(1).Reason,
            StringComparison.Ordinal);
    }

    [Fact]
    public void Node_that_shares_no_stream_with_a_leader_must_count_too()
    {
        using Fleet fleet = new(5);
        fleet.Found(1, 1, 2);
        fleet.Found(2, 2, 3);
        fleet.Found(3, [fleet.Member(3, MemberKind.Voter), fleet.Member(4, MemberKind.Voter), fleet.Member(5, MemberKind.Learner)]);

        fleet.Deploy(2, 1, 2, 3, 4);

        AssertOpen(fleet, "version 1 on node 5", 1, 2);
        fleet.Deploy(2, 5);
        AssertFinalized(fleet, 2, 1, 2, 3);
    }

    [Fact]
    public void Learner_of_another_class_must_only_support_the_version_of_the_voters()
    {
        using Fleet fleet = new(3) { OtherClassOn = 3 };
        Member learner = fleet.Member(3, MemberKind.Learner);
        fleet.Declare(FirstTyped, [fleet.Member(1, MemberKind.Voter), fleet.Member(2, MemberKind.Voter), learner]);
        fleet.Pass(8);

        fleet.Deploy(2, 1, 2);
        Assert.All(fleet.Statuses(FirstTyped), status => Assert.Equal(1, status.EffectiveVersion));
        fleet.Deploy(3, 3);

        Assert.All(fleet.Statuses(FirstTyped), status => Assert.Equal((2, StreamHealth.Healthy), (status.EffectiveVersion, status.Health)));
        Assert.Equal(RepairOutcome.Done, fleet.FinalizeAt(1).Outcome);
    }

    [Fact]
    public void Hold_must_keep_a_rollback_possible_and_its_release_must_last_for_one_deployment()
    {
        using Fleet fleet = WithCatalog(holds: true);
        Assert.Equal(1, fleet.Found(1, 1, 2, 3));
        Assert.Equal(new RepairAnswer(RepairOutcome.Done, "there is nothing to finalize"), fleet.FinalizeAt(4));

        fleet.Deploy(2, 1, 2, 3, 4);

        AssertOpen(fleet, "finalize = manual on nodes 1, 2, 3, 4", 1, Tenant);
        Assert.True(fleet.Status(Catalog, 4).IsRollbackPossible);
        Assert.Equal(1, fleet.Found(Tenant + 1, 2, 3, 4));
        Assert.Equal(new RepairAnswer(RepairOutcome.Done, "the deployment is finalized"), fleet.FinalizeAt(4));
        AssertFinalized(fleet, 2, 1, Tenant, Tenant + 1);
        Assert.Equal(RepairOutcome.Done, fleet.FinalizeAt(1).Outcome);

        fleet.Deploy(3, 1, 2, 3, 4);
        Assert.All(fleet.Statuses(1, Tenant), status => Assert.Equal((2, true), (status.EffectiveVersion, status.IsRollbackPossible)));
    }

    [Fact]
    public void Stream_that_is_founded_during_a_hold_must_start_with_what_others_of_its_class_have_finalized()
    {
        using Fleet fleet = new(3, holds: true);
        Member[] members = [.. fleet.Running.Select(node => fleet.Member(node, MemberKind.Voter))];
        uint[] typed = [FirstTyped, FirstTyped + 1];
        fleet.Declare(typed[0], members);
        fleet.Pass(5);
        fleet.Deploy(2, 1, 2, 3);

        fleet.Declare(typed[1], members);
        Assert.Equal(2, fleet.Found(1, members));
        fleet.Pass(5);

        Assert.All(fleet.Statuses(typed), s => Assert.Equal((1, true), (s.EffectiveVersion, s.IsRollbackPossible)));
        Assert.Equal(RepairOutcome.Done, fleet.FinalizeAt(1).Outcome);
        Assert.All(fleet.Statuses(typed), s => Assert.Equal((2, false), (s.EffectiveVersion, s.IsRollbackPossible)));
    }

    [Fact]
    public void Follower_whose_snapshot_lacks_the_schema_must_get_it_again()
    {
        using Fleet fleet = WithCatalog();
        uint follower = (fleet.Leader(Catalog) % 4) + 1;
        fleet.Deploy(1, follower);
        LogIndex applied = fleet.Status(Catalog, follower).AppliedIndex;

        // What loading a snapshot of release 0.3.0 amounts to.
        fleet.Handle(Catalog, follower).Link.Gate.Node!.Tell(new RulesApplied(applied, LogRules.None));
        fleet.Pass(1);

        StreamStatus status = fleet.Status(Catalog, follower);
        Assert.Equal((applied.Next, false), (status.AppliedIndex, status.IsRollbackPossible));
    }

    [Fact]
    public void Refused_command_must_not_take_effect_later()
    {
        using Fleet fleet = WithCatalog(holds: true);
        fleet.Deploy(2, 1, 2, 3, 4);
        fleet.Crash(4);

        RepairAnswer answer = fleet.FinalizeAt(1);

        Assert.Equal(RepairOutcome.Refused, answer.Outcome);
        Assert.Contains("node 4 does not answer for stream tenants", answer.Reason, StringComparison.Ordinal);
        fleet.Deploy(2, 4);
        AssertOpen(fleet, "finalize = manual", Tenant);
    }

    [Fact]
    public void Interrupted_finalization_must_end_the_rollback_and_run_to_its_end_despite_the_hold()
    {
        using Fleet fleet = new(3, holds: true);
        fleet.Found(1, 1, 2, 3);
        fleet.Found(2, 1, 2, 3);
        fleet.Deploy(2, 1, 2, 3);
        uint leader = fleet.Leader(1);
        NodeId other = new((leader % 3) + 1);
        fleet.Wait(fleet.Handle(2, fleet.Leader(2)).TransferLeadershipAsync(other));
        fleet.Pass(3);

        // All nodes crash when stream 1 has committed the decision, and before the leader of stream 2 hears of it.
        _ = fleet[leader].RequestFinalization(TimeSpan.FromSeconds(5));
        fleet.Local.RunUntil(() => fleet[leader].Builds.Find(fleet.Handle(1, leader).Link)!.Finalized!.Build.Version == 2);
        fleet.Local.Isolate(other);
        fleet.Local.RunUntil(() => fleet[leader].Builds.Latest.Number == 1);
        fleet.Running.ToList().ForEach(fleet.Crash);
        fleet.Local.HealNetwork();
        fleet.Local.Network.Rewrite = (_, _, frame) => HeaderOf(frame).Stream.Value == 2 ? null : frame;
        fleet.Deploy(2, 1, 2, 3);

        Assert.All(fleet.Statuses(1), status => Assert.Equal(2, status.EffectiveVersion));
        Assert.All(fleet.Statuses(2), status => Assert.Equal((0, false), (status.EffectiveVersion, status.IsRollbackPossible)));
        fleet.Crash(3);
        fleet.Local.Network.Rewrite = (_, _, frame) => frame;
        fleet.Pass(10);
        AssertFinalized(fleet, 2, 1, 2);
    }

    [Fact]
    public void Answers_of_different_polls_must_not_add_up()
    {
        using Fleet fleet = WithCatalog();
        fleet.Deploy(2, 1, 2, 3);
        fleet.Crash(3);
        fleet.Deploy(2, 4);

        fleet.Pass(30);
        Assert.Equal(1, fleet.Write(Tenant));
        fleet.Deploy(1, 3, 4, 2, 1);
        AssertFinalized(fleet, 1, Tenant);
    }

    [Fact]
    public void Log_only_member_and_drained_node_must_not_block_while_they_are_down()
    {
        using Fleet fleet = WithCatalog(nodes: 5);
        fleet.Found(1, [fleet.Member(1, MemberKind.Voter), fleet.Member(2, MemberKind.Voter), fleet.Member(5, MemberKind.LogOnly)]);
        fleet.Drained.UnionWith([4, 5]);
        fleet.Crash(4);
        fleet.Crash(5);

        fleet.Deploy(2, 1, 2, 3);

        AssertFinalized(fleet, 2, 1, Tenant);
    }

    [Fact]
    public void Log_only_member_must_not_block_with_another_version()
    {
        using Fleet fleet = new(3);
        fleet.Found(1, [fleet.Member(1, MemberKind.Voter), fleet.Member(2, MemberKind.Voter), fleet.Member(3, MemberKind.LogOnly)]);

        fleet.Deploy(2, 1, 2);

        Assert.Equal(2, fleet.Write(1));
    }

    [Fact]
    public void Tenant_without_a_quorum_must_block_only_for_a_while_and_follow_later()
    {
        using Fleet fleet = WithCatalog();
        fleet.Local.Network.Rewrite = (_, _, frame) => HeaderOf(frame).Stream.Value == Tenant ? null : frame;

        fleet.Deploy(2, 4, 3, 2, 1);

        Assert.Contains("stream s101 has no leader", fleet.Status(Catalog, 4).FinalizationWaitsFor, StringComparison.Ordinal);
        fleet.Pass(30);
        Assert.All(fleet.Statuses(Catalog, Tenant), status => Assert.False(status.IsRollbackPossible));
        fleet.Local.Network.Rewrite = (_, _, frame) => frame;
        fleet.Pass(10);
        AssertFinalized(fleet, 2, Tenant);
    }

    [Fact]
    public void Failed_tenant_must_block()
    {
        using Fleet fleet = WithCatalog();
        fleet.BrokenStream = Tenant;
        fleet.Found(Tenant + 1, 2, 3, 4);

        fleet.Deploy(2, 1, 2, 3, 4);
        fleet.Pass(60);

        AssertOpen(fleet, "stream s101 has stopped", Tenant + 1);
    }

    [Fact]
    public void Quiescent_tenants_must_send_nothing_during_a_hold_and_follow_its_release()
    {
        using Fleet fleet = WithCatalog(holds: true);
        uint[] tenants = [.. Enumerable.Range(1, 10).Select(n => Tenant + (uint)n)];
        Assert.All(tenants, tenant => fleet.Found(tenant, 1, 2, 3));
        fleet.Deploy(2, 1, 2, 3, 4);
        fleet.Pass(60);
        List<PeerFrameHeader> sent = [];
        fleet.Local.Network.Rewrite = (_, _, frame) =>
        {
            sent.Add(HeaderOf(frame));
            return frame;
        };

        fleet.Pass(60);

        Assert.DoesNotContain(sent, header => header.Stream.Value > Catalog && header.Type != PeerFrameType.Quiescent);
        Assert.InRange(sent.Count(header => header.Type == PeerFrameType.Replica), 1, 12);
        Assert.Equal(RepairOutcome.Done, fleet.FinalizeAt(2).Outcome);
        AssertFinalized(fleet, 2, tenants);
    }

    [Fact]
    public void Other_schema_must_be_a_deployment_and_a_first_one_must_be_recorded_despite_the_hold()
    {
        using Fleet fleet = WithCatalog(holds: true);
        fleet.TenantSchema = [1];
        fleet.Deploy(1, 1, 2, 3, 4);
        AssertRecorded(1, isRollbackPossible: false);

        fleet.TenantSchema = [2];
        fleet.Deploy(1, 1, 2, 3);
        Assert.Contains("with types", fleet.FinalizeAt(1).Reason, StringComparison.Ordinal);
        fleet.Deploy(1, 4);
        AssertRecorded(1, isRollbackPossible: true);

        Assert.Equal(RepairOutcome.Done, fleet.FinalizeAt(1).Outcome);
        AssertRecorded(2, isRollbackPossible: false);

        void AssertRecorded(byte schema, bool isRollbackPossible) => Assert.All(fleet.Running, node => Assert.Equal(
            (schema, isRollbackPossible),
            (fleet[node].Builds.OfTenants("tenants")!.Build.Schema.Single(), fleet.Status(Catalog, node).IsRollbackPossible)));
    }

    [Fact]
    public void Silent_node_must_block_and_a_poll_be_told_only_the_finalized_version()
    {
        using Fleet fleet = new(3);
        fleet.Found(1, 1, 2, 3);
        List<VersionReport> told = [];
        fleet.Local.Network.Rewrite = (from, to, frame) =>
        {
            ReplicaMessage? message = MessageOf(frame);
            told.AddRange(message is VersionReport report ? [report] : []);
            return message is DeploymentMessage && (from.Value == 3 || to.Value == 3) ? null : frame;
        };
        fleet.Deploy(2, 1, 2, 3);
        fleet.Wait(fleet.Handle(1, fleet.Leader(1)).TransferLeadershipAsync(new NodeId(1)));
        fleet.Pass(5);
        Assert.Contains("node 3 does not answer", fleet.Status(1, 2).FinalizationWaitsFor, StringComparison.Ordinal);

        fleet.Wait(fleet.Handle(1, 1).TransferLeadershipAsync(new NodeId(3)));
        fleet.Pass(1);
        ReplicaEnvelope poll = new(new NodeId(3), fleet.Status(1, 3).Term, new VersionPoll(7));
        fleet.Handle(1, 3).Link.Gate.Channels![new NodeId(1)].Tell(poll);
        fleet.Pass(1);

        Assert.Equal((7, 1), (Assert.Single(told).Poll, told[0].Version));
        Assert.Equal(1, fleet.Write(1));
    }

    private static Fleet WithCatalog(int nodes = 4, bool holds = false, ulong seed = 1)
    {
        Fleet fleet = new(nodes, holds, seed);
        fleet.Found(Catalog, [.. fleet.Running]);
        Assert.Equal(1, fleet.Found(Tenant, 1, 2, 3));
        return fleet;
    }

    private static void AssertOpen(Fleet fleet, string reason, params uint[] streams)
    {
        Assert.All(streams, stream => Assert.Equal(1, fleet.Write(stream)));
        Assert.All(fleet.Statuses(streams), status =>
        {
            Assert.Equal((1, true), (status.EffectiveVersion, status.IsRollbackPossible));
            Assert.Contains(reason, status.FinalizationWaitsFor, StringComparison.Ordinal);
        });
    }

    private static void AssertFinalized(Fleet fleet, int version, params uint[] streams)
    {
        Assert.All(fleet.Statuses(streams), status => Assert.Equal(
            (version, false, StreamHealth.Healthy), (status.EffectiveVersion, status.IsRollbackPossible, status.Health)));
        Assert.All(streams, stream => Assert.Equal(version, fleet.Write(stream)));
    }

    private static PeerFrameHeader HeaderOf(PeerFrame frame)
    {
        Assert.True(PeerFrameHeader.TryReadRoute(frame.Bytes.Span, out PeerFrameHeader header, out _));
        return header;
    }

    private static ReplicaMessage? MessageOf(PeerFrame frame) =>
        HeaderOf(frame) is { Type: PeerFrameType.Replica } header
        && ReplicaBody.TryDecode(frame.Bytes[header.Length..], out ReplicaMessage? message) ? message : null;
}
