using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.Advice;
using RaftActors.Protocol;
using Xunit;

namespace RaftActors.Node.Tests;

/// <summary>What <c>raftactors status</c> concludes from the reports of three nodes. The reasons are those of release 0.6.0.</summary>
public sealed class DiagnosisSpec
{
    private const string OldCopy = "the leader reports that this member had acknowledged entries up to 9, but its log now ends at 5: it "
        + "was restored from an old copy of its disk, or lost part of its data. Remove it, empty its data folder, and add it again";

    private const string Disputed = "member 2, which leads term 3, has another entry 5 than this member (entry 2:5), and here entries "
        + "up to 5 are committed. One of the two runs on an old copy of its disk, or on that of another cluster.";

    private const string Throws = "applying the entries 812 to 812 failed: Attempted to divide by zero.";

    public static TheoryData<string> BadDisks =>
    [
        OldCopy,
        Disputed,
        new MemberFencedException(default, new NodeId(1)).Message,
        "the log starts after 3:9, and no snapshot that covers what is missing can be used: it is truncated.",
        "The journal of 'raft-1-3' is damaged at sequence number 7: it has a wrong checksum.",
    ];

    [Fact]
    public void A_healthy_cluster_must_have_no_diagnosis_even_if_one_node_is_asked()
    {
        Assert.Null(Of(Member(1), Member(2), Member(3)));
        Assert.Null(Of(Member(2)));
    }

    [Theory]
    [MemberData(nameof(BadDisks))]
    public void One_bad_disk_must_be_removed_through_a_good_node(string reason)
    {
        Diagnosis found = Of(Member(1), Member(2), Failed(3, reason))!;

        Assert.Equal("raftactors members remove --node host1:4001 --all-streams --id 3 --system shop", found.Command);
        Assert.Equal(reason != Disputed, found.Lines().Last() == "May lose: nothing.");
    }

    [Theory]
    [MemberData(nameof(BadDisks))]
    public void Three_bad_disks_must_all_be_kept(string reason)
    {
        MemberReport[] all = [Failed(1, reason), Failed(2, reason), Failed(3, reason)];

        Diagnosis without = Of(all)!, with = Of([.. all.Select(member => member with { BackupAgeSeconds = 0 })])!;

        Assert.Contains("do not empty any", without.Problem, StringComparison.Ordinal);
        Assert.Equal((null, "Raft__RestoreUntil=2027-01-02T14:03:00Z"), (without.Command, with.Command));
    }

    [Fact]
    public void Nodes_that_have_lost_all_data_without_backups_must_be_told_to_check_their_volumes()
    {
        string reason = FoundingVeto.OfRecord(new NodeId(1), "/var/lib/shop/log", "/record").Reason;
        MemberReport[] all = [.. ((uint[])[1, 2, 3]).Select(node => Leaderless(node) with { LastIndex = 0, HealthReason = reason })];

        Diagnosis found = Of(all)!;

        Assert.Equal("No node that answers has any data, but nodes 1, 2 and 3 had some before.", found.Problem);
        Assert.Contains("right volume", found.First, StringComparison.Ordinal);
    }

    [Fact]
    public void No_node_must_be_given_up_that_was_not_asked()
    {
        Diagnosis found = Of(Leaderless(1))!;

        Assert.Equal("raftactors status --nodes host1:4001,host2:4001,host3:4001 --system shop", found.Command);
    }

    [Fact]
    public void A_lost_majority_must_be_recovered_from_the_survivor_only_if_it_cannot_return()
    {
        Diagnosis found = Of(null, Leaderless(2), Failed(3, OldCopy))!;

        Assert.Equal("raftactors nodes recover --node host2:4001 --id 1 --id 3 --system shop", found.Command);
        Assert.Matches("^Node 1 does not answer, and node 3 runs on an old copy", found.Problem);
        Assert.Contains("then nothing is lost", found.First, StringComparison.Ordinal);
        Assert.NotNull(found.Loses);
    }

    [Fact]
    public void A_node_that_only_the_operator_cannot_reach_must_not_be_given_up()
    {
        MemberReport leader = Member(1) with { Peers = [new(2, 9, 10, "Replicating", true), new(3, 9, 10, "Replicating", true)] };

        Assert.Null(Of(leader, null, null)!.Command);
        Assert.Null(Of(null, Member(2), null)!.Command);
    }

