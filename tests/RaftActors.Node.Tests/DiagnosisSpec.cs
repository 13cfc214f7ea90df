using RaftActors.Internal.Client.Published;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Diagnostics.Advice;
using RaftActors.Protocol;
using Xunit;

namespace RaftActors.Node.Tests;

/// <summary>What <c>raftactors status</c> concludes from the reports of three nodes. The codes are part of the status's format.</summary>
public sealed class DiagnosisSpec
{
    private const string OldCopy = "old-disk";
    private const string Disputed = "contradicts-leader";

    public static TheoryData<string> BadDisks => [OldCopy, Disputed, "fenced", "no-snapshot", "damaged-log"];

    [Fact]
    public void A_healthy_cluster_must_have_no_diagnosis_even_if_one_node_is_asked()
    {
        Assert.Null(Of(Member(1), Member(2), Member(3)));
        Assert.Null(Of(Member(2)));
    }

    [Theory]
    [MemberData(nameof(BadDisks))]
    public void One_bad_disk_must_be_removed_through_a_good_node(string code)
    {
        Diagnosis found = Of(Member(1), Member(2), Failed(3, code))!;

        Assert.Equal("raftactors members remove --node host1:4001 --all-streams --id 3 --system shop", found.Command);
        Assert.Equal(code != Disputed, found.Lines().Last() == "May lose: nothing.");
    }

    [Theory]
    [MemberData(nameof(BadDisks))]
    public void Three_bad_disks_must_all_be_kept(string code)
    {
        MemberReport[] all = [Failed(1, code), Failed(2, code), Failed(3, code)];

        Diagnosis without = Of(all)!, with = Of([.. all.Select(member => member with { BackupAgeSeconds = 0 })])!;

        Assert.Contains("do not empty any", without.Problem, StringComparison.Ordinal);
        Assert.Equal((null, "Raft__RestoreUntil=2027-01-02T14:03:00Z"), (without.Command, with.Command));
    }

    [Fact]
    public void Nodes_that_have_lost_all_data_without_backups_must_be_told_to_check_their_volumes()
    {
        Faults fault = FoundingVeto.OfRecord(new NodeId(1), "/var/lib/shop/log", "/record").Fault;
        string[]? codes = FaultCodes.Write(fault, StreamHealth.NoLeader);
        MemberReport[] all = [.. ((uint[])[1, 2, 3]).Select(node => Leaderless(node) with { LastIndex = 0, Faults = codes })];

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
        Assert.StartsWith("raftactors rebuild --node host3:4001 --stream stock", Of(Member(1), Member(2), Stopped(3))!.Command);
        Assert.Contains("--stream stock --index 812", Of(Stopped(1), Stopped(2), Stopped(3))!.Command, StringComparison.Ordinal);
        Assert.Contains("members remove --node host1:4001 --stream stock --id 3", Of(Stopped(1), Stopped(2), null)!.Command);
    }

