using RaftActors.Protocol;

namespace RaftActors.TestKit.Tests.Local;

/// <summary>
/// Containers and DHCP give nodes other addresses. The log names those that the members had when the membership was changed last.
/// </summary>
[Trait("Tier", "Quick")]
public sealed class MovedNodesSpec
{
    private static readonly NodeId One = new(1);
    private static readonly NodeId Two = new(2);
    private static readonly NodeId Three = new(3);

    public static TheoryData<ulong> Seeds { get; } = [1, 2, 3, 4];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void One_node_that_comes_back_elsewhere_must_be_found_by_the_others(ulong seed)
    {
        using LocalCluster cluster = WithAddressesInTheLog(seed);
        NodeId leader = cluster.WaitForLeader();
        NodeId moved = cluster.Members.First(m => m != leader);
        string before = cluster.AsMember(moved).Address;
        StopAndMove(cluster, moved);
        cluster.Restart(moved);
        WriteReachesEverybody(cluster, "after the move");
        string told = Logged(cluster, leader, "has moved from");
        string now = cluster.AsMember(moved).Address;
        Assert.Contains($"node {moved} has moved from {before} to {now}", told, StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Majority_that_comes_back_elsewhere_must_find_the_node_that_stayed(ulong seed)
    {
        using LocalCluster cluster = WithAddressesInTheLog(seed);
        StopAndMove(cluster, One, Two);
        Array.ForEach([One, Two], cluster.Restart);
        WriteReachesEverybody(cluster, "after the move");
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void All_nodes_that_come_back_elsewhere_must_find_each_other_by_what_is_configured_now(ulong seed)
    {
        using LocalCluster cluster = WithAddressesInTheLog(seed);
        StopAndMove(cluster, One, Two, Three);
        Array.ForEach([One, Two, Three], cluster.Restart);
        WriteReachesEverybody(cluster, "after the move");
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Node_that_finds_nobody_must_say_whom_it_misses_and_what_to_do(ulong seed)
    {
        using LocalCluster cluster = WithAddressesInTheLog(seed);
        cluster.KeepsFirstAddresses = true;
        Array.ForEach([One, Two], cluster.Stop);
        StopAndMove(cluster, Three);
        cluster.Restart(Three);
        string told = Logged(cluster, Three, "node 1 does not answer at");
        Assert.Contains($"{cluster.AsMember(One).Address}, and no other address is known", told, StringComparison.Ordinal);
        Assert.Contains("configure its new address", told, StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Old_configuration_must_not_hide_what_the_log_says(ulong seed)
    {
        using LocalCluster cluster = WithAddressesInTheLog(seed);
        cluster.KeepsFirstAddresses = true;
        NodeId moved = cluster.Members.First(m => m != cluster.WaitForLeader());
        StopAndMove(cluster, moved);
        Assert.IsType<MembershipCommitted>(cluster.AddMember(moved));
        cluster.Restart(moved);
        WriteReachesEverybody(cluster, "after the move");

        Array.ForEach([One, Two, Three], cluster.Stop);
        Array.ForEach([One, Two, Three], cluster.Restart);
        WriteReachesEverybody(cluster, "after the restart");
    }

    private static LocalCluster WithAddressesInTheLog(ulong seed)
    {
        LocalCluster cluster = new(new LocalClusterOptions { Seed = seed, StateMachine = _ => new ListStateMachine() });
        WriteReachesEverybody(cluster, "before");
        foreach (QuorumRule rule in (QuorumRule[])[new() { Commit = 3 }, QuorumRule.Majority])
        {
            MembershipChange.ChangeQuorum change = new(rule);
            Assert.IsType<MembershipCommitted>(cluster.Wait(cluster.BeginChangeMembership(cluster.WaitForLeader(), change)));
        }

        WriteReachesEverybody(cluster, "with addresses in the log");
        return cluster;
    }

    private static void StopAndMove(LocalCluster cluster, params NodeId[] members)
    {
        foreach (NodeId member in members)
        {
            cluster.Stop(member);
            cluster.MemberOf(member).Moves++;
        }
    }

    private static void WriteReachesEverybody(LocalCluster cluster, string text)
    {
        cluster.RunUntil(() => cluster.Members.All(m => cluster.Mirror.CoreOf(m) is { Leader.IsNone: false }), what: "a leader for all");
        Assert.IsType<ProposalCommitted>(cluster.Propose(One, text));
        cluster.RunUntil(() => cluster.Members.All(m => cluster.StateMachine<ListStateMachine>(m).Items.Contains(text)), what: text);
    }

    private static string Logged(LocalCluster cluster, NodeId member, string words)
    {
        cluster.RunUntil(() => cluster.Trace.Lines.Any(Matches), what: $"a warning with '{words}'");
        return cluster.Trace.Lines.First(Matches);

        bool Matches(string line) =>
            line.Contains($" n{member} Warning", StringComparison.Ordinal) && line.Contains(words, StringComparison.Ordinal);
    }
}