    [Fact]
    public void An_entry_must_be_skipped_only_if_it_stops_all_members()
    {
        Assert.StartsWith("raftactors rebuild --node host3:4001 --stream stock", Of(Member(1), Member(2), Failed(3, Throws))!.Command);
        Assert.Contains("--stream stock --index 812", Of(Stopped(1), Stopped(2), Stopped(3))!.Command, StringComparison.Ordinal);
        Assert.Contains("members remove --node host1:4001 --stream stock --id 3", Of(Stopped(1), Stopped(2), null)!.Command);

        static MemberReport Stopped(uint node) => Member(node) with { Health = "failed", HealthReason = Throws, Ready = false };
    }

    [Theory]
    [InlineData(2, "raftactors members remove --node host1:4001 --all-streams --id 3 --system shop")]
    [InlineData(3, "raftactors nodes drain --node host1:4001 --id 3 --system shop")]
    public void A_lost_node_of_a_stopped_tenant_must_be_drained_only_if_enough_nodes_remain(int remaining, string command)
    {
        uint[] running = [.. ((uint[])[1, 2, 4]).Take(remaining)];
        List<(string, IReadOnlyList<MemberReport>?)> answers = [("host3:4001", null)];
        foreach (uint node in running)
        {
            MemberReport tenant = Member(node) with { StreamId = 8, Stream = "shops/ann", Addresses = null };
            MemberReport stopped = tenant with { Health = "failed", HealthReason = Throws, Ready = false };
            MemberReport declared = Member(node) with { Membership = new([.. running, 3], [], [], []) };
            answers.Add(($"host{node}:4001", node == 4 ? [declared] : [declared, stopped]));
        }

        Diagnosis found = ClusterDiagnosis.Of(answers, " --system shop", DateTimeOffset.UnixEpoch)!;

        Assert.StartsWith("Stream shops/ann has stopped", found.Problem, StringComparison.Ordinal);
        Assert.Equal(command, found.Command);
    }

    [Fact]
    public void Two_histories_must_be_left_to_the_operator()
    {
        Diagnosis found = Of(Member(1), Member(2), Leaderless(3) with { Identity = "000002" })!;

        Assert.Equal((null, "Stream stock has separate histories, which cannot be merged: on nodes 1 and 2, and on node 3."),
            (found.Command, found.Problem));
    }

    [Fact]
    public void Names_must_control_neither_the_terminal_nor_the_shell()
    {
        MemberReport[] members = [Member(1), Member(2), Member(3) with { Health = "diverged", Ready = false, HealthReason = "\e[2J" }];

        Diagnosis found = Of([.. members.Select(member => member with { Stream = "a; rm \e" })])!;

        Assert.Contains("--stream 7 ", found.Command, StringComparison.Ordinal);
        Assert.DoesNotContain('\e', string.Concat(found.Lines()));
    }

    /// <summary>Null stands for the node at that place, which does not answer.</summary>
    private static Diagnosis? Of(params MemberReport?[] members) => ClusterDiagnosis.Of(
        [.. members.Select((m, i) => ($"host{m?.NodeId ?? (uint)i + 1}:4001", m is null ? null : (IReadOnlyList<MemberReport>?)[m]))],
        " --system shop",
        new DateTimeOffset(2027, 1, 2, 14, 3, 0, TimeSpan.Zero));

    private static MemberReport Member(uint node) => new()
    {
        StreamId = 7,
        Stream = "stock",
        NodeId = node,
        Role = node == 1 ? "leader" : "follower",
        Leader = 1,
        Health = "healthy",
        Ready = true,
        Commit = 9,
        LastIndex = 9,
        Identity = "000001",
        Membership = new([1, 2, 3], [], [], []),
        Addresses = new() { [1] = "host1:4001", [2] = "host2:4001", [3] = "akka.tcp://shop@host3:4001" },
    };

    private static MemberReport Leaderless(uint node) =>
        Member(node) with { Role = "follower", Leader = 0, Health = "noleader", Ready = false };

    private static MemberReport Failed(uint node, string reason) => Leaderless(node) with { Health = "failed", Failure = reason };
}