    [Theory]
    [InlineData(2, "raftactors members remove --node host1:4001 --all-streams --id 3 --system shop")]
    [InlineData(3, "raftactors nodes drain --node host1:4001 --id 3 --system shop")]
    public void A_lost_node_of_a_stopped_tenant_must_be_drained_only_if_enough_nodes_remain(int remaining, string command)
    {
        uint[] running = [.. ((uint[])[1, 2, 4]).Take(remaining)];
        List<NodeAnswer> answers = [Silent(3, Silence.NotListening)];
        foreach (uint node in running)
        {
            MemberReport stopped = Stopped(node) with { StreamId = 8, Stream = "shops/ann", Addresses = null };
            MemberReport declared = Member(node) with { Membership = new([.. running, 3], [], [], []) };
            answers.Add(new($"host{node}:4001", node == 4 ? [declared] : [declared, stopped]));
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
    public void Only_the_history_that_a_restore_has_replaced_must_be_called_old()
    {
        MemberReport behind = Failed(2, OldCopy, "awaits-entries");

        Diagnosis found = Of(Leaderless(1), behind, behind with { NodeId = 3, Identity = "000002" })!;

        Assert.StartsWith("The backups show that the data of node 3 is from before a restore", found.First, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(nameof(Silence.Credentials), "secret")]
    [InlineData(nameof(Silence.OtherSystem), "another name")]
    [InlineData(nameof(Silence.Refusal), "refuses")]
    [InlineData(nameof(Silence.Unresponsive), "in time")]
    public void Nodes_that_run_must_not_be_given_up(string cause, string words)
    {
        Silence silence = Enum.Parse<Silence>(cause);
        NodeAnswer[][] clusters =
        [
            [Answer(Leaderless(1)), Silent(2, silence), Silent(3, silence)],
            [Answer(Leaderless(1) with { BackedUpIndex = 99 }), Silent(2, Silence.NotListening), Silent(3, silence)],
            [Answer(Failed(1, OldCopy, "awaits-entries") with { BackedUpIndex = 99 }), Silent(2, silence), Silent(3, silence)],
            [Answer(Member(1)), Answer(Member(2)), Silent(3, silence)],
        ];

        Assert.All(clusters.Select(answers => ClusterDiagnosis.Of(answers, "", default)!), found =>
        {
            Assert.Contains(words, found.Problem, StringComparison.Ordinal);
            Assert.Equal((null, null, null), (found.Command, found.Worse, found.Loses));
        });
    }

    [Theory]
    [InlineData(nameof(Silence.NotListening), false)]
    [InlineData(nameof(Silence.NoConnection), true)]
    [InlineData(nameof(Silence.UnknownHost), true)]
    public void Nodes_that_may_only_be_cut_off_must_be_given_up_only_after_a_check_of_the_network(string cause, bool mayRun)
    {
        Silence silence = Enum.Parse<Silence>(cause);

        Diagnosis found = ClusterDiagnosis.Of([Answer(Leaderless(1)), Silent(2, silence), Silent(3, silence)], "", default)!;

        Assert.Equal("raftactors nodes recover --node host1:4001 --id 2 --id 3", found.Command);
        Assert.Equal(mayRun, found.First!.StartsWith("Check the network", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(null)]
    [InlineData("of-a-later-release")]
    public void A_failure_without_a_known_code_must_be_shown_and_lead_to_no_command(string? code)
    {
        MemberReport unexplained = Failed(3) with { Faults = code is null ? null : [code], Failure = "The journal is damaged" };

        Diagnosis found = Of(Failed(1, OldCopy), Failed(2, OldCopy), unexplained)!;

        Assert.Equal(("On node 3, stream stock is failed: The journal is damaged.", null), (found.Problem, found.Command));
    }

    [Fact]
    public void The_wording_of_a_reason_must_lead_to_no_advice()
    {
        const string Reason = "applying entry 7 failed: The journal is damaged, and this member is fenced";
        string[]? codes = FaultCodes.Write(Faults.None, StreamHealth.Failed);

        Diagnosis found = Of(Member(1), Member(2), Failed(3) with { Faults = codes, Failure = Reason })!;

        Assert.Equal((null, null), (found.First, found.Command));
    }

    [Fact]
    public void A_stream_that_only_an_old_disk_still_has_must_not_lead_to_a_restore_of_healthy_nodes()
    {
        MemberReport old = Failed(3, OldCopy, "awaits-entries") with { BackedUpIndex = 99 };
        MemberReport deleted = old with { StreamId = 8, Stream = "shops/ann", Addresses = null };

        Diagnosis found = ClusterDiagnosis.Of([Answer(Member(1)), Answer(Member(2)), new("host3:4001", [old, deleted])], "", default)!;

        Assert.Equal(("Node 3 runs on an old copy of its disk.", null), (found.Problem, found.Command));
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
        [.. members.Select((m, i) => m is null ? Silent(i + 1, Silence.NotListening) : Answer(m))],
        " --system shop",
        new DateTimeOffset(2027, 1, 2, 14, 3, 0, TimeSpan.Zero));

    private static NodeAnswer Answer(MemberReport member) => new($"host{member.NodeId}:4001", [member]);

    private static NodeAnswer Silent(int node, Silence cause) => new($"host{node}:4001", [], "did not answer") { Silence = cause };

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

    private static MemberReport Failed(uint node, params string[] codes) => Leaderless(node) with { Health = "failed", Faults = codes };

    private static MemberReport Stopped(uint node) =>
        Member(node) with { Health = "failed", Faults = ["state-machine-failed"], StoppedAt = 812, Ready = false };
}
