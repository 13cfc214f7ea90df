using System.Text.Json;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.Persistence.Tests.Processes;

/// <summary>examples/Bank without data, and three <c>raftactors</c> nodes with config/persistence. Their IDs are negative here.</summary>
/// <remarks>Alone, because no actor may stop, and processes that get no processor time lose their leases.</remarks>
[Collection(Alone.Name)]
public sealed class SeparateVotersSpec(ITestOutputHelper output) : IDisposable
{
    private static readonly int[] Voters = [-1, -2, -3];

    private readonly BankProcesses _bank = new(nodes: 3, output);

    [Fact]
    [Trait("Tier", "Extended")]
    public async Task Elections_must_be_invisible_and_the_bank_outlive_an_outage_and_all_its_nodes()
    {
        Array.ForEach(Voters, StartVoter);
        Array.ForEach([1, 2], StartNode);
        await _bank.OpenAsync(1, 2);

        // A new account has to be remembered by its shard, during the election.
        int killed = await LeaderAmongAsync(Voters);
        await _bank.KillAsync(killed);
        await _bank.Customers.DepositAsync("mia");
        await _bank.UntilServedByAsync(1, 2);
        StartVoter(killed);
        await _bank[killed].PrintsAsync("is up");

        int paused = await LeaderAmongAsync(Voters);
        _bank[paused].Signal("STOP");
        await _bank.Customers.DepositAsync("ned");
        await _bank.UntilServedByAsync(1, 2);
        _bank.AssertUndisturbed(1, 2);

        // The outage lasts until leases are lost, after 16 s. That is longer than the timeouts of the journal and of sharding.
        int second = Voters.First(voter => voter != paused);
        await _bank.KillAsync(second);
        Task opening = _bank.Customers.DepositAsync("ola");
        await _bank.UntilLoggedAsync("This node has lost");
        _bank[paused].Signal("CONT");
        await opening;
        await _bank.UntilServedByAsync(1, 2);

        StartNode(3);
        await _bank.UntilMembersAsync(1, 2, 3);
        await _bank.TerminateAsync(1, 2);
        await _bank.UntilServedByAsync(3);
        await _bank.AuditAsync();
    }

    public void Dispose() => _bank.Dispose();

    private void StartVoter(int voter)
    {
        File.WriteAllText(Path.Combine(_bank.FolderOf(voter), "voter.conf"), $$"""
            include {{TestHocon.Quote(Path.Combine(Repository.Root, "config", "persistence", $"node{-voter}.conf"))}}
            raft-actors.nodes { 1 = "{{_bank.AddressOf(-1)}}", 2 = "{{_bank.AddressOf(-2)}}", 3 = "{{_bank.AddressOf(-3)}}" }
            akka.remote.dot-netty.tcp.port = {{_bank.PortOf(voter)}}
            """);
        _bank.Start(voter, Tool.Program("node", "--config", "voter.conf"));
    }

    // The other spec has the coordinator that is a persistent actor.
    private void StartNode(int node) => _bank.StartNode(
        node,
        "akka { persistence.raft.timeout = 12s, coordination.lease.raft.heartbeat-timeout = 20s }, "
            + "akka.cluster.sharding.state-store-mode = ddata",
        [
            $"--Raft:Address={_bank.AddressOf(node)}",
            .. Voters.Select(voter => $"--Raft:Nodes:{-voter}=akka.tcp://raftactors@{_bank.AddressOf(voter)}"),
        ]);

    /// <summary>Waits until <c>raftactors status</c> shows the journal as ready on all of them.</summary>
    private async Task<int> LeaderAmongAsync(int[] voters)
    {
        string[] command = ["status", "--stream", "raft-persistence", "--nodes", string.Join(',', voters.Select(_bank.AddressOf))];
        JsonElement[] members = await Poll.UntilAsync(
            async () => (await Tool.RunAsync(command)).Lines.Select(line => JsonElement.Parse(line)).ToArray(),
            all => all.Count(member => member.GetProperty("ready").GetBoolean()) == voters.Length && all.Count(Leads) == 1);
        return -members.Single(Leads).GetProperty("node_id").GetInt32();

        static bool Leads(JsonElement member) => member.GetProperty("role").GetString() == "leader";
    }
}
